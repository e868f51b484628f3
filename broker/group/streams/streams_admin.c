/* Streams groups seen from outside: requests of other kinds, describe, who may commit. */
#include "api/kafka/msg/join_group.h"
#include "api/kafka/msg/offset_commit.h"
#include "api/kafka/msg/streams_group_describe.h"

#include <stdlib.h>

#include "broker/group/group_internal.h"
#include "common/invariant.h"

enum { EPOCHS_SINCE = 9 };

typedef struct kf_streams_group_describe_response_described_group described;
typedef struct kf_streams_group_describe_response_member described_member;
typedef struct kf_streams_group_describe_response_subtopology described_subtopology;
typedef struct kf_streams_group_describe_response_topic_info described_topic;
typedef struct kf_streams_group_describe_response_topology described_topology;
typedef const struct kf_offset_commit_request commit_in;

_Static_assert(sizeof(described_topic) ==
                       sizeof(struct kf_streams_group_topology_value_topic_info) &&
                   sizeof(struct kf_streams_group_describe_response_key_value) ==
                       sizeof(struct kf_streams_group_member_metadata_value_key_value) &&
                   sizeof(struct kf_streams_group_describe_response_endpoint) ==
                       sizeof(struct kf_streams_group_member_metadata_value_endpoint),
               "an answer says topics, tags and endpoints as the records do");

/* ---- requests of other kinds ---- */

static int16_t gate_error(enum group_api api)
{
    switch ((int)api) {
    case GROUP_JOIN:
        return KF_ERR_INCONSISTENT_GROUP_PROTOCOL;
    case GROUP_SYNC:
    case GROUP_HEARTBEAT:
    case GROUP_LEAVE:
        return KF_ERR_UNKNOWN_MEMBER_ID;
    case GROUP_CONSUMER_HEARTBEAT:
        return KF_ERR_GROUP_ID_NOT_FOUND;
    default:
        return KF_ERR_NONE;
    }
}

bool streams_gate(struct step *s, struct group_call *call)
{
    struct group *group = group_find(s->groups, call->group_id);
    int16_t error = group && group->streams ? gate_error(call->api) : KF_ERR_NONE;

    if (!error)
        return false;
    if (call->api == GROUP_JOIN && !group->streams->members_n) {
        group_put_gone(s, group); /* then the call is decided again, and makes a classic group */
        s->out->group = group;
        s->out->again = call;
        return true;
    }
    step_error(s, group, call, error);
    if (call->api == GROUP_JOIN)
        ((struct kf_join_group_response *)call->response)->member_id = str_make("", 0);
    return true;
}

/* ---- offsets ---- */

/* A member that has not heard of its newest epoch yet may commit what it had before it (KIP-1251).
 */
static bool is_owned_since(const struct streams_member *m, commit_in *q, const streams_subtopology *reader,
                           int32_t partition)
{
    const struct task *t = NULL;

    if (reader)
        t = tasks_find(&m->now.assigned.of[TASKS_ACTIVE], reader->subtopology_id, partition);
    if (reader && !t)
        t = tasks_find(&m->now.revoking.of[TASKS_ACTIVE], reader->subtopology_id, partition);
    return t && q->generation_id_or_member_epoch >= t->epoch;
}

static bool owns_all(const struct step *s, const struct streams_group *k,
                     const struct streams_member *m, const struct group_call *call, commit_in *q)
{
    struct map readers = { 0 };
    bool owns = true;

    if (k->topology)
        streams_index_readers(k->topology, &readers);
    for (int32_t i = 0; owns && i < q->topics_n; i++) {
        const struct topic_state *t = offset_commit_topic(s, call, &q->topics[i]);
        const streams_subtopology *reader = t ? map_get_str(&readers, str_of(t->name)) : NULL;

        for (int32_t p = 0; owns && t && p < q->topics[i].partitions_n; p++)
            owns = is_owned_since(m, q, reader, q->topics[i].partitions[p].partition_index);
    }
    map_done(&readers);
    return owns;
}

int16_t streams_commit_error(const struct step *s, const struct streams_group *k,
                             const struct group_call *call, commit_in *q, bool transactional)
{
    const struct streams_member *m = streams_member(k, q->member_id);
    int32_t epoch = q->generation_id_or_member_epoch;
    bool nobody = epoch == -1 && !q->member_id.n && !q->group_instance_id.p;

    if ((epoch < 0 && !k->members_n) || (transactional && nobody))
        return KF_ERR_NONE;
    if (!m)
        return KF_ERR_UNKNOWN_MEMBER_ID;
    if (!transactional && call->version < EPOCHS_SINCE)
        return KF_ERR_UNSUPPORTED_VERSION;
    if (epoch == m->now.epoch || (epoch < m->now.epoch && owns_all(s, k, m, call, q)))
        return KF_ERR_NONE;
    return KF_ERR_STALE_MEMBER_EPOCH;
}

int16_t streams_fetch_error(const struct streams_group *k, struct str member_id, int32_t epoch)
{
    const struct streams_member *m = streams_member(k, member_id);

    if (!member_id.p && epoch < 0)
        return KF_ERR_NONE;
    if (!m)
        return KF_ERR_UNKNOWN_MEMBER_ID;
    return m->now.epoch == epoch ? KF_ERR_NONE : KF_ERR_STALE_MEMBER_EPOCH;
}

/* ---- StreamsGroupDescribe ---- */

