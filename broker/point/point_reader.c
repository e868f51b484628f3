#include "broker/point/point_reader.h"

#include "broker/config/tiering_config.h"
#include "common/cursor.h"

static err_t load_point(struct point_reader *r, int64_t object_bytes, struct why *reterr)
{
    OWNED_BUF memory = { 0 };
    struct slice contents;
    err_t e = point_load(&r->place, &r->name, object_bytes, &memory, &contents, reterr);

    if (!e && !point_parse(contents, &r->arena, &r->point))
        e = why(reterr, ERR_CORRUPT, "the object %s is malformed",
                point_print_key(&r->place.store_id, &r->name).text);
    return e;
}

static void add_partitions(struct point_reader *r, const struct topic_state *t)
{
    bool is_tiered = tiering_is_topic_tiered(r->image, str_of(t->name));

    if (t->partitions_n)
        (void)map_set(&r->first_partitions, &t->id, sizeof(t->id), &r->partitions[r->partitions_n]);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct point_partition *p = &r->partitions[r->partitions_n++];

        *p = (struct point_partition){ .topic = t, .index = i, .is_tiered = is_tiered };
        p->source = point_is_restoring(p) ? &r->no_packs : NULL;
    }
}

static err_t apply_metadata(struct point_reader *r, struct slice records, struct why *reterr)
{
    struct cursor c = cursor_over(records);
    const struct topic_state *t;
    size_t partitions_n = 0;

    r->image = image_new();
    for (int64_t offset = 0; cursor_left(&c); offset++) {
        size_t n = cursor_be32(&c);
        const uint8_t *p = cursor_take(&c, n);
        err_t e = cursor_bad(&c) ? why(reterr, ERR_CORRUPT, "the metadata of the restore point is malformed")
                                 : image_apply(r->image, offset, slice_make(p, n), NULL, NULL, reterr);

        if (e)
            return e;
    }
    for (size_t i = 0; (t = image_topic_next(r->image, &i));)
        partitions_n += (size_t)t->partitions_n;
    r->partitions = arena_array(&r->arena, partitions_n + 1, sizeof(*r->partitions));
    for (size_t i = 0; (t = image_topic_next(r->image, &i));)
        add_partitions(r, t);
    return ERR_OK;
}

err_t point_open(const struct point_place *at, const struct point_name *name, int64_t object_bytes,
                 struct point_reader **ret, struct why *reterr)
{
    struct point_reader *r = mem_new(struct point_reader);
    OWNED_BUF memory = { 0 };
    struct slice records;
    err_t e;

    r->place = *at;
    r->name = *name;
    e = load_point(r, object_bytes, reterr);
    if (!e)
        e = point_find_keep(at, name, &r->is_kept, reterr);
    if (!e)
        e = point_load_pack(at, &r->point.metadata, &memory, &records, reterr);
    if (!e)
        e = apply_metadata(r, records, reterr);
    *ret = e ? point_close(r) : r;
    return e;
}

err_t point_open_entry(const struct point_place *at, const struct point_entry *x, struct point_reader **ret,
                       struct why *reterr)
{
    err_t e = point_open(at, &x->name, x->bytes, ret, reterr);

    if (!e)
        e = point_load_positions(*ret, reterr);
    if (e)
        *ret = point_close(*ret);
    return e;
}

err_t point_open_metadata(const struct point_place *at, struct slice records, struct point_reader **ret,
                          struct why *reterr)
{
    struct point_reader *r = mem_new(struct point_reader);
    err_t e;

    r->place = *at;
    e = apply_metadata(r, records, reterr);
    *ret = e ? point_close(r) : r;
    return e;
}

struct point_reader *point_close(struct point_reader *r)
{
    if (!r)
        return NULL;
    map_done(&r->first_partitions);
    image_free(r->image);
    arena_done(&r->arena);
    mem_free(r);
    return NULL;
}

struct point_partition *point_find_partition(const struct point_reader *r, const struct uuid *topic_id,
                                             int32_t index)
{
    struct point_partition *first = map_get(&r->first_partitions, topic_id, sizeof(*topic_id));

    return first && index >= 0 && index < first->topic->partitions_n ? first + index : NULL;
}

struct remote_place point_find_place(const struct point_reader *r, const struct point_partition *p)
{
    int64_t generation = tiering_find_generation(r->image, str_of(p->topic->name));

    return (struct remote_place){
        r->place.store, r->place.data_key,
        remote_partition_folder(&r->place.store_id, &p->topic->id, generation, p->index)
    };
}

/* --- packs --- */

