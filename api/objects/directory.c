#include "api/objects/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "api/objects/backend.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/mem.h"
#include "common/rng.h"

enum {
    COPY_BYTES = 256 << 10,
    KERNEL_COPY_BYTES = 64 << 20, /* between two checks for an interrupt */
    ABANDONED_AFTER_S = 3600,
    CREATE_ATTEMPTS_MAX = 1000,
    FILE_MODE = 0660,
    FOLDER_MODE = 0770,
};

/* Each call opens the root again, so that it notices a missing one. All other paths are relative to that
 * descriptor and begin with "./". The path of a folder ends with '/'. */
struct directory_store {
    struct object_store store;
    char *root;
    char *base; /* ./BUCKET/PREFIX/ */
};

static struct directory_store *get_directory(struct object_store *s)
{
    return container_of(s, struct directory_store, store);
}

static void close_descriptor(const int *fd)
{
    if (*fd >= 0)
        close(*fd);
}
#define OWNED_DESCRIPTOR __attribute__((cleanup(close_descriptor))) int

/* Reports errno. The result is never ERR_OK, and never says that an object is absent. */
static err_t report_errno(const char *action, struct why *reterr)
{
    int cause = errno;
    char text[128];
    err_t e = err_from_errno(cause);

    if (cause == EACCES || cause == EPERM)
        e = ERR_FORBIDDEN;
    else if (e == ERR_NOMEM)
        e = ERR_BUSY;
    else if (e != ERR_NO_SPACE && e != ERR_TIMEOUT && e != ERR_UNREACHABLE)
        e = ERR_IO;
    return why(reterr, e, "%s failed: %s", action, strerror_r(cause, text, sizeof(text)));
}

static bool is_absent(int error)
{
    return error == ENOENT || error == ENOTDIR;
}

static err_t open_root(const struct directory_store *d, int *ret, struct why *reterr)
{
    *ret = open(fs_local(d->root), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*ret >= 0)
        return ERR_OK;
    if (is_absent(errno))
        return why(reterr, ERR_UNREACHABLE, "the directory %s does not exist", d->root);
    return report_errno("opening the store's directory", reterr);
}

static size_t measure_folder(const char *key)
{
    const char *slash = strrchr(key, '/');

    return slash ? (size_t)(slash - key) + 1 : 0;
}

static char *make_folder_path(const struct directory_store *d, const char *key)
{
    return mem_printf("%s%.*s", d->base, (int)measure_folder(key), key);
}

/* Shortens the path of a folder to that of its parent, or to "" for the root. */
static void cut_last_folder(char *folder)
{
    folder[strlen(folder) - 1] = '\0';
    folder[measure_folder(folder)] = '\0';
}

