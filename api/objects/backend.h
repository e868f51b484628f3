/* backend - the interface between object_store.c and the two kinds of store.
 *
 * object_store.c validates the arguments and adds the operation and the key to messages. A back end reports
 * only the cause, in a `reterr` that is never NULL. */
#ifndef KLAMM_API_OBJECTS_BACKEND_H
#define KLAMM_API_OBJECTS_BACKEND_H

#include <stdatomic.h>

#include "api/objects/object_store.h"

enum { OBJECT_DELETE_KEYS_MAX = 1000 };

struct object_backend {
    err_t (*put)(struct object_store *s, const char *key, const struct object_source *from,
                 struct why *reterr);
    /* Like `put`, but ERR_EXISTS instead of replacing an object, if the store can detect that. */
    err_t (*put_new)(struct object_store *s, const char *key, const struct object_source *from,
                     struct why *reterr);
    /* ERR_UNSUPPORTED if the data must pass through `get` and `put`. */
    err_t (*copy)(struct object_store *s, const char *from_key, const char *to_key, int64_t bytes,
                  struct why *reterr);
    err_t (*get)(struct object_store *s, const char *key, int64_t position, uint8_t *p, size_t n,
                 struct why *reterr);
    /* May also visit names that are invalid, or that do not sort after `l->after`. */
    err_t (*list)(struct object_store *s, const struct object_listing *l, struct why *reterr);
    /* From 1 to OBJECT_DELETE_KEYS_MAX keys. */
    err_t (*remove)(struct object_store *s, const char *const *keys, size_t n, struct why *reterr);
    /* NULL if the store needs no credentials. */
    err_t (*get_credentials)(struct object_store *s, struct credentials **ret, struct why *reterr);
    /* Wakes the calls that are waiting. NULL if calls never wait. */
    void (*wake)(struct object_store *s);
    void (*destroy)(struct object_store *s);
};

/* Each back end embeds this in its own state. */
struct object_store {
    const struct object_backend *backend;
    atomic_bool interrupted;
    atomic_bool ignores_encryption; /* the response to the last put did not confirm the requested one */
    _Atomic uint64_t requests[OBJECT_OPERATIONS], failures[OBJECT_OPERATIONS];
};

static inline err_t object_check_interrupt(const struct object_store *s, struct why *reterr)
{
    return atomic_load(&s->interrupted) ? why(reterr, ERR_CLOSED, "the operation was interrupted") : ERR_OK;
}

/* Counts one attempt with the result `e`, and returns `e`. */
static inline err_t object_count_attempt(struct object_store *s, enum object_operation operation, err_t e)
{
    atomic_fetch_add(&s->requests[operation], 1);
    if (e && e != ERR_NOT_FOUND && e != ERR_OUT_OF_RANGE && e != ERR_EXISTS && e != ERR_UNSUPPORTED &&
        e != ERR_CLOSED)
        atomic_fetch_add(&s->failures[operation], 1);
    return e;
}

static inline err_t object_read_source(const struct object_source *from, int64_t position, uint8_t *p,
                                       size_t n, struct why *reterr)
{
    err_t e = from->read(from->arg, position, p, n);

    return e ? why(reterr, e, "the source cannot be read: %s", err_text(e)) : ERR_OK;
}

static inline err_t object_read_slice(void *arg, int64_t position, uint8_t *p, size_t n)
{
    const struct slice *bytes = arg;

    memcpy(p, bytes->p + position, n);
    return ERR_OK;
}

/* The source borrows `bytes`. */
static inline struct object_source object_make_source(struct slice *bytes)
{
    return (struct object_source){ .n = (int64_t)bytes->n, .read = object_read_slice, .arg = bytes };
}

#endif
