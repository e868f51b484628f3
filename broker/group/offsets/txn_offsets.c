#include "broker/group/offsets/txn_offsets.h"

#include "broker/group/group_internal.h"
#include "common/invariant.h"

struct txn_offset {
    struct list by_group;    /* group->pending, in the log's order */
    struct list by_producer; /* txn_producer.offsets */
    struct list by_partition;
    struct group *group;
    int64_t producer_id;
    struct str topic;        /* owned */
    struct offset_entry entry; /* its metadata is owned */
};

struct txn_producer {
    struct list offsets;
};

static struct buf make_key(struct str topic, int32_t partition)
{
    struct buf key = { 0 };

    buf_put_be32(&key, (uint32_t)partition);
    buf_put(&key, topic.p, topic.n);
    return key;
}

/* The pending offsets of a partition, one for each producer; NULL if there is none. */
static struct list *find_pending(const struct group *group, struct str topic, int32_t partition)
{
    OWNED_BUF key = group->pending_by_partition.n ? make_key(topic, partition) : (struct buf){ 0 };

    return map_get(&group->pending_by_partition, key.p, key.n);
}

static void index_offset(struct txn_offset *o)
{
    OWNED_BUF key = make_key(o->topic, o->entry.partition);
    struct list *same = map_get(&o->group->pending_by_partition, key.p, key.n);
    size_t *count = map_get_str(&o->group->pending_by_topic, o->topic);

    if (!count) {
        count = mem_new(size_t);
        (void)map_set(&o->group->pending_by_topic, o->topic.p, o->topic.n, count);
    }
    ++*count;
    if (!same) {
        same = mem_new(struct list);
        list_init(same);
        (void)map_set(&o->group->pending_by_partition, key.p, key.n, same);
    }
    list_push(same, &o->by_partition);
}

static void unindex_offset(struct txn_offset *o)
{
    struct map *index = &o->group->pending_by_partition;
    OWNED_BUF key = make_key(o->topic, o->entry.partition);
    size_t *count = map_get_str(&o->group->pending_by_topic, o->topic);

    if (--*count == 0)
        mem_free(map_remove(&o->group->pending_by_topic, o->topic.p, o->topic.n));
    list_remove(&o->by_partition);
    if (list_empty(map_get(index, key.p, key.n)))
        mem_free(map_remove(index, key.p, key.n));
    if (index->n)
        return;
    map_done(index);
    map_done(&o->group->pending_by_topic);
}

static void offset_free(struct txn_offset *o)
{
    unindex_offset(o);
    list_remove(&o->by_group);
    list_remove(&o->by_producer);
    str_drop(&o->topic);
    str_drop(&o->entry.metadata);
    mem_free(o);
}

static struct txn_producer *producer_of(struct groups *g, int64_t id)
{
    struct txn_producer *p = map_get(&g->producers, &id, sizeof(id));

    if (p)
        return p;
    p = mem_new(struct txn_producer);
    list_init(&p->offsets);
    (void)map_set(&g->producers, &id, sizeof(id), p);
    return p;
}

void txn_offset_put(struct groups *g, struct group *group, int64_t producer_id, struct str topic,
                    const struct offset_entry *e)
{
    struct txn_producer *p = producer_of(g, producer_id);
    struct list *same = find_pending(group, topic, e->partition);
    struct txn_offset *o;

    for (struct list *at = same ? same->next : NULL; at != same; at = at->next) {
        o = list_item(at, struct txn_offset, by_partition);
        if (o->producer_id == producer_id) {
            offset_free(o);
            break;
        }
    }
    o = mem_new(struct txn_offset);
    o->group = group;
    o->producer_id = producer_id;
    o->topic = str_keep(topic);
    o->entry = *e;
    o->entry.metadata = str_keep(e->metadata);
    list_push(&group->pending, &o->by_group);
    list_push(&p->offsets, &o->by_producer);
    index_offset(o);
}

/* With records of both kinds the later one counts, whenever the marker comes. */
static void settle_offset(const struct txn_offset *o)
{
    const struct offset_entry *is = offsets_get(&o->group->offsets, o->topic, o->entry.partition);

    if (!is || o->entry.at > is->at)
        offsets_set(&o->group->offsets, o->topic, &o->entry);
}

void txn_offsets_end(struct groups *g, int64_t producer_id, bool commit, int64_t end)
{
    struct txn_producer *p = map_remove(&g->producers, &producer_id, sizeof(producer_id));

    if (!p)
        return;
    list_each(node, &p->offsets) {
        struct txn_offset *o = list_item(node, struct txn_offset, by_producer);
        struct group *group = o->group;

        INVARIANT(o->producer_id == producer_id);
        group_set_written(group, end);
        if (commit)
            settle_offset(o);
        offset_free(o);
        if (g->loaded && group_has_nothing(group))
            group_drop(g, group);
    }
    INVARIANT(list_empty(&p->offsets));
    mem_free(p);
}

void txn_offsets_forget(struct group *group, struct str topic, int32_t partition)
{
    struct list *same;

    while ((same = find_pending(group, topic, partition)))
        offset_free(list_item(same->next, struct txn_offset, by_partition));
}

bool txn_offset_pending(const struct group *group, struct str topic, int32_t partition)
{
    return find_pending(group, topic, partition) != NULL;
}

void txn_offsets_tombstones(struct step *s, const struct group *group, struct str topic)
{
    if (topic.p && !map_get_str(&group->pending_by_topic, topic))
        return;
    list_each_item (o, &group->pending, const struct txn_offset, by_group)
        if ((!topic.p || str_eq(o->topic, topic)) &&
            !offsets_get(&group->offsets, o->topic, o->entry.partition))
            offset_tombstone(s, group, o->topic, o->entry.partition);
}

void txn_offsets_drop(struct group *group)
{
    while (!list_empty(&group->pending))
        offset_free(list_item(group->pending.next, struct txn_offset, by_group));
}

/* All groups are gone, and their offsets with them. */
void txn_offsets_done(struct groups *g)
{
    void *value;

    for (size_t at = 0; map_next(&g->producers, &at, NULL, &value);) {
        INVARIANT(list_empty(&((struct txn_producer *)value)->offsets));
        mem_free(value);
    }
    map_done(&g->producers);
}

void txn_offsets_check(const struct groups *g, const struct group *group)
{
    list_each_item (o, &group->pending, const struct txn_offset, by_group) {
        INVARIANT(o->group == group && !list_empty(&o->by_producer));
        INVARIANT(map_get(&g->producers, &o->producer_id, sizeof(o->producer_id)));
    }
}

void txn_offsets_dump(const struct group *group, struct buf *ret)
{
    list_each_item (o, &group->pending, const struct txn_offset, by_group)
        buf_printf(ret, "group %.*s producer %lld topic %.*s-%d offset=%lld\n", STR_ARG(group->id),
                   (long long)o->producer_id, STR_ARG(o->topic), o->entry.partition,
                   (long long)o->entry.offset);
}