/* A folder that a concurrent deletion has removed needs no flush. */
static err_t sync_folder(int root, const char *folder, struct why *reterr)
{
    OWNED_DESCRIPTOR fd = openat(root, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return is_absent(errno) ? ERR_OK : report_errno("opening a folder", reterr);
    return fsync(fd) < 0 ? report_errno("flushing a folder", reterr) : ERR_OK;
}

/* Any ancestor can be new, and the writer that created it may not have flushed it yet. */
static err_t sync_ancestors(int root, const char *folder, struct why *reterr)
{
    OWNED_MEM char *path = mem_strdup(folder);
    err_t e = ERR_OK;

    for (; !e && *path; cut_last_folder(path))
        e = sync_folder(root, path, reterr);
    return e;
}

/* Sets errno on failure. */
static DIR *open_folder(int root, const char *folder)
{
    int fd = openat(root, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    if (fd >= 0 && !dir) {
        close(fd);
        errno = ENOMEM;
    }
    return dir;
}

static void remove_if_abandoned(DIR *dir, const char *name)
{
    struct stat st;

    if (strncmp(name, DIRECTORY_TEMPORARY_PREFIX, strlen(DIRECTORY_TEMPORARY_PREFIX)) == 0 &&
        fstatat(dirfd(dir), name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        st.st_mtime < clock_wall_ms() / 1000 - ABANDONED_AFTER_S)
        (void)unlinkat(dirfd(dir), name, 0);
}

/* Returns whether the folder has no children. Stopping at the first child keeps deletions cheap. */
static bool sweep_empty_folder(int root, const char *folder)
{
    DIR *dir = open_folder(root, folder);
    const struct dirent *entry;
    bool is_empty;

    if (!dir)
        return is_absent(errno);
    while ((entry = readdir(dir)) && entry->d_name[0] == '.')
        remove_if_abandoned(dir, entry->d_name);
    is_empty = !entry;
    closedir(dir);
    return is_empty;
}

/* Removes the folder and its ancestors while they are empty. A running put keeps its folder, because its
 * temporary file is there. Failures are ignored: an empty folder does no harm. */
static void prune_folders(const struct directory_store *d, int root, const char *folder)
{
    OWNED_MEM char *path = mem_strdup(folder);

    for (; strlen(path) > strlen(d->base); cut_last_folder(path))
        if (!sweep_empty_folder(root, path) || (unlinkat(root, path, AT_REMOVEDIR) < 0 && errno != ENOENT))
            return;
}

/* Ignores a parent that has vanished, because the caller tries again. */
static err_t create_folders(int root, const char *folder, struct why *reterr)
{
    for (const char *slash = strchr(folder + 2, '/'); slash; slash = strchr(slash + 1, '/')) {
        OWNED_MEM char *path = mem_strndup(folder, (size_t)(slash - folder));

        if (mkdirat(root, path, FOLDER_MODE) < 0 && errno != EEXIST && errno != ENOENT)
            return report_errno("creating a folder", reterr);
    }
    return ERR_OK;
}

/* Until the file exists, a concurrent deletion can prune the folders that were just created. */
static err_t create_temporary(int root, const char *folder, const char *path, int *ret, struct why *reterr)
{
    for (int i = 0; i < CREATE_ATTEMPTS_MAX; i++) {
        err_t e;

        *ret = openat(root, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, FILE_MODE);
        if (*ret >= 0)
            return ERR_OK;
        if (errno != ENOENT)
            return report_errno("creating a file", reterr);
        e = create_folders(root, folder, reterr);
        if (e)
            return e;
    }
    return why(reterr, ERR_UNREACHABLE, "its folder, or the store's directory, has been removed");
}

static err_t copy_source(const struct object_store *s, const struct object_source *from, int fd,
                         struct why *reterr)
{
    OWNED_MEM uint8_t *chunk = mem_resize(NULL, COPY_BYTES);

    for (int64_t at = 0; at < from->n; at += COPY_BYTES) {
        size_t n = from->n - at < COPY_BYTES ? (size_t)(from->n - at) : COPY_BYTES;
        err_t e = object_check_interrupt(s, reterr);

        if (!e)
            e = object_read_source(from, at, chunk, n, reterr);
        if (e)
            return e;
        if (fs_pwrite(fs_posix(), fd, chunk, n, at))
            return report_errno("writing the file", reterr);
    }
    return ERR_OK;
}

/* The file system can share the blocks, or copy them on its server. */
static err_t copy_file(const struct object_store *s, int from_fd, int64_t bytes, int fd, struct why *reterr)
{
    while (bytes) {
        size_t wanted = bytes < KERNEL_COPY_BYTES ? (size_t)bytes : KERNEL_COPY_BYTES;
        ssize_t n = copy_file_range(from_fd, NULL, fd, NULL, wanted, 0);

        if (n == 0 || (n < 0 && (errno == EXDEV || errno == EINVAL || errno == ENOSYS || errno == ENOTSUP)))
            return why(reterr, ERR_UNSUPPORTED, "the file system cannot copy the file");
        if (n < 0 && errno != EINTR)
            return report_errno("copying the file", reterr);
        if (object_check_interrupt(s, reterr))
            return ERR_CLOSED;
        bytes -= n < 0 ? 0 : n;
    }
    return ERR_OK;
}

/* NFS lacks RENAME_NOREPLACE, and some other file systems lack hard links. */
static err_t rename_exclusively(int root, const char *temporary, const char *path, struct why *reterr)
{
    if (renameat2(root, temporary, root, path, RENAME_NOREPLACE) == 0)
        return ERR_OK;
    if ((errno == EINVAL || errno == ENOSYS) && linkat(root, temporary, root, path, 0) == 0) {
        (void)unlinkat(root, temporary, 0);
        return ERR_OK;
    }
    return errno == EEXIST ? why(reterr, ERR_EXISTS, "the object already exists")
                           : report_errno("renaming the file", reterr);
}

static char *make_temporary_path(const char *folder)
{
    uint64_t id[2];

    rng_system(id, sizeof(id));
    return mem_printf("%s" DIRECTORY_TEMPORARY_PREFIX "%016" PRIx64 "%016" PRIx64, folder, id[0], id[1]);
}

struct file_write {
    const struct object_source *from; /* NULL: the first `bytes` bytes of `from_fd` */
    int from_fd;
    int64_t bytes;
    bool is_exclusive;
};

static err_t write_file(const struct directory_store *d, int root, const char *key,
                        const struct file_write *w, struct why *reterr)
{
    OWNED_MEM char *folder = make_folder_path(d, key);
    OWNED_MEM char *temporary = make_temporary_path(folder);
    OWNED_MEM char *path = mem_printf("%s%s", d->base, key);
    int fd = -1;
    err_t e = create_temporary(root, folder, temporary, &fd, reterr);

    if (!e)
        e = w->from ? copy_source(&d->store, w->from, fd, reterr)
                    : copy_file(&d->store, w->from_fd, w->bytes, fd, reterr);
    if (!e && fsync(fd) < 0)
        e = report_errno("flushing the file", reterr);
    if (fs_close(fs_posix(), fd) && !e)
        e = report_errno("closing the file", reterr);
    if (!e && w->is_exclusive)
        e = rename_exclusively(root, temporary, path, reterr);
    else if (!e && renameat(root, temporary, root, path) < 0)
        e = report_errno("renaming the file", reterr);
    if (!e)
        return sync_ancestors(root, folder, reterr);
    (void)unlinkat(root, temporary, 0);
    prune_folders(d, root, folder);
    return e;
}

static err_t write_object(struct object_store *s, const char *key, const struct file_write *w,
                          struct why *reterr)
{
    OWNED_DESCRIPTOR root = -1;
    err_t e = open_root(get_directory(s), &root, reterr);

    return object_count_attempt(s, OBJECT_PUT, e ? e : write_file(get_directory(s), root, key, w, reterr));
}

static err_t put_object(struct object_store *s, const char *key, const struct object_source *from,
                        struct why *reterr)
{
    return write_object(s, key, &(struct file_write){ .from = from }, reterr);
}

static err_t put_new_object(struct object_store *s, const char *key, const struct object_source *from,
                            struct why *reterr)
{
    return write_object(s, key, &(struct file_write){ .from = from, .is_exclusive = true }, reterr);
}

static err_t copy_object(struct object_store *s, const char *from_key, const char *to_key, int64_t bytes,
                         struct why *reterr)
{
    const struct directory_store *d = get_directory(s);
    OWNED_MEM char *path = mem_printf("%s/%s%s", d->root, d->base, from_key);
    OWNED_DESCRIPTOR fd = open(fs_local(path), O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0) /* the fallback reports the cause */
        return why(reterr, ERR_UNSUPPORTED, "the file cannot be opened");
    return write_object(s, to_key, &(struct file_write){ .from_fd = fd, .bytes = bytes }, reterr);
}

static err_t read_file(int root, const char *path, int64_t position, uint8_t *p, size_t n, struct why *reterr)
{
    /* Without O_NONBLOCK, a FIFO with the object's name would block the call for ever. */
    OWNED_DESCRIPTOR fd = openat(root, path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct stat st;
    err_t e;

    if (fd < 0 && !is_absent(errno))
        return report_errno("opening the file", reterr);
    if (fd >= 0 && fstat(fd, &st) < 0)
        return report_errno("examining the file", reterr);
    if (fd < 0 || !S_ISREG(st.st_mode))
        return why(reterr, ERR_NOT_FOUND, "the object does not exist");
    e = fs_pread(fs_posix(), fd, p, n, position);
    if (e == ERR_OUT_OF_RANGE)
        return why(reterr, e, "the object has only %" PRId64 " bytes", (int64_t)st.st_size);
    return e ? report_errno("reading the file", reterr) : ERR_OK;
}

static err_t get_object(struct object_store *s, const char *key, int64_t position, uint8_t *p, size_t n,
                        struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s%s", get_directory(s)->base, key);
    OWNED_DESCRIPTOR root = -1;
    err_t e = open_root(get_directory(s), &root, reterr);

    return object_count_attempt(s, OBJECT_GET, e ? e : read_file(root, path, position, p, n, reterr));
}

static err_t visit_children(const struct object_store *s, DIR *dir, const struct object_listing *l,
                            struct why *reterr)
{
    while (!object_check_interrupt(s, reterr)) {
        const struct dirent *entry;
        struct stat st;

        errno = 0;
        entry = readdir(dir);
        if (!entry)
            return errno ? report_errno("reading the folder", reterr) : ERR_OK;
        if (entry->d_name[0] == '.') {
            remove_if_abandoned(dir, entry->d_name);
        } else if (fstatat(dirfd(dir), entry->d_name, &st, 0) < 0) {
            if (errno != ENOENT)
                return report_errno("examining a file", reterr);
        } else if (S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)) {
            if (!l->visit(l->arg, str_of(entry->d_name), S_ISDIR(st.st_mode) ? -1 : st.st_size))
                return ERR_OK;
        }
    }
    return ERR_CLOSED;
}

static err_t read_folder(const struct directory_store *d, int root, const struct object_listing *l,
                         struct why *reterr)
{
    OWNED_MEM char *folder = make_folder_path(d, l->folder);
    DIR *dir = open_folder(root, folder);
    err_t e;

    if (!dir)
        return is_absent(errno) ? ERR_OK : report_errno("opening the folder", reterr);
    e = visit_children(&d->store, dir, l, reterr);
    closedir(dir);
    /* A killed process can leave an empty folder, which no deletion would reach. */
    prune_folders(d, root, folder);
    return e;
}

static err_t list_objects(struct object_store *s, const struct object_listing *l, struct why *reterr)
{
    OWNED_DESCRIPTOR root = -1;
    err_t e = open_root(get_directory(s), &root, reterr);

    return object_count_attempt(s, OBJECT_LIST, e ? e : read_folder(get_directory(s), root, l, reterr));
}

static bool is_same_folder(const char *a, const char *b)
{
    return str_eq(str_make(a, measure_folder(a)), str_make(b, measure_folder(b)));
}

static err_t remove_file(const struct directory_store *d, int root, const char *key, bool is_last_in_folder,
                         struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s%s", d->base, key);
    OWNED_MEM char *folder = make_folder_path(d, key);
    err_t e = object_check_interrupt(&d->store, reterr);

    if (!e && unlinkat(root, path, 0) < 0 && !is_absent(errno) && errno != EISDIR)
        e = report_errno("removing a file", reterr);
    if (e || !is_last_in_folder)
        return e;
    e = sync_folder(root, folder, reterr);
    prune_folders(d, root, folder);
    return e;
}

static err_t delete_objects(struct object_store *s, const char *const *keys, size_t n, struct why *reterr)
{
    const struct directory_store *d = get_directory(s);
    OWNED_DESCRIPTOR root = -1;
    err_t e = open_root(d, &root, reterr);

    for (size_t i = 0; !e && i < n; i++)
        e = remove_file(d, root, keys[i], i + 1 == n || !is_same_folder(keys[i], keys[i + 1]), reterr);
    return object_count_attempt(s, OBJECT_DELETE, e);
}

static void destroy_store(struct object_store *s)
{
    struct directory_store *d = get_directory(s);

    mem_free(d->root);
    mem_free(d->base);
    mem_free(d);
}

struct object_store *directory_store_new(const struct object_settings *settings)
{
    static const struct object_backend backend = {
        .put = put_object,
        .put_new = put_new_object,
        .copy = copy_object,
        .get = get_object,
        .list = list_objects,
        .remove = delete_objects,
        .destroy = destroy_store,
    };
    struct directory_store *d = mem_new(struct directory_store);

    d->store.backend = &backend;
    d->root = mem_strndup(settings->directory.p, settings->directory.n);
    d->base = mem_printf("./%.*s%s%.*s%s", STR_ARG(settings->bucket), settings->bucket.n ? "/" : "",
                         STR_ARG(settings->prefix), settings->prefix.n ? "/" : "");
    return &d->store;
}
