#include "api/objects/object_store.h"

#include <inttypes.h>

#include "api/objects/backend.h"
#include "api/objects/directory.h"
#include "api/objects/key.h"
#include "api/objects/options.h"
#include "api/objects/s3.h"
#include "common/printable.h"

#define OBJECT_BYTES_MAX (INT64_C(5) << 30)

enum { QUOTED_KEY_MAX = 160 }; /* leaves room for the cause in a message */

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

err_t object_put(struct object_store *s, const char *key, const struct object_source *from,
                 struct why *reterr)
{
    struct why cause;
    err_t e = check_key(str_of(key), &cause);

    if (!e && from->n < 0)
        e = why(&cause, ERR_INVALID, "the size is negative");
    if (!e && from->n > OBJECT_BYTES_MAX)
        e = why(&cause, ERR_TOO_LARGE, "%" PRId64 " bytes exceed the limit of 5 GiB", from->n);
    if (!e)
        e = object_check_interrupt(s, &cause);
    if (!e)
        e = s->backend->put(s, key, from, &cause);
    return report_result(e, "write object", key, &cause, reterr);
}

err_t object_put_bytes(struct object_store *s, const char *key, struct slice bytes, struct why *reterr)
{
    struct object_source from = object_make_source(&bytes);

    return object_put(s, key, &from, reterr);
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