struct loaded_pack {
    struct buf memory;
    struct arena arena;
    struct pack pack;
};

static void release_pack(struct loaded_pack *p)
{
    buf_done(&p->memory);
    arena_done(&p->arena);
}

/* A pack that is missing or damaged is recorded in the source, and loaded as an empty one. */
static err_t load_pack(const struct point_reader *r, struct point_source *source, const struct pack_ref *ref,
                       struct loaded_pack *ret, struct why *reterr)
{
    struct slice contents;
    struct why reason;
    err_t e = point_load_pack(&r->place, ref, &ret->memory, &contents, &reason);

    arena_clear(&ret->arena);
    if (!e && !pack_parse(contents, &ret->arena, &ret->pack))
        e = why(&reason, ERR_CORRUPT, "the object %s is malformed",
                pack_print_key(&r->place.store_id, ref).text);
    if (!e)
        return ERR_OK;
    ret->pack = (struct pack){ 0 };
    if (!tier_is_damage(e))
        return why(reterr, e, "%s", reason.text);
    if (!source->damage.text[0])
        source->damage = reason;
    return ERR_OK;
}

static void adopt_pack(struct point_reader *r, struct point_source *source, const struct pack_ref *ref,
                       const struct pack *last)
{
    source->packs = arena_array(&r->arena, (size_t)last->earlier_n + 1, sizeof(*source->packs));
    for (source->packs_n = 0; source->packs_n < last->earlier_n; source->packs_n++)
        source->packs[source->packs_n] = last->earlier[source->packs_n];
    source->packs[source->packs_n++] = *ref;
    for (uint32_t i = 0; i < last->positions_n; i++) {
        const struct pack_position *x = &last->positions[i];
        struct point_partition *p = point_find_partition(r, &x->topic_id, x->partition);

        if (!p || x->leader_epoch != p->topic->partitions[p->index].leader_epoch)
            continue;
        p->position = *x;
        p->source = source;
    }
}

err_t point_load_positions(struct point_reader *r, struct why *reterr)
{
    struct loaded_pack last = { 0 };
    err_t e = ERR_OK;

    r->sources = arena_array(&r->arena, (size_t)r->point.packs_n + 1, sizeof(*r->sources));
    for (uint32_t i = 0; !e && i < r->point.packs_n; i++) {
        e = load_pack(r, &r->sources[i], &r->point.packs[i], &last, reterr);
        if (!e)
            adopt_pack(r, &r->sources[i], &r->point.packs[i], &last.pack);
    }
    release_pack(&last);
    return e;
}

err_t point_explain_gap(const struct point_reader *r, const struct point_partition *p, int64_t offset,
                        struct why *reterr)
{
    const struct point_source *source = p->source;

    for (uint32_t i = 0; !source && i < r->point.packs_n; i++)
        if (r->sources[i].packs_n == 1 && r->sources[i].damage.text[0])
            source = &r->sources[i];
    if (source && source->damage.text[0])
        return why(reterr, ERR_CORRUPT, "partition %s-%d is incomplete: %s", p->topic->name, p->index,
                   source->damage.text);
    if (!source)
        return why(reterr, ERR_CORRUPT, "the restore point lacks partition %s-%d", p->topic->name, p->index);
    return why(reterr, ERR_CORRUPT, "no pack holds offset %lld of partition %s-%d", (long long)offset,
               p->topic->name, p->index);
}

static err_t visit_pack(struct point_reader *r, const struct point_source *source, struct loaded_pack *loaded,
                        point_extent_fn visit, void *ctx, struct why *reterr)
{
    size_t at = loaded->pack.extents_n ? (size_t)(loaded->pack.batches.p - loaded->memory.p) : 0;
    err_t e = ERR_OK;

    for (uint32_t i = 0; !e && i < loaded->pack.extents_n; i++) {
        const struct pack_extent *x = &loaded->pack.extents[i];
        struct point_partition *p = point_find_partition(r, &x->topic_id, x->partition);

        if (p && p->source == source)
            e = visit(ctx, p, x, loaded->memory.p + at, reterr);
        at += x->bytes;
    }
    return e;
}

err_t point_visit_extents(struct point_reader *r, struct point_source *source, point_extent_fn visit,
                          void *ctx, struct why *reterr)
{
    struct loaded_pack loaded = { 0 };
    err_t e = ERR_OK;

    for (uint32_t i = 0; !e && i < source->packs_n; i++) {
        e = load_pack(r, source, &source->packs[i], &loaded, reterr);
        if (!e)
            e = visit_pack(r, source, &loaded, visit, ctx, reterr);
    }
    release_pack(&loaded);
    return e;
}
