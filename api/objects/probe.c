#include "api/objects/probe.h"

#include <inttypes.h>
#include <stdio.h>

#include "api/objects/backend.h"
#include "common/clock.h"
#include "common/rng.h"

#define PROBE_PREFIX "klamm-probe-"

enum { NAME_BYTES = 48, ABANDONED_MS = 3600 * 1000, ABANDONED_MAX = 8 };

struct probe {
    /* The probe's own object comes first. The others are abandoned. */
    char names[1 + ABANDONED_MAX][NAME_BYTES];
    size_t names_n;
    char abandoned_before[NAME_BYTES];
    bool is_listed;
};

/* The fixed width makes names sort by time. */
static void print_name(char ret[NAME_BYTES], int64_t time_ms, uint32_t suffix)
{
    (void)snprintf(ret, NAME_BYTES, PROBE_PREFIX "%014" PRId64 "-%08" PRIx32, time_ms, suffix);
}

static bool visit_object(void *arg, struct str name, int64_t bytes)
{
    struct probe *p = arg;

    p->is_listed = str_is(name, p->names[0]);
    if (bytes >= 0 && p->names_n <= ABANDONED_MAX && name.n == strlen(p->names[0]) &&
        memcmp(name.p, PROBE_PREFIX, strlen(PROBE_PREFIX)) == 0 &&
        memcmp(name.p, p->abandoned_before, name.n) < 0)
        (void)snprintf(p->names[p->names_n++], NAME_BYTES, "%.*s", STR_ARG(name));
    return !p->is_listed;
}

/* The object contains its own name. */
static err_t read_and_list(struct object_store *s, struct probe *p, struct why *reterr)
{
    const struct object_listing listing = { "", PROBE_PREFIX, visit_object, p };
    const char *name = p->names[0];
    uint8_t content[NAME_BYTES];
    err_t e = object_get(s, name, 0, content, strlen(name), reterr);

    if (e)
        return e;
    if (memcmp(content, name, strlen(name)) != 0)
        return why(reterr, ERR_CORRUPT, "get %s: the store returned different data", name);
    e = object_list(s, &listing, reterr);
    if (!e && !p->is_listed)
        return why(reterr, ERR_CORRUPT, "list: the store omitted the new object %s", name);
    return e;
}

static err_t write_object(struct object_store *s, const char *name, struct why *reterr)
{
    struct slice content = slice_make(name, strlen(name));
    struct object_source from = object_make_source(&content);

    from.uses_storage_class = true;
    return object_put(s, name, &from, reterr);
}

err_t object_probe(struct object_store *s, struct why *reterr)
{
    struct probe p = { .names_n = 1 };
    const char *keys[1 + ABANDONED_MAX];
    uint32_t suffix;
    err_t e, deleted;

    rng_system(&suffix, sizeof(suffix));
    print_name(p.names[0], clock_wall_ms(), suffix);
    print_name(p.abandoned_before, clock_wall_ms() - ABANDONED_MS, 0);
    e = write_object(s, p.names[0], reterr);
    if (e)
        return e;
    e = read_and_list(s, &p, reterr);
    if (!e && atomic_load(&s->ignores_encryption))
        e = why(reterr, ERR_IO, "put %s: the store did not confirm server-side encryption", p.names[0]);
    for (size_t i = 0; i < p.names_n; i++)
        keys[i] = p.names[i];
    deleted = object_delete(s, keys, p.names_n, e ? NULL : reterr);
    return e ? e : deleted;
}
