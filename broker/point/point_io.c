#include "broker/point/point_io.h"

#include <stdlib.h>
#include <xxhash.h>

#include "broker/tier/section.h"
#include "common/mem.h"

enum { VERSION = 1, TRAILER_BYTES = 6, CONTENTS_BYTES_MAX = 1 << 30 };

/* It follows the section, so that the contents need not be moved. */
static void put_trailer(const struct point_place *at, struct buf *out)
{
    buf_put_text(out, "KLRB");
    buf_put_u8(out, VERSION);
    buf_put_u8(out, at->data_key != NULL);
}

static err_t store_object(const struct point_place *at, const char *key, struct buf *contents,
                          struct why *reterr)
{
    size_t n = contents->n;
    err_t e;

    if (n > CONTENTS_BYTES_MAX)
        return why(reterr, ERR_TOO_LARGE, "the object %s would exceed 1 GiB", key);
    buf_put_zero(contents, SECTION_TAG_BYTES);
    e = section_seal(&(struct section_id){ at->data_key, key, 0 }, contents->p, n);
    if (e)
        return why(reterr, e, "cannot encrypt %s: %s", key, err_text(e));
    put_trailer(at, contents);
    return object_put_bytes(at->store, key, buf_slice(contents), reterr);
}

err_t point_store_pack(const struct point_place *at, const struct pack_ref *ref, struct buf *contents,
                       struct why *reterr)
{
    return store_object(at, pack_print_key(&at->store_id, ref).text, contents, reterr);
}

err_t point_store(const struct point_place *at, const struct point_name *name, struct buf *contents,
                  struct why *reterr)
{
    return store_object(at, point_print_key(&at->store_id, name).text, contents, reterr);
}

static err_t check_trailer(const struct point_place *at, const char *key, const uint8_t *p,
                           struct why *reterr)
{
    if (memcmp(p, "KLRB", 4) != 0)
        return why(reterr, ERR_CORRUPT, "the object %s is corrupt: its trailer is invalid", key);
    if (p[4] != VERSION)
        return why(reterr, ERR_UNSUPPORTED, "the object %s has the unknown format version %d", key, p[4]);
    if (p[5] != (at->data_key != NULL))
        return why(reterr, ERR_UNSUPPORTED, "the object %s is %s", key,
                   p[5] ? "encrypted, but klamm.remote.key.file is not set"
                        : "not encrypted, but klamm.remote.key.file is set");
    return ERR_OK;
}

static err_t load_object(const struct point_place *at, const char *key, int64_t bytes, struct buf *memory,
                         struct slice *ret, struct why *reterr)
{
    size_t n = (size_t)bytes;
    uint8_t *p;
    err_t e;

    if (bytes < 0 || bytes > CONTENTS_BYTES_MAX)
        return why(reterr, ERR_CORRUPT, "the object %s is corrupt: its size is invalid", key);
    buf_clear(memory);
    p = buf_reserve(memory, n + SECTION_TAG_BYTES + TRAILER_BYTES);
    e = object_get(at->store, key, 0, p, n + SECTION_TAG_BYTES + TRAILER_BYTES, reterr);
    if (e == ERR_OUT_OF_RANGE)
        return why(reterr, ERR_CORRUPT, "the object %s is corrupt: it is truncated", key);
    if (!e)
        e = check_trailer(at, key, p + n + SECTION_TAG_BYTES, reterr);
    if (e)
        return e;
    e = section_open(&(struct section_id){ at->data_key, key, 0 }, p, n);
    *ret = slice_make(p, n);
    return e ? why(reterr, e, "the object %s is corrupt%s", key, at->data_key ? ", or the key is wrong" : "")
             : ERR_OK;
}

int64_t pack_get_object_bytes(const struct pack_ref *ref)
{
    return ref->bytes + SECTION_TAG_BYTES + TRAILER_BYTES;
}

err_t point_load_pack(const struct point_place *at, const struct pack_ref *ref, struct buf *memory,
                      struct slice *ret, struct why *reterr)
{
    return load_object(at, pack_print_key(&at->store_id, ref).text, ref->bytes, memory, ret, reterr);
}

err_t point_load(const struct point_place *at, const struct point_name *name, int64_t object_bytes,
                 struct buf *memory, struct slice *ret, struct why *reterr)
{
    return load_object(at, point_print_key(&at->store_id, name).text,
                       object_bytes - SECTION_TAG_BYTES - TRAILER_BYTES, memory, ret, reterr);
}

err_t point_store_keep(const struct point_place *at, const struct point_name *name, struct buf *contents,
                       struct why *reterr)
{
    return store_object(at, point_print_keep_key(&at->store_id, name).text, contents, reterr);
}

err_t point_load_keep(const struct point_place *at, const struct point_entry *x, struct buf *memory,
                      struct slice *ret, struct why *reterr)
{
    return load_object(at, point_print_keep_key(&at->store_id, &x->name).text,
                       x->keep_bytes - SECTION_TAG_BYTES - TRAILER_BYTES, memory, ret, reterr);
}

err_t point_find_keep(const struct point_place *at, const struct point_name *name, bool *ret_exists,
                      struct why *reterr)
{
    uint8_t first;
    err_t e = object_get(at->store, point_print_keep_key(&at->store_id, name).text, 0, &first, 1, reterr);

    *ret_exists = !e || e == ERR_OUT_OF_RANGE;
    return *ret_exists || e == ERR_NOT_FOUND ? ERR_OK : e;
}

