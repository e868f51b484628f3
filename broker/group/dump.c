#include "broker/group/group_internal.h"

#include <stdlib.h>

#include "common/hex.h"
#include "common/invariant.h"
#include "common/map_values.h"

static void check_books(const struct groups *g, const struct group *group)
{
    INVARIANT(group_find(g, group->id) == group);
    INVARIANT(!group->classic != !group->consumer);
    INVARIANT(!group->share || !group->streams);
    INVARIANT(group->classic || (!group->share && !group->streams));
    offsets_check(&group->offsets);
    txn_offsets_check(g, group);
    if (group->classic)
        classic_check(group);
    if (group->consumer)
        consumer_check_books(group->consumer);
    if (group->share)
        share_group_check_books(group->share);
    if (group->streams)
        streams_group_check_books(group->streams);
}

/* What a check of the group looks at, about. */
static size_t things_of(const struct group *group)
{
    size_t n = 1 + group->offsets.n;

    if (group->classic)
        n += group->classic->by_id.n;
    if (group->consumer)
        n += group->consumer->members.n + group->consumer->topics.n + group->consumer->owners.n;
    if (group->share)
        n += group->share->members.n + (size_t)assignment_size(&group->share->initialized);
    if (group->streams) {
        const struct streams_member *m;

        for (size_t at = 0; (m = streams_member_next(group->streams, &at));)
            n += 1 + (size_t)task_sets_size(&m->now.assigned) + (size_t)task_sets_size(&m->target);
    }
    return n;
}

void groups_check_next(struct groups *g)
{
    size_t things = 0;
    void *value;

    if (map_next(&g->by_id, &g->check_at, NULL, &value)) {
        check_books(g, value);
        things = things_of(value);
    } else {
        g->check_at = 0;
    }
    sampled_checked(&g->check, things);
}

void groups_check(const struct groups *g)
{
    const struct group *group;

    group_timers_check(&g->timers);
    for (size_t at = 0; (group = map_next_value(&g->by_id, &at));) {
        check_books(g, group);
        if (group->consumer)
            consumer_check(group);
        if (group->share)
            share_group_check(group);
        if (group->streams)
            streams_group_check(group);
    }
}

static int compare_members(const void *a, const void *b)
{
    return str_cmp((*(struct classic_member *const *)a)->id,
                   (*(struct classic_member *const *)b)->id);
}

static void dump_bytes(struct buf *ret, const char *name, struct slice s)
{
    buf_printf(ret, " %s=", name);
    hex_put(ret, s.p, s.n);
}

static void dump_topic(struct buf *ret, const struct group *group, const struct topic_offsets *t)
{
    for (int32_t i = 0; i < t->n; i++) {
        const struct offset_entry *e = &t->entries[i];

        buf_printf(ret,
                   "group %.*s topic %.*s-%d offset=%lld epoch=%d at=%lld expires=%lld id=%s "
                   "metadata=%.*s\n",
                   STR_ARG(group->id), STR_ARG(t->topic), e->partition, (long long)e->offset,
                   e->leader_epoch, (long long)e->commit_ms, (long long)e->expire_ms,
                   uuid_print(&e->topic_id).text, STR_ARG(e->metadata));
    }
}

static void dump_offsets(struct buf *ret, const struct group *group)
{
    OWNED_MEM void **sorted = map_sort_values(&group->offsets.topics);

    for (size_t i = 0; i < group->offsets.topics.n; i++)
        dump_topic(ret, group, sorted[i]);
}

static void dump_classic_member(struct buf *ret, const struct group *group,
                                const struct classic_member *m)
{
    buf_printf(ret,
               "group %.*s member %.*s instance=%.*s client=%.*s host=%.*s session=%d rebalance=%d",
               STR_ARG(group->id), STR_ARG(m->id), STR_ARG(m->instance_id), STR_ARG(m->client_id),
               STR_ARG(m->client_host), m->session_timeout_ms, m->rebalance_timeout_ms);
    dump_bytes(ret, "subscription", classic_metadata(group->classic, m));
    dump_bytes(ret, "assignment", m->assignment);
    buf_printf(ret, "\n");
}

/* While members agree on a generation, what the log says is older than what lives. */
static void dump_classic(struct buf *ret, const struct group *group)
{
    const struct classic *c = group->classic;
    struct classic_member **sorted = mem_zero(((size_t)c->members_n + 1) * sizeof(*sorted));
    size_t n = 0;

    buf_printf(ret, "group %.*s classic %s type=%.*s", STR_ARG(group->id),
               classic_state_name(c->state), STR_ARG(c->protocol_type));
    if (c->state == CLASSIC_STABLE || c->state == CLASSIC_EMPTY)
        buf_printf(ret, " generation=%d protocol=%.*s leader=%.*s", c->generation,
                   STR_ARG(c->protocol), STR_ARG(c->leader ? c->leader->id : str_make(NULL, 0)));
    buf_printf(ret, "\n");
    if (c->state == CLASSIC_STABLE)
        list_each (node, &c->members)
            sorted[n++] = list_item(node, struct classic_member, node);
    qsort(sorted, n, sizeof(struct classic_member *), compare_members);
    for (size_t i = 0; i < n; i++)
        dump_classic_member(ret, group, sorted[i]);
    mem_free(sorted);
}

void groups_dump(const struct groups *g, struct buf *ret)
{
    OWNED_MEM void **sorted = map_sort_values(&g->by_id);

    for (size_t i = 0; i < g->by_id.n; i++) {
        const struct group *group = sorted[i];

        if (group->share)
            share_group_dump(group, ret);
        else if (group->streams)
            streams_group_dump(group, ret);
        else if (group->classic)
            dump_classic(ret, group);
        else
            consumer_dump(group, ret);
        dump_offsets(ret, group);
        txn_offsets_dump(group, ret);
    }
}
