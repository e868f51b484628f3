#include "agent/supervise/store_access.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/supervise/handed.h"
#include "api/agent/objects.h"
#include "api/objects/object_store.h"
#include "common/json.h"
#include "common/mem.h"

enum { KEY_SEALS = F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK | F_SEAL_SEAL };

static const char *find_directory(const struct wanted_process *w)
{
    return object_find_directory(json_get_text_or_empty(w->objects, "endpoint"));
}

static bool is_encrypted(const struct wanted_process *w)
{
    return json_is_true(json_object_get(w->objects, "encrypted"));
}

static void add_server_properties(const json_t *objects, json_t *to)
{
    json_object_set(to, "klamm.remote.endpoint", json_object_get(objects, "endpoint"));
    json_object_set(to, "klamm.remote.bucket", json_object_get(objects, "bucket"));
    json_object_set(to, "klamm.remote.prefix", json_object_get(objects, "prefix"));
    json_object_set(to, "klamm.remote.region", json_object_get(objects, "region"));
    json_object_set(to, "klamm.remote.proxy", json_object_get(objects, "proxy"));
    json_object_set(to, "klamm.remote.server.side.encryption",
                    json_object_get(objects, "serverSideEncryption"));
    json_object_set(to, "klamm.remote.kms.key.id", json_object_get(objects, "kmsKeyId"));
    json_object_set(to, "klamm.remote.storage.class", json_object_get(objects, "storageClass"));
    json_object_set_new(to, "klamm.remote.credentials.file",
                        json_string(WANTED_FILES_HERE "/" STORE_CREDENTIALS_FILE));
    if (json_object_get(objects, "ca"))
        json_object_set_new(to, "klamm.remote.ca.file", json_string(WANTED_FILES_HERE "/" STORE_CA_FILE));
    if (json_is_true(json_object_get(objects, "virtualHosted")))
        json_object_set_new(to, "klamm.remote.virtual.hosted", json_string("true"));
}

json_t *store_access_make_properties(const struct wanted_process *w)
{
    json_t *properties = json_object();

    if (!w->objects)
        return properties;
    json_object_set_new(properties, "remote.log.storage.system.enable", json_string("true"));
    if (find_directory(w))
        json_object_set_new(properties, "klamm.remote.endpoint",
                            json_sprintf(OBJECT_DIRECTORY_SCHEME "/proc/self/fd/%d", STORE_FOLDER_FD));
    else
        add_server_properties(w->objects, properties);
    if (is_encrypted(w))
        json_object_set_new(properties, "klamm.remote.key.file",
                            json_sprintf("/proc/self/fd/%d", STORE_KEY_FD));
    return properties;
}

struct object_store_options store_access_get_options(const struct wanted_process *w)
{
    return (struct object_store_options){
        .endpoint = json_get_text_or_empty(w->objects, "endpoint"),
        .bucket = json_get_text_or_empty(w->objects, "bucket"),
        .prefix = json_get_text_or_empty(w->objects, "prefix"),
        .region = json_get_text_or_empty(w->objects, "region"),
        .virtual_hosted = json_is_true(json_object_get(w->objects, "virtualHosted")),
        .proxy = json_get_text_or_empty(w->objects, "proxy"),
        .encryption = json_get_text_or_empty(w->objects, "serverSideEncryption"),
        .kms_key_id = json_get_text_or_empty(w->objects, "kmsKeyId"),
        .storage_class = json_get_text_or_empty(w->objects, "storageClass"),
    };
}

err_t store_access_write_files(const struct wanted_process *w, const char *dir, struct why *reterr)
{
    json_t *files = json_object();
    err_t e;

    if (*json_get_text_or_empty(w->objects, "credentials"))
        json_object_set(files, STORE_CREDENTIALS_FILE, json_object_get(w->objects, "credentials"));
    if (*json_get_text_or_empty(w->objects, "ca"))
        json_object_set(files, STORE_CA_FILE, json_object_get(w->objects, "ca"));
    e = handed_write(dir, files, reterr);
    json_decref(files);
    return e;
}