err_t point_delete_keep(const struct point_place *at, const struct point_name *name, struct why *reterr)
{
    struct remote_key key = point_print_keep_key(&at->store_id, name);

    return object_delete(at->store, (const char *[]){ key.text }, 1, reterr);
}

/* --- listings --- */

struct scan {
    struct point_listing *listing;
    struct buf found; /* struct point_entry; one with `is_kept` stands for a keep marker */
};

static bool add_entry(void *arg, struct str name, int64_t bytes)
{
    struct scan *s = arg;
    struct point_entry x = { .bytes = bytes };
    int64_t era;

    if (bytes < 0)
        return true;
    x.is_kept = point_parse_keep_name(name, &x.name);
    if (x.is_kept || point_parse_name(name, &x.name)) {
        buf_put(&s->found, &x, sizeof(x));
    } else if (point_parse_fence_name(name, &era) && era > s->listing->fence_era) {
        s->listing->fence_era = era;
        s->listing->fence_bytes = bytes;
    }
    return true;
}

/* Newest first, and a keep marker after its point. */
static int compare_entries(const void *left, const void *right)
{
    const struct point_entry *a = left, *b = right;
    int order = point_is_newer(&b->name, &a->name) - point_is_newer(&a->name, &b->name);

    return order ? order : a->is_kept - b->is_kept;
}

static void select_restorable(struct point_listing *l, struct slice found)
{
    size_t n = found.n / sizeof(*l->v);
    struct point_entry *v = l->v = mem_resize_array(NULL, n, sizeof(*v));

    memcpy(v, found.p, found.n);
    qsort(v, n, sizeof(*v), compare_entries);
    for (size_t i = 0; i < n; i++) {
        if (v[i].is_kept)
            continue;
        if (i + 1 < n && !point_is_newer(&v[i].name, &v[i + 1].name)) {
            v[i].is_kept = true;
            v[i].keep_bytes = v[i + 1].bytes;
            l->kept_digest += XXH64(&v[i].name, sizeof(v[i].name), 0);
        }
        if (v[i].is_kept || !l->n)
            v[l->n++] = v[i];
    }
}

void point_listing_done(struct point_listing *l)
{
    mem_free(l->v);
    *l = (struct point_listing){ 0 };
}

err_t point_scan(const struct point_place *at, struct point_listing *ret, struct why *reterr)
{
    struct remote_key folder = point_print_folder(&at->store_id);
    struct scan s = { .listing = ret };
    err_t e;

    point_listing_done(ret);
    e = object_list(at->store, &(struct object_listing){ folder.text, NULL, add_entry, &s }, reterr);
    if (e)
        point_listing_done(ret);
    else if (s.found.n)
        select_restorable(ret, buf_slice(&s.found));
    buf_done(&s.found);
    return e;
}

err_t point_list(const struct point_place *at, struct point_entry **ret, size_t *ret_n, struct why *reterr)
{
    struct point_listing l = { 0 };
    err_t e = point_scan(at, &l, reterr);

    *ret = l.v;
    *ret_n = l.n;
    return e;
}

struct older {
    const struct point_place *at;
    const struct point_cleanup *c;
    struct buf keys; /* struct remote_key */
};

static bool add_older_point(void *arg, struct str name, int64_t bytes)
{
    struct older *o = arg;
    struct point_name found;
    bool is_marker = point_parse_keep_name(name, &found);

    if (bytes >= 0 && (is_marker || point_parse_name(name, &found)) && found.number < o->c->point_number &&
        !o->c->spares_point(o->c->ctx, &found)) {
        struct remote_key key = is_marker ? point_print_keep_key(&o->at->store_id, &found)
                                          : point_print_key(&o->at->store_id, &found);

        buf_put(&o->keys, &key, sizeof(key));
    }
    return true;
}

static bool add_older_pack(void *arg, struct str name, int64_t bytes)
{
    struct older *o = arg;
    struct pack_ref found;

    if (bytes >= 0 && pack_parse_name(name, &found) && found.number < o->c->pack_number &&
        !o->c->spares_pack(o->c->ctx, &found)) {
        struct remote_key key = pack_print_key(&o->at->store_id, &found);

        buf_put(&o->keys, &key, sizeof(key));
    }
    return true;
}

static err_t delete_keys(const struct point_place *at, const struct buf *keys, struct why *reterr)
{
    size_t n = keys->n / sizeof(struct remote_key);
    OWNED_MEM const char **texts = mem_resize_array(NULL, n + 1, sizeof(*texts));

    for (size_t i = 0; i < n; i++)
        texts[i] = (const char *)keys->p + i * sizeof(struct remote_key);
    return n ? object_delete(at->store, texts, n, reterr) : ERR_OK;
}

err_t point_delete_older(const struct point_place *at, const struct point_cleanup *c, struct why *reterr)
{
    struct remote_key points = point_print_folder(&at->store_id), packs = pack_print_folder(&at->store_id);
    OWNED_MEM char *after = mem_printf("%020lld", (long long)c->first_pack_number);
    struct older o = { .at = at, .c = c };
    err_t e = object_list(at->store, &(struct object_listing){ points.text, NULL, add_older_point, &o },
                          reterr);

    if (!e)
        e = object_list(at->store, &(struct object_listing){ packs.text, after, add_older_pack, &o }, reterr);
    if (!e)
        e = delete_keys(at, &o.keys, reterr);
    buf_done(&o.keys);
    return e;
}
