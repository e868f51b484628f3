#include "broker/point/point_copy.h"

#include "broker/point/point_workers.h"

struct copy {
    struct point_reader *reader;
    const struct point_copy *o;
    struct buf packs; /* struct pack_ref */
    bool copies_tiered;
};

static err_t copy_object(const struct copy *c, const char *key, int64_t bytes, struct why *reterr)
{
    OWNED_MEM char *from = mem_printf("%s%s", c->o->from, key), *to = mem_printf("%s%s", c->o->to, key);
    err_t e;

    if (atomic_load(c->o->is_cancelled))
        return why(reterr, ERR_CLOSED, "the copy was cancelled");
    e = object_copy(c->o->store, from, to, bytes, reterr);
    e = e == ERR_OUT_OF_RANGE ? ERR_CORRUPT : e;
    return c->o->is_partial && tier_is_damage(e) ? ERR_OK : e;
}

/* --- packs --- */

static bool add_name(void *arg, struct str name, int64_t bytes)
{
    if (bytes >= 0)
        (void)map_set(arg, name.p, name.n, arg);
    return true;
}

/* Collects the names in the destination's counterpart of `folder`. */
static err_t list_copied(const struct copy *c, const char *folder, struct map *ret, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s%s", c->o->to, folder);

    return object_list(c->o->store, &(struct object_listing){ path, NULL, add_name, ret }, reterr);
}

static bool is_copied(const struct map *names, const struct remote_key *key)
{
    return map_get_str(names, str_of(strrchr(key->text, '/') + 1)) != NULL;
}

static void add_pack(struct copy *c, const struct map *copied, const struct pack_ref *ref)
{
    struct remote_key key = pack_print_key(&c->reader->place.store_id, ref);

    if (!is_copied(copied, &key))
        buf_put(&c->packs, ref, sizeof(*ref));
}

static err_t copy_pack(void *ctx, size_t index, struct why *reterr)
{
    const struct copy *c = ctx;
    struct pack_ref ref;

    memcpy(&ref, c->packs.p + index * sizeof(ref), sizeof(ref));
    return copy_object(c, pack_print_key(&c->reader->place.store_id, &ref).text, pack_get_object_bytes(&ref),
                       reterr);
}

static err_t copy_packs(struct copy *c, struct why *reterr)
{
    const struct point_reader *r = c->reader;
    struct map copied = { 0 };
    err_t e = list_copied(c, pack_print_folder(&r->place.store_id).text, &copied, reterr);

    add_pack(c, &copied, &r->point.metadata);
    for (uint32_t i = 0; i < r->point.packs_n; i++)
        for (uint32_t k = 0; k < r->sources[i].packs_n; k++)
            add_pack(c, &copied, &r->sources[i].packs[k]);
    map_done(&copied);
    if (e)
        return e;
    return point_run_workers(POINT_THREADS, c->packs.n / sizeof(struct pack_ref), copy_pack, c, reterr);
}

/* A partial copy skips missing packs, which is right only if their cluster has not just deleted them. */
static err_t check_exists(const struct point_reader *r, struct why *reterr)
{
    struct remote_key key = point_print_key(&r->place.store_id, &r->name);
    uint8_t byte;

    return object_get(r->place.store, key.text, 0, &byte, 1, reterr);
}

/* --- segment objects --- */

/* Without the marker, the records that were deleted since the point would count as missing. */
static err_t copy_start(const struct copy *c, const struct point_partition *p, const struct point_objects *o,
                        struct why *reterr)
{
    struct remote_segment marker = remote_make_marker(o->start, p->position.leader_epoch);
    OWNED_MEM char *key = mem_printf("%s%s", c->o->to, remote_print_key(&o->place.folder, &marker).text);

    return o->start > p->position.start ? object_put_bytes(c->o->store, key, slice_make("", 0), reterr)
                                        : ERR_OK;
}

static err_t copy_partition(void *ctx, size_t index, struct why *reterr)
{
    const struct copy *c = ctx;
    struct point_partition *p = &c->reader->partitions[index];
    struct map copied = { 0 };
    struct point_objects o;
    err_t e;

    if (p->is_tiered != c->copies_tiered || !point_scope_has(&c->o->scope, p->topic->name))
        return ERR_OK;
    e = p->source          ? ERR_OK
        : c->o->is_partial ? point_guess_position(c->reader, p, reterr)
                           : point_explain_gap(c->reader, p, 0, reterr);
    if (e)
        return e;
    e = point_select_objects(c->reader, p, &o, reterr);
    if (!e && o.damage.text[0] && !c->o->is_partial)
        e = why(reterr, ERR_CORRUPT, "%s", o.damage.text);
    if (!e && o.pieces_n)
        e = list_copied(c, o.place.folder.text, &copied, reterr);
    for (size_t i = 0; !e && i < o.pieces_n; i++) {
        struct remote_key key = remote_print_key(&o.place.folder, &o.pieces[i].object);

        if (o.pieces[i].is_missing || is_copied(&copied, &key))
            continue;
        if (p->is_tiered && !c->o->is_partial) /* point_check reads only the other objects */
            e = remote_verify(&o.place, &o.pieces[i].object, true, reterr);
        if (!e)
            e = copy_object(c, key.text, o.pieces[i].object.object_bytes, reterr);
    }
    if (!e)
        e = copy_start(c, p, &o, reterr);
    map_done(&copied);
    point_objects_done(&o);
    return e;
}

err_t point_copy(struct point_reader *r, int64_t object_bytes, const struct point_copy *o, struct why *reterr)
{
    struct remote_key key = point_print_key(&r->place.store_id, &r->name);
    OWNED_MEM char *to = mem_printf("%s%s", o->to, key.text);
    OWNED_MEM uint8_t *point = mem_resize(NULL, (size_t)object_bytes); /* its cluster may delete it soon */
    struct copy c = { .reader = r, .o = o };
    err_t e = object_get(r->place.store, key.text, 0, point, (size_t)object_bytes, reterr);

    if (!e)
        e = point_load_positions(r, reterr);
    if (!e)
        e = copy_packs(&c, reterr);
    if (!e && o->is_partial)
        e = check_exists(r, reterr);
    if (!e)
        e = point_run_workers(POINT_THREADS, r->partitions_n, copy_partition, &c, reterr);
    c.copies_tiered = true;
    if (!e)
        e = point_run_workers(POINT_THREADS, r->partitions_n, copy_partition, &c, reterr);
    buf_done(&c.packs);
    return e ? e : object_put_bytes(o->store, to, slice_make(point, (size_t)object_bytes), reterr);
}