/* Closes `fd`, and returns a copy that the child's own descriptors cannot overwrite. Keeps errno. */
static int raise_descriptor(int fd)
{
    int raised = fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, STORE_FOLDER_FD + 1), cause = errno;

    if (fd >= 0)
        close(fd);
    errno = cause;
    return raised;
}

static err_t open_key(const char *key, int *ret, struct why *reterr)
{
    *ret = raise_descriptor(memfd_create("object-key", MFD_CLOEXEC | MFD_ALLOW_SEALING));
    if (*ret < 0 || write(*ret, key, STORE_KEY_DIGITS) != STORE_KEY_DIGITS ||
        fcntl(*ret, F_ADD_SEALS, KEY_SEALS) < 0)
        return why(reterr, ERR_IO, "cannot pass the data key of the object store: %s", strerror(errno));
    return ERR_OK;
}

/* Replaces `*fd` with its subdirectory. A new one belongs to the store's owner, as which klammd runs. */
static bool enter_subfolder(int *fd, const char *name, const struct stat *root)
{
    bool is_new = mkdirat(*fd, name, 0700) == 0;
    int child = openat(*fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (child < 0)
        return false;
    close(*fd);
    *fd = child;
    return !is_new || geteuid() || fchown(child, root->st_uid, root->st_gid) == 0;
}

/* Brokers on different nodes have different users, so they share the folder through a group. */
static err_t open_folder(const struct wanted_process *w, struct store_descriptors *d, struct why *reterr)
{
    const char *directory = find_directory(w), *name;
    OWNED_MEM char *path = mem_printf("%s/%s", json_get_text_or_empty(w->objects, "bucket"),
                                      json_get_text_or_empty(w->objects, "prefix"));
    char *rest = path;
    struct stat root = { 0 };
    bool ok;

    d->folder = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    ok = d->folder >= 0 && fstat(d->folder, &root) == 0;
    while (ok && (name = strsep(&rest, "/")))
        ok = !*name || enter_subfolder(&d->folder, name, &root);
    d->group = root.st_gid ? root.st_gid : OBJECTS_NOGROUP;
    if (ok && !geteuid() && fchown(d->folder, (uid_t)-1, d->group) == 0) /* it may be unmapped, and unused */
        ok = fchmod(d->folder, 02770) == 0;
    if (ok)
        d->folder = raise_descriptor(d->folder);
    if (!ok || d->folder < 0)
        return why(reterr, ERR_IO, "cannot open the object store in %s: %s", directory, strerror(errno));
    return ERR_OK;
}

err_t store_descriptors_open(const struct wanted_process *w, const char *key, struct store_descriptors *ret,
                             struct why *reterr)
{
    const struct object_store_options options = store_access_get_options(w);
    err_t e = w->objects ? object_store_check(&options, reterr) : ERR_OK;

    *ret = (struct store_descriptors){ .key = -1, .folder = -1 };
    if (!e && is_encrypted(w))
        e = open_key(key, &ret->key, reterr);
    return e || !find_directory(w) ? e : open_folder(w, ret, reterr);
}

void store_descriptors_close(struct store_descriptors *d)
{
    if (d->key >= 0)
        close(d->key);
    if (d->folder >= 0)
        close(d->folder);
    d->key = d->folder = -1;
}

bool store_access_recover_key(pid_t pid, char ret[STORE_KEY_DIGITS])
{
    OWNED_MEM char *path = mem_printf("/proc/%d/fd/%d", (int)pid, STORE_KEY_FD);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    int seals = fd < 0 ? -1 : fcntl(fd, F_GET_SEALS);
    bool found = seals >= 0 && (seals & KEY_SEALS) == KEY_SEALS &&
                 read(fd, ret, STORE_KEY_DIGITS) == STORE_KEY_DIGITS;

    if (fd >= 0)
        close(fd);
    return found;
}
