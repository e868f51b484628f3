#include "broker/point/point_history.h"

#include <stdlib.h>

#include "broker/config/tiering_config.h"
#include "common/search.h"

static void collect_packs(const struct point_reader *r, struct arena *a, struct point_keep *k)
{
    size_t n = 1;

    for (uint32_t i = 0; i < r->point.packs_n; i++)
        n += r->sources[i].packs_n;
    k->packs = arena_array(a, n, sizeof(*k->packs));
    k->packs[k->packs_n++] = r->point.metadata;
    for (uint32_t i = 0; i < r->point.packs_n; i++)
        for (uint32_t j = 0; j < r->sources[i].packs_n; j++)
            k->packs[k->packs_n++] = r->sources[i].packs[j];
}

err_t point_keep(struct point_reader *r, bool is_scheduled, int64_t now_ms, struct why *reterr)
{
    struct point_keep k = { .kept_ms = now_ms, .is_scheduled = is_scheduled };
    OWNED_BUF contents = { 0 };
    OWNED_ARENA a = { 0 };
    err_t e;

    if (r->is_kept)
        return ERR_OK;
    collect_packs(r, &a, &k);
    k.ranges = arena_array(&a, r->partitions_n + 1, sizeof(*k.ranges));
    for (const struct point_partition *p = r->partitions; p < r->partitions + r->partitions_n; p++)
        k.ranges[k.ranges_n++] = (struct keep_range){
            .topic_id = p->topic->id,
            .partition = p->index,
            .leader_epoch = p->topic->partitions[p->index].leader_epoch,
            .generation = tiering_find_generation(r->image, str_of(p->topic->name)),
            .start = p->position.start,
            .floor = p->position.floor,
        };
    point_put_keep(&k, &contents);
    e = point_store_keep(&r->place, &r->name, &contents, reterr);
    r->is_kept = !e;
    return e;
}

/* --- loading --- */

static int compare_ranges(const void *left, const void *right)
{
    const struct keep_range *a = left, *b = right;
    int order = memcmp(a->topic_id.b, b->topic_id.b, sizeof(a->topic_id.b));

    return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int compare_packs(const void *left, const void *right)
{
    const struct pack_ref *a = left, *b = right;

    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    return (a->nonce > b->nonce) - (a->nonce < b->nonce);
}

static err_t load_marker(const struct point_place *at, const struct point_entry *x, struct kept_point *k,
                         struct why *reterr)
{
    OWNED_BUF memory = { 0 };
    struct slice contents;
    err_t e = point_load_keep(at, x, &memory, &contents, reterr);

    k->name = x->name;
    k->is_unreadable = e || !point_parse_keep(contents, &k->arena, &k->keep);
    if (k->is_unreadable)
        k->keep = (struct point_keep){ .kept_ms = x->name.time_ms };
    if (k->keep.packs_n)
        qsort(k->keep.packs, k->keep.packs_n, sizeof(*k->keep.packs), compare_packs);
    if (k->keep.ranges_n)
        qsort(k->keep.ranges, k->keep.ranges_n, sizeof(*k->keep.ranges), compare_ranges);
    return tier_is_damage(e) ? ERR_OK : e;
}

static struct kept_point *find_point(const struct point_history *h, const struct point_name *name)
{
    size_t low = SEARCH_LOWER_BOUND(i, h->n, point_is_newer(&h->v[i]->name, name));

    return low < h->n && !point_is_newer(name, &h->v[low]->name) ? h->v[low] : NULL;
}

/* Frees `h`, except for the points that it shares with `other`. */
static void release_history(struct point_history *h, const struct point_history *other)
{
    for (size_t i = 0; i < h->n; i++) {
        if (find_point(other, &h->v[i]->name))
            continue;
        arena_done(&h->v[i]->arena);
        mem_free(h->v[i]);
    }
    mem_free((void *)h->v);
    *h = (struct point_history){ 0 };
}

err_t point_load_history(const struct point_place *at, const struct point_listing *l,
                         const struct point_history *known, struct point_history *ret, struct why *reterr)
{
    err_t e = ERR_OK;

    *ret = (struct point_history){ .digest = l->kept_digest };
    ret->v = (struct kept_point **)mem_resize_array(NULL, l->n + 1, sizeof(struct kept_point *));
    for (size_t i = 0; !e && i < l->n; i++) {
        struct kept_point *k = find_point(known, &l->v[i].name);

        if (!l->v[i].is_kept)
            continue;
        if (!k) {
            k = mem_new(struct kept_point);
            e = load_marker(at, &l->v[i], k, reterr);
        }
        ret->v[ret->n++] = k;
    }
    if (e)
        release_history(ret, known);
    return e;
}

void point_adopt_history(struct point_history *known, struct point_history *loaded)
{
    release_history(known, loaded);
    *known = *loaded;
    *loaded = (struct point_history){ 0 };
}

void point_history_done(struct point_history *h)
{
    release_history(h, &(struct point_history){ 0 });
}

/* --- what the points need --- */

const struct keep_range *point_find_range(const struct kept_point *k, const struct uuid *topic_id,
                                          int32_t partition)
{
    struct keep_range key = { .topic_id = *topic_id, .partition = partition };

    return k->keep.ranges_n ? bsearch(&key, k->keep.ranges, k->keep.ranges_n, sizeof(key), compare_ranges)
                            : NULL;
}

bool point_find_pin(const struct kept_point *k, const struct uuid *topic_id, int64_t generation,
                    int32_t partition, struct tier_pin *ret)
{
    const struct keep_range *x = point_find_range(k, topic_id, partition);

    *ret = x ? (struct tier_pin){ k->name.number, x->start, x->floor, x->leader_epoch }
             : (struct tier_pin){ k->name.number, 0, INT64_MAX, INT32_MAX };
    return x ? x->generation == generation : k->is_unreadable;
}

bool point_history_needs_topic(const struct point_history *h, const struct uuid *topic_id, int64_t generation)
{
    struct tier_pin pin;

    for (size_t i = 0; i < h->n; i++)
        if (point_find_pin(h->v[i], topic_id, generation, 0, &pin))
            return true;
    return false;
}

bool point_history_has_point(const void *history, const struct point_name *name)
{
    return find_point(history, name) != NULL;
}

bool point_history_needs_pack(const void *history, const struct pack_ref *ref)
{
    const struct point_history *h = history;

    for (size_t i = 0; i < h->n && h->v[i]->name.number >= ref->number; i++) {
        const struct point_keep *k = &h->v[i]->keep;

        if (h->v[i]->is_unreadable ||
            (k->packs_n && bsearch(ref, k->packs, k->packs_n, sizeof(*ref), compare_packs)))
            return true;
    }
    return false;
}