static void put_sets(struct arena *a, const struct task_sets *s,
                     struct kf_streams_group_describe_response_assignment *out)
{
    out->active_tasks = tasks_write(a, &s->of[TASKS_ACTIVE], &out->active_tasks_n);
    out->standby_tasks = tasks_write(a, &s->of[TASKS_STANDBY], &out->standby_tasks_n);
    out->warmup_tasks = tasks_write(a, &s->of[TASKS_WARMUP], &out->warmup_tasks_n);
}

/* Its texts are the state's until the whole answer is copied. */
static void describe_streams_member(struct arena *a, const struct streams_member *m,
                                    described_member *out)
{
    kf_init(&kf_streams_group_describe_response_member_schema, out);
    out->member_id = m->id;
    out->member_epoch = m->now.epoch;
    out->instance_id = m->info.instance_id;
    out->rack_id = m->info.rack_id;
    out->client_id = m->info.client_id;
    out->client_host = m->info.client_host;
    out->topology_epoch = m->info.topology_epoch;
    out->process_id = m->info.process_id;
    out->user_endpoint = (void *)m->info.user_endpoint;
    out->client_tags = (void *)m->info.client_tags;
    out->client_tags_n = m->info.client_tags_n;
    put_sets(a, &m->now.assigned, &out->assignment);
    put_sets(a, &m->target, &out->target_assignment);
}

static int32_t partitions_told(const struct streams_group *k,
                               const struct kf_streams_group_topology_value_topic_info *t)
{
    const struct streams_configured *c = &k->configured;

    for (int32_t i = 0; k->is_configured && c->status == STREAMS_READY && i < c->topics_n; i++)
        if (str_eq(c->topics[i].info->name, t->name))
            return c->topics[i].partitions;
    return t->partitions;
}

static int by_described_name(const void *a, const void *b)
{
    return str_cmp(((const described_topic *)a)->name, ((const described_topic *)b)->name);
}

static described_topic *put_topics(struct arena *a, const struct streams_group *k,
                                   const struct kf_streams_group_topology_value_topic_info *v,
                                   int32_t n)
{
    described_topic *ret = arena_array(a, (size_t)n, sizeof(*ret));

    for (int32_t i = 0; i < n; i++) {
        ret[i].name = v[i].name;
        ret[i].partitions = partitions_told(k, &v[i]);
        ret[i].replication_factor = v[i].replication_factor;
        ret[i].topic_configs = (void *)v[i].topic_configs;
        ret[i].topic_configs_n = v[i].topic_configs_n;
    }
    if (n > 1)
        qsort(ret, (size_t)n, sizeof(*ret), by_described_name);
    return ret;
}

static struct str *sorted(struct arena *a, const struct str *v, int32_t n, int32_t *ret_n)
{
    struct str *ret = arena_array(a, (size_t)n, sizeof(*ret));

    if (n)
        memcpy(ret, v, (size_t)n * sizeof(*ret));
    *ret_n = strs_normalize(ret, n);
    return ret;
}

static described_topology *put_topology(struct arena *a, const struct streams_group *k)
{
    described_topology *ret = arena_new(a, described_topology);
    const streams_topology *t = k->topology;

    ret->epoch = t->epoch;
    KF_ALLOC_ARRAY(a, ret->subtopologies, t->subtopologies_n);
    for (int32_t i = 0; i < t->subtopologies_n; i++) {
        const streams_subtopology *in = &t->subtopologies[i];
        described_subtopology *out = &ret->subtopologies[i];

        out->subtopology_id = in->subtopology_id;
        out->source_topics =
            sorted(a, in->source_topics, in->source_topics_n, &out->source_topics_n);
        out->repartition_sink_topics =
            sorted(a, in->repartition_sink_topics, in->repartition_sink_topics_n,
                   &out->repartition_sink_topics_n);
        out->state_changelog_topics_n = in->state_changelog_topics_n;
        out->state_changelog_topics =
            put_topics(a, k, in->state_changelog_topics, in->state_changelog_topics_n);
        out->repartition_source_topics_n = in->repartition_source_topics_n;
        out->repartition_source_topics =
            put_topics(a, k, in->repartition_source_topics, in->repartition_source_topics_n);
    }
    return ret;
}

static void put_group(struct arena *a, const struct streams_group *k, described *r)
{
    struct streams_member *m;

    r->group_state = str_of(streams_group_state_name(k));
    r->group_epoch = k->epoch;
    r->assignment_epoch = k->assignment_epoch;
    r->topology = k->topology ? put_topology(a, k) : NULL;
    r->members = arena_array(a, (size_t)k->members_n, sizeof(*r->members));
    for (size_t at = 0; (m = streams_member_next(k, &at));)
        describe_streams_member(a, m, &r->members[r->members_n++]);
    INVARIANT(r->members_n == k->members_n);
}

static described *keep_described(struct arena *a, described *r)
{
    struct kf_streams_group_describe_response m = { .groups = r, .groups_n = 1 }, *kept;

    kept = streams_message_keep(a, &kf_streams_group_describe_response_schema, &m);
    return kept->groups;
}

void streams_describe_call(struct step *s, struct group_call *call)
{
    const struct group *group = group_find(s->groups, call->group_id);
    described *r = group_call_response(call);

    r->group_id = call->group_id;
    if (group && group->streams) {
        put_group(call->arena, group->streams, r);
        if (call->operations)
            r->authorized_operations = GROUP_OPERATIONS;
        call->response = keep_described(call->arena, r);
    } else {
        r->error_code = KF_ERR_GROUP_ID_NOT_FOUND;
        r->error_message = str_of(arena_printf(
            call->arena, group ? "Group %.*s is not a streams group." : "Group %.*s not found.",
            STR_ARG(call->group_id)));
    }
    step_answer(s, NULL, call);
}
