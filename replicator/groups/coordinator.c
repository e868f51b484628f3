#include "replicator/groups/coordinator.h"

#include <stdlib.h>

#include "api/kafka/api_keys.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/describe_groups.h"
#include "api/kafka/msg/list_groups.h"
#include "api/kafka/msg/offset_commit.h"
#include "api/kafka/msg/offset_fetch.h"
#include "replicator/groups/partition_io.h"

enum { LAST_VERSION_WITH_NAMES = 9, FIRST_VERSION_WITH_GROUPS = 8 };

static int compare_groups(const void *left, const void *right)
{
    const struct listed_group *a = left, *b = right;

    return str_cmp(a->name, b->name);
}

static int compare_offsets(const void *left, const void *right)
{
    const struct committed_offset *a = left, *b = right;
    int order = str_cmp(a->topic, b->topic);

    return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static struct listed_group convert_group(const struct kf_list_groups_response_listed_group *g, int32_t node)
{
    struct listed_group listed = { g->group_id, node, GROUP_OTHER, false };

    listed.has_members =
        g->group_state.n && !str_is(g->group_state, "Empty") && !str_is(g->group_state, "Dead");
    if (str_is(g->protocol_type, "consumer") || str_is(g->protocol_type, "streams"))
        listed.kind = GROUP_CONSUMER;
    else if (str_is(g->protocol_type, "share"))
        listed.kind = GROUP_SHARE;
    else if (!g->protocol_type.n)
        listed.kind = GROUP_SIMPLE;
    return listed;
}

/* Before Apache Kafka 2.6, only DescribeGroups has the states. An omitted group may have members. */
static err_t add_states(struct kf_cluster *s, int32_t node, const struct kf_list_groups_response *listed,
                        struct arena *a, struct why *reterr)
{
    struct kf_describe_groups_request request = { 0 };
    const struct kf_describe_groups_response *r;
    struct map states = { 0 };
    err_t e;

    KF_ALLOC_ARRAY(a, request.groups, listed->groups_n);
    for (int32_t i = 0; i < listed->groups_n; i++)
        request.groups[i] = listed->groups[i].group_id;
    e = kf_cluster_call(s, node, KF_API_DESCRIBE_GROUPS, -1, &request, a, (const void **)&r, reterr);
    for (int32_t i = 0; !e && i < r->groups_n; i++)
        if (!r->groups[i].error_code)
            map_set(&states, r->groups[i].group_id.p, r->groups[i].group_id.n, &r->groups[i].group_state);
    for (int32_t i = 0; i < listed->groups_n; i++) {
        const struct str *state = map_get_str(&states, listed->groups[i].group_id);

        listed->groups[i].group_state = state ? *state : str_of("Unknown");
    }
    map_done(&states);
    return e;
}

static void list_at_broker(struct kf_cluster *s, int32_t node, struct arena *a, struct buf *out,
                           struct group_list *l)
{
    const struct kf_list_groups_response *r;
    struct why reason = { "" };
    err_t e = kf_cluster_call(s, node, KF_API_LIST_GROUPS, -1, MESSAGE_NEW(a, kf_list_groups_request), a,
                              (const void **)&r, &reason);

    if (!e && r->groups_n > 0 && !r->groups[0].group_state.n)
        e = add_states(s, node, r, a, &reason);
    for (int32_t i = 0; !e && i < r->groups_n; i++) {
        struct listed_group listed = convert_group(&r->groups[i], node);

        buf_put(out, &listed, sizeof(listed));
    }
    if (!e && r->error_code)
        e = why(&reason, partition_convert_error(r->error_code), "%s", kf_error_name(r->error_code));
    if (e)
        l->error = why(&l->reason, e, "broker %d does not list its groups: %s", node,
                       reason.text[0] ? reason.text : err_text(e));
}

void coordinator_list_groups(struct kf_cluster *s, const struct kf_metadata_response *m, struct arena *a,
                             struct group_list *ret)
{
    OWNED_BUF found = { 0 };
    size_t n;

    *ret = (struct group_list){ 0 };
    for (int32_t i = 0; i < m->brokers_n; i++)
        list_at_broker(s, m->brokers[i].node_id, a, &found, ret);
    n = found.n / sizeof(*ret->items);
    ret->items = arena_array(a, n + 1, sizeof(*ret->items));
    if (n)
        memcpy(ret->items, found.p, found.n);
    qsort(ret->items, n, sizeof(*ret->items), compare_groups);
    /* Two brokers can list a group while its coordinator changes. */
    for (size_t i = 0; i < n; i++)
        if (!ret->n || compare_groups(&ret->items[ret->n - 1], &ret->items[i]))
            ret->items[ret->n++] = ret->items[i];
        else
            ret->items[ret->n - 1].has_members |= ret->items[i].has_members;
}

const struct listed_group *group_list_find(const struct group_list *l, struct str name)
{
    return bsearch(&(struct listed_group){ .name = name }, l->items, l->n, sizeof(*l->items), compare_groups);
}

/* The responses for one group and for several have different types with the same members. */
#define COLLECT_OFFSETS(from, out)                                                                           \
    for (int32_t t = 0; t < (from)->topics_n; t++)                                                           \
        for (int32_t i = 0; i < (from)->topics[t].partitions_n; i++) {                                       \
            const __auto_type p = &(from)->topics[t].partitions[i];                                          \
            struct committed_offset item = { (from)->topics[t].name, p->metadata,                            \
                                             p->partition_index,     p->committed_leader_epoch,              \
                                             p->committed_offset,    p->error_code };                        \
                                                                                                             \
            buf_put((out), &item, sizeof(item));                                                             \
        }

static void set_offsets(struct group_offsets *g, int16_t error_code, const struct buf *items, struct arena *a)
{
    if (error_code == KF_ERR_GROUP_ID_NOT_FOUND)
        error_code = KF_ERR_NONE;
    g->error = partition_convert_error(error_code);
    g->reason = kf_error_name(error_code);
    g->n = items->n / sizeof(*g->items);
    if (!g->n)
        return;
    g->items = memcpy(arena_alloc(a, items->n), items->p, items->n);
    qsort(g->items, g->n, sizeof(*g->items), compare_offsets);
}

static err_t fetch_one_group(struct kf_cluster *s, struct group_offsets *g, bool requires_stable,
                             struct arena *a, struct why *reterr)
{
    struct kf_offset_fetch_request request = { .group_id = g->group,
                                               .topics_n = -1,
                                               .require_stable = requires_stable };
    const struct kf_offset_fetch_response *r;
    OWNED_BUF items = { 0 };
    err_t e = kf_cluster_call(s, g->coordinator, KF_API_OFFSET_FETCH, FIRST_VERSION_WITH_GROUPS - 1, &request,
                              a, (const void **)&r, reterr);

    if (e)
        return e;
    COLLECT_OFFSETS(r, &items)
    set_offsets(g, r->error_code, &items, a);
    return ERR_OK;
}

static err_t fetch_many_groups(struct kf_cluster *s, struct group_offsets **groups, size_t n,
                               bool requires_stable, struct arena *a, struct why *reterr)
{
    struct kf_offset_fetch_request request = { .group_id = STR_LIT(""),
                                               .groups_n = (int32_t)n,
                                               .require_stable = requires_stable };
    const struct kf_offset_fetch_response *r;
    err_t e;

    request.groups = arena_array(a, n, sizeof(*request.groups));
    for (size_t i = 0; i < n; i++)
        request.groups[i] = (struct kf_offset_fetch_request_offset_fetch_request_group){
            .group_id = groups[i]->group, .member_epoch = -1, .topics_n = -1
        };
    e = kf_cluster_call(s, groups[0]->coordinator, KF_API_OFFSET_FETCH, LAST_VERSION_WITH_NAMES, &request, a,
                        (const void **)&r, reterr);
    for (int32_t k = 0; !e && k < r->groups_n; k++) {
        OWNED_BUF items = { 0 };

        COLLECT_OFFSETS(&r->groups[k], &items)
        for (size_t i = 0; i < n; i++)
            if (str_cmp(groups[i]->group, r->groups[k].group_id) == 0)
                set_offsets(groups[i], r->groups[k].error_code, &items, a);
    }
    return e;
}

/* All of the groups have the same coordinator. */
static void fetch_at_broker(struct kf_cluster *s, struct group_offsets **groups, size_t n,
                            bool requires_stable, struct arena *a)
{
    int16_t version = kf_cluster_version(s, groups[0]->coordinator, KF_API_OFFSET_FETCH);
    struct why reason = { "the coordinator did not answer" };
    const char *text;
    err_t e = version < 0 ? ERR_UNREACHABLE : ERR_OK;

    requires_stable &= version >= FIRST_VERSION_WITH_STABLE_OFFSETS;
    if (version >= FIRST_VERSION_WITH_GROUPS)
        e = fetch_many_groups(s, groups, n, requires_stable, a, &reason);
    for (size_t i = 0; !e && version < FIRST_VERSION_WITH_GROUPS && i < n; i++)
        e = fetch_one_group(s, groups[i], requires_stable, a, &reason);
    text = arena_text(a, str_of(reason.text));
    for (size_t i = 0; i < n; i++)
        if (!groups[i]->reason) {
            groups[i]->error = e ? e : ERR_AGAIN;
            groups[i]->reason = text;
        }
}

void coordinator_fetch_offsets(struct kf_cluster *s, struct group_offsets *groups, size_t n,
                               bool requires_stable, struct arena *a)
{
    struct group_offsets **same =
        (struct group_offsets **)arena_array(a, n + 1, sizeof(struct group_offsets *));

    for (size_t i = 0; i < n; i++) {
        size_t same_n = 0;

        if (groups[i].coordinator < 0 || groups[i].reason)
            continue;
        for (size_t k = i; k < n; k++)
            if (groups[k].coordinator == groups[i].coordinator)
                same[same_n++] = &groups[k];
        fetch_at_broker(s, same, same_n, requires_stable, a);
    }
}

const struct committed_offset *group_offsets_find(const struct group_offsets *g, struct str topic,
                                                  int32_t partition)
{
    struct committed_offset key = { .topic = topic, .partition = partition };

    return g->n ? bsearch(&key, g->items, g->n, sizeof(*g->items), compare_offsets) : NULL;
}

static const struct kf_offset_commit_request *build_commit(const struct group_offsets *g, struct arena *a)
{
    struct kf_offset_commit_request *r = MESSAGE_NEW(a, kf_offset_commit_request);
    struct kf_offset_commit_request_offset_commit_request_partition *partitions =
        arena_array(a, g->n, sizeof(*partitions));

    r->group_id = g->group;
    r->member_id = str_of("");
    r->topics = arena_array(a, g->n, sizeof(*r->topics));
    for (size_t i = 0; i < g->n; i++) {
        const struct committed_offset *item = &g->items[i];

        if (!i || str_cmp(item->topic, g->items[i - 1].topic) != 0) {
            r->topics[r->topics_n].name = item->topic;
            r->topics[r->topics_n++].partitions = &partitions[i];
        }
        r->topics[r->topics_n - 1].partitions_n++;
        partitions[i] = (struct kf_offset_commit_request_offset_commit_request_partition){
            item->partition, item->offset, -1, item->metadata
        };
    }
    return r;
}

err_t coordinator_commit_offsets(struct kf_cluster *s, struct group_offsets *g, struct why *reterr)
{
    const struct kf_offset_commit_response *r;
    OWNED_ARENA a = { 0 };
    err_t e;

    qsort(g->items, g->n, sizeof(*g->items), compare_offsets);
    for (size_t i = 0; i < g->n; i++)
        g->items[i].error_code = KF_ERR_REQUEST_TIMED_OUT;
    e = kf_cluster_call(s, g->coordinator, KF_API_OFFSET_COMMIT, LAST_VERSION_WITH_NAMES, build_commit(g, &a),
                        &a, (const void **)&r, reterr);
    for (int32_t t = 0; !e && t < r->topics_n; t++)
        for (int32_t i = 0; i < r->topics[t].partitions_n; i++) {
            const struct committed_offset *item =
                group_offsets_find(g, r->topics[t].name, r->topics[t].partitions[i].partition_index);

            if (item)
                g->items[item - g->items].error_code = r->topics[t].partitions[i].error_code;
        }
    return e;
}
