#include "broker/security/scram_file.h"

#include <jansson.h>

#include "common/base64.h"
#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/json.h"
#include "common/log.h"
#include "common/mem.h"

struct scram_file {
    char *path;
    struct stat seen;
    json_t *users; /* NULL: none */
    uint64_t edition;
    err_t error;   /* of the last attempt to load it */
};

struct scram_file *scram_file_new(const char *path)
{
    struct scram_file *f = mem_new(struct scram_file);

    f->path = mem_strdup(path);
    return f;
}

struct scram_file *scram_file_free(struct scram_file *f)
{
    if (!f)
        return NULL;
    json_decref(f->users);
    mem_free(f->path);
    mem_free(f);
    return NULL;
}

static err_t read_users(const char *path, json_t **ret, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, SCRAM_FILE_BYTES_MAX, &text);
    json_error_t error;
    json_t *o;

    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    o = json_loadb((const char *)text.p, text.n, 0, &error);
    if (!o)
        return why(reterr, ERR_MALFORMED, "%s: %s", path, error.text);
    *ret = json_incref(json_object_get(o, "users"));
    json_decref(o);
    if (json_is_object(*ret))
        return ERR_OK;
    json_decref(*ret);
    return why(reterr, ERR_MALFORMED, "%s: the 'users' object is missing", path);
}

/* `retry`: an unchanged file is read again after a failure that may pass, such as a lack of descriptors. */
static void look(struct scram_file *f, bool retry)
{
    bool changed = fs_changed(f->path, &f->seen);
    struct why reason = { "" };
    json_t *users = NULL;

    if (!changed && (!retry || !f->error || f->error == ERR_MALFORMED))
        return;
    f->error = read_users(f->path, &users, &reason);
    if (f->error && changed)
        log_event(LOG_ERROR, "scram_file_refused", "reason=\"%s\" kept=\"the previously loaded users\"",
                  reason.text);
    if (f->error)
        return;
    f->edition++;
    json_decref(f->users);
    f->users = users;
    log_event(LOG_INFO, "scram_file_read", "users=%zu", json_object_size(users));
}

err_t scram_file_refresh(struct scram_file *f, uint64_t *ret_edition)
{
    look(f, true);
    *ret_edition = f->edition;
    return f->error;
}

static bool get_bytes(const json_t *user, const char *name, struct arena *a, struct slice *ret)
{
    OWNED_BUF bytes = { 0 };
    struct str copy;

    if (!base64_read(json_get_str(user, name), &bytes) || !bytes.n)
        return false;
    copy = arena_str(a, str_make((const char *)bytes.p, bytes.n));
    *ret = slice_make(copy.p, copy.n);
    return true;
}

bool scram_file_find(struct scram_file *f, struct str name, struct arena *a,
                     struct scram_credential *ret)
{
    const json_t *user;
    json_int_t iterations;

    look(f, false);
    user = json_object_getn(f->users, name.p, name.n);
    iterations = json_get_int(user, "iterations");
    *ret = (struct scram_credential){ .iterations = (int32_t)iterations };
    return iterations >= SCRAM_ITERATIONS_MIN && iterations <= SCRAM_ITERATIONS_MAX &&
           get_bytes(user, "salt", a, &ret->salt) &&
           get_bytes(user, "storedKey", a, &ret->stored_key) &&
           get_bytes(user, "serverKey", a, &ret->server_key);
}
