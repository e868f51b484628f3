#include "api/objects/object_store.h"

#include <inttypes.h>

#include "api/objects/backend.h"
#include "api/objects/directory.h"
#include "api/objects/key.h"
#include "api/objects/options.h"
#include "api/objects/s3.h"
#include "common/mem.h"
#include "common/printable.h"

#define OBJECT_BYTES_MAX (INT64_C(5) << 30)

enum {
    QUOTED_KEY_MAX = 160, /* leaves room for the cause in a message */
    COPY_WINDOW_BYTES = 8 << 20,
};

err_t object_store_check(const struct object_store_options *o, struct why *reterr)
{
    struct object_settings settings;

    return object_parse_options(o, &settings, reterr);
}

err_t object_store_new(const struct object_store_options *o, struct object_store **ret, struct why *reterr)
{
    struct object_settings settings;
    err_t e = object_parse_options(o, &settings, reterr);

    if (e)
        return e;
    if (!settings.directory.p)
        return s3_store_new(&settings, ret, reterr);
    *ret = directory_store_new(&settings);
    return ERR_OK;
}

void object_store_interrupt(struct object_store *s)
{
    if (!atomic_exchange(&s->interrupted, true) && s->backend->wake)
        s->backend->wake(s);
}

struct object_store *object_store_free(struct object_store *s)
{
    if (s)
        s->backend->destroy(s);
    return NULL;
}

err_t object_store_get_credentials(struct object_store *s, struct credentials **ret, struct why *reterr)
{
    struct why cause;
    err_t e = s->backend->get_credentials ? s->backend->get_credentials(s, ret, &cause)
                                          : why(&cause, ERR_UNSUPPORTED, "a directory has no credentials");

    return e ? why(reterr, e, "%s", cause.text) : ERR_OK;
}

struct object_store_counts object_store_count(const struct object_store *s)
{
    struct object_store_counts counts;

    /* Failures are read first, so that they never exceed the requests. */
    for (int i = 0; i < OBJECT_OPERATIONS; i++) {
        counts.failures[i] = atomic_load(&s->failures[i]);
        counts.requests[i] = atomic_load(&s->requests[i]);
    }
    return counts;
}

static err_t report_result(err_t e, const char *operation, const char *key, const struct why *cause,
                           struct why *reterr)
{
    char quoted[QUOTED_KEY_MAX + 1];
    struct str text = str_of(key ? key : "");

    if (!e)
        return ERR_OK;
    printable_copy(text, QUOTED_KEY_MAX, quoted);
    return why(reterr, e, "cannot %s '%s%s': %s", operation, quoted, text.n > QUOTED_KEY_MAX ? "..." : "",
               cause->text);
}

static err_t check_key(struct str key, struct why *reterr)
{
    if (object_is_key(key))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "a key must have at most %d characters, in 1 to %d segments of 1 to %d characters from "
               "[A-Za-z0-9._-] that do not begin with '.'",
               OBJECT_KEY_MAX, OBJECT_DEPTH_MAX, OBJECT_SEGMENT_MAX);
}

static err_t check_write(const struct object_store *s, const char *key, int64_t bytes, struct why *reterr)
{
    if (check_key(str_of(key), reterr))
        return ERR_INVALID;
    if (bytes < 0)
        return why(reterr, ERR_INVALID, "the size is negative");
    if (bytes > OBJECT_BYTES_MAX)
        return why(reterr, ERR_TOO_LARGE, "%" PRId64 " bytes exceed the limit of 5 GiB", bytes);
    return object_check_interrupt(s, reterr);
}

err_t object_put(struct object_store *s, const char *key, const struct object_source *from,
                 struct why *reterr)
{
    struct why cause;
    err_t e = check_write(s, key, from->n, &cause);

    if (!e)
        e = s->backend->put(s, key, from, &cause);
    return report_result(e, "write object", key, &cause, reterr);
}

err_t object_put_bytes(struct object_store *s, const char *key, struct slice bytes, struct why *reterr)
{
    struct object_source from = object_make_source(&bytes);

    return object_put(s, key, &from, reterr);
}

/* Succeeds if the object exists and has at least `bytes` bytes. */
static err_t check_size(struct object_store *s, const char *key, int64_t bytes, struct why *reterr)
{
    uint8_t last;
    err_t e = s->backend->get(s, key, bytes ? bytes - 1 : 0, &last, 1, reterr);

    return e == ERR_OUT_OF_RANGE && !bytes ? ERR_OK : e;
}

/* A store that ignores If-None-Match cannot be recognized without losing an object, so every call looks
 * first. */
static err_t create_object(struct object_store *s, const char *key, const struct object_source *from,
                           struct why *reterr)
{
    err_t e = check_size(s, key, 0, reterr);

    if (e == ERR_NOT_FOUND)
        return s->backend->put_new(s, key, from, reterr);
    return e ? e : why(reterr, ERR_EXISTS, "the object already exists");
}

err_t object_put_new(struct object_store *s, const char *key, const struct object_source *from,
                     struct why *reterr)
{
    struct why cause;
    err_t e = check_write(s, key, from->n, &cause);

    if (!e)
        e = create_object(s, key, from, &cause);
    return report_result(e, "create object", key, &cause, reterr);
}

err_t object_put_new_bytes(struct object_store *s, const char *key, struct slice bytes, struct why *reterr)
{
    struct object_source from = object_make_source(&bytes);

    return object_put_new(s, key, &from, reterr);
}

/* Reads an object in large requests, whatever sizes a put asks for. */
struct window {
    struct object_store *store;
    const char *key;
    int64_t bytes, start, end;
    uint8_t *p;
    err_t error;
    struct why cause;
};

static err_t read_window(void *arg, int64_t position, uint8_t *p, size_t n)
{
    struct window *w = arg;

    for (size_t part; n; position += (int64_t)part, p += part, n -= part) {
        if (position < w->start || position >= w->end) {
            w->start = position;
            w->end = w->bytes - position < COPY_WINDOW_BYTES ? w->bytes : position + COPY_WINDOW_BYTES;
            w->error = w->store->backend->get(w->store, w->key, position, w->p, (size_t)(w->end - position),
                                              &w->cause);
        }
        if (w->error)
            return w->error;
        part = (size_t)(w->end - position) < n ? (size_t)(w->end - position) : n;
        memcpy(p, w->p + (position - w->start), part);
    }
    return ERR_OK;
}

static err_t copy_through_memory(struct object_store *s, const char *from_key, const char *to_key,
                                 int64_t bytes, struct why *reterr)
{
    OWNED_MEM uint8_t *p = mem_resize(NULL, COPY_WINDOW_BYTES);
    struct window w = { .store = s, .key = from_key, .bytes = bytes, .p = p };
    struct object_source from = { .n = bytes, .read = read_window, .arg = &w,
                                  .uses_storage_class = bytes >= OBJECT_STORAGE_CLASS_BYTES_MIN };
    err_t e = s->backend->put(s, to_key, &from, reterr);

    return w.error ? why(reterr, w.error, "%s", w.cause.text) : e;
}

err_t object_copy(struct object_store *s, const char *from_key, const char *to_key, int64_t bytes,
                  struct why *reterr)
{
    struct why cause;
    err_t e = check_write(s, to_key, bytes, &cause);

    if (e)
        return report_result(e, "write object", to_key, &cause, reterr);
    e = check_key(str_of(from_key), &cause);
    if (!e && strcmp(from_key, to_key) == 0)
        e = why(&cause, ERR_INVALID, "the source and the destination are the same");
    if (!e)
        e = check_size(s, from_key, bytes, &cause);
    if (!e)
        e = s->backend->copy(s, from_key, to_key, bytes, &cause);
    if (e == ERR_UNSUPPORTED)
        e = copy_through_memory(s, from_key, to_key, bytes, &cause);
    return report_result(e, "copy object", from_key, &cause, reterr);
}

err_t object_get(struct object_store *s, const char *key, int64_t position, uint8_t *p, size_t n,
                 struct why *reterr)
{
    struct why cause;
    err_t e = check_key(str_of(key), &cause);

    if (!e && (position < 0 || !n || n > (uint64_t)(INT64_MAX - position)))
        e = why(&cause, ERR_INVALID, "%zu bytes at position %" PRId64 " are not a valid range", n, position);
    if (!e)
        e = object_check_interrupt(s, &cause);
    if (!e)
        e = s->backend->get(s, key, position, p, n, &cause);
    return report_result(e, "read object", key, &cause, reterr);
}

/* Names that other programs have written are omitted if no call would accept them. */
static bool filter_child(void *arg, struct str name, int64_t bytes)
{
    const struct object_listing *l = arg;

    if (!object_is_segment(name) || (l->after && str_cmp(name, str_of(l->after)) <= 0))
        return true;
    return l->visit(l->arg, name, bytes);
}

err_t object_list(struct object_store *s, const struct object_listing *l, struct why *reterr)
{
    struct object_listing caller = *l;
    struct object_listing filtered = { l->folder ? l->folder : "", l->after, filter_child, &caller };
    size_t n = strlen(filtered.folder);
    struct why cause;
    err_t e = ERR_OK;

    if (n && filtered.folder[n - 1] != '/')
        e = why(&cause, ERR_INVALID, "the name of a folder must end with '/'");
    else if (n)
        e = check_key(str_make(filtered.folder, n - 1), &cause);
    if (!e)
        e = object_check_interrupt(s, &cause);
    if (!e)
        e = s->backend->list(s, &filtered, &cause);
    return report_result(e, "list folder", filtered.folder, &cause, reterr);
}

err_t object_delete(struct object_store *s, const char *const *keys, size_t n, struct why *reterr)
{
    struct why cause;

    for (size_t i = 0; i < n; i++)
        if (check_key(str_of(keys[i]), &cause))
            return report_result(ERR_INVALID, "delete object", keys[i], &cause, reterr);
    for (size_t i = 0; i < n; i += OBJECT_DELETE_KEYS_MAX) {
        size_t group = n - i < OBJECT_DELETE_KEYS_MAX ? n - i : OBJECT_DELETE_KEYS_MAX;
        const char *operation = group > 1 ? "delete a batch of objects that includes" : "delete object";
        err_t e = object_check_interrupt(s, &cause);

        if (!e)
            e = s->backend->remove(s, keys + i, group, &cause);
        if (e)
            return report_result(e, operation, keys[i], &cause, reterr);
    }
    return ERR_OK;
}
