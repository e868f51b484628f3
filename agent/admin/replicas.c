/* Another number of replicas for a topic, by a reassignment: it serves while new ones are copied. */
#include "agent/admin/parts.h"
#include "agent/admin/spread.h"
#include "agent/admin/throttle.h"

#include "api/kafka/ids.h"
#include "api/kafka/msg/alter_partition_reassignments.h"
#include "api/kafka/msg/list_partition_reassignments.h"
#include "api/kafka/msg/metadata.h"
#include "common/json.h"

typedef struct kf_metadata_response_metadata_response_partition told;
typedef struct kf_alter_partition_reassignments_request_reassignable_partition move;

enum { CONTROLLER_MS = 4000 };

static int32_t wanted_of(const struct work *w)
{
    return (int32_t)json_integer_value(json_object_get(w->with, "replicas"));
}

/* A partition that moves is told with what comes and what goes: its number means nothing. */
static bool is_at_rest(struct work *w, const told *all, int32_t n)
{
    struct kf_list_partition_reassignments_request_list_partition_reassignments_topics t = { 0 };
    const struct kf_list_partition_reassignments_response *m;
    struct kf_list_partition_reassignments_request q;

    kf_init(&kf_list_partition_reassignments_request_schema, &q);
    t.name = str_of(json_get_text_or_empty(w->with, "topicName"));
    t.partition_indexes = arena_array(&w->arena, (size_t)n + 1, sizeof(int32_t));
    for (int32_t i = 0; i < n; i++)
        t.partition_indexes[t.partition_indexes_n++] = all[i].partition_index;
    q.timeout_ms = CONTROLLER_MS;
    q.topics = &t;
    q.topics_n = 1;
    if (!work_call(w, WORK_OWN, KF_API_LIST_PARTITION_REASSIGNMENTS, &q, (const void **)&m) ||
        !work_fine(w, m->error_code, m->error_message))
        return false;
    return !m->topics_n ||
           work_fail(w, "REASSIGNMENT_IN_PROGRESS",
                     "A partition reassignment is in progress for this topic. Retry when it has finished.");
}

static struct spread_broker *brokers_of(struct work *w, const struct kf_metadata_response *m)
{
    struct spread_broker *ret = arena_array(&w->arena, (size_t)m->brokers_n + 1, sizeof(*ret));

    for (int32_t b = 0; b < m->brokers_n; b++) {
        ret[b] = (struct spread_broker){ m->brokers[b].node_id, m->brokers[b].rack, 0 };
        for (int32_t i = 0; i < m->topics[0].partitions_n; i++)
            ret[b].held += ids_has(m->topics[0].partitions[i].replica_nodes,
                                   m->topics[0].partitions[i].replica_nodes_n, ret[b].id);
    }
    return ret;
}

static move plan(struct work *w, const told *p, struct spread_broker *brokers, int32_t brokers_n)
{
    int32_t wanted = wanted_of(w), n = p->replica_nodes_n;
    struct spread_replica *replicas =
        arena_array(&w->arena, (size_t)(n > wanted ? n : wanted), sizeof(*replicas));
    move ret;

    kf_init(&kf_alter_partition_reassignments_request_reassignable_partition_schema, &ret);
    for (int32_t i = 0; i < n; i++)
        replicas[i] =
            (struct spread_replica){ p->replica_nodes[i],
                                     ids_has(p->isr_nodes, p->isr_nodes_n, p->replica_nodes[i]) };
    spread_replicas(brokers, brokers_n, replicas, n, wanted);
    ret.partition_index = p->partition_index;
    ret.replicas = arena_array(&w->arena, (size_t)wanted, sizeof(int32_t));
    for (ret.replicas_n = 0; ret.replicas_n < wanted; ret.replicas_n++)
        ret.replicas[ret.replicas_n] = replicas[ret.replicas_n].broker;
    return ret;
}

/* Those of the partitions that have another number. */
static void plan_all(struct work *w, const struct kf_metadata_response *m,
                     struct kf_alter_partition_reassignments_request_reassignable_topic *ret)
{
    struct spread_broker *brokers = brokers_of(w, m);

    ret->name = str_of(json_get_text_or_empty(w->with, "topicName"));
    ret->partitions = arena_array(&w->arena, (size_t)m->topics[0].partitions_n + 1, sizeof(move));
    for (int32_t i = 0; i < m->topics[0].partitions_n; i++) {
        const told *p = &m->topics[0].partitions[i];

        if (p->replica_nodes_n && p->replica_nodes_n != wanted_of(w))
            ret->partitions[ret->partitions_n++] = plan(w, p, brokers, m->brokers_n);
    }
}

static bool reassign(struct work *w,
                     struct kf_alter_partition_reassignments_request_reassignable_topic *t)
{
    const struct kf_alter_partition_reassignments_response *m;
    struct kf_alter_partition_reassignments_request q;

    kf_init(&kf_alter_partition_reassignments_request_schema, &q);
    q.timeout_ms = CONTROLLER_MS;
    q.topics = t;
    q.topics_n = 1;
    if (!work_call(w, WORK_OWN, KF_API_ALTER_PARTITION_REASSIGNMENTS, &q, (const void **)&m) ||
        !work_fine(w, m->error_code, m->error_message))
        return false;
    for (int32_t i = 0; i < m->responses_n; i++)
        for (int32_t p = 0; p < m->responses[i].partitions_n; p++)
            if (!work_fine(w, m->responses[i].partitions[p].error_code,
                           m->responses[i].partitions[p].error_message))
                return false;
    return true;
}

/* `t` has the changed partitions of `m`, in the same order. */
static void list_copies(const struct kf_metadata_response *m,
                        const struct kf_alter_partition_reassignments_request_reassignable_topic *t,
                        struct throttled_replicas *ret)
{
    const told *p = m->topics[0].partitions;

    for (int32_t i = 0; i < t->partitions_n; i++) {
        const move *to = &t->partitions[i];

        while (p->partition_index != to->partition_index)
            p++;
        for (int32_t r = 0; to->replicas_n > p->replica_nodes_n && r < to->replicas_n; r++) {
            bool exists = ids_has(p->replica_nodes, p->replica_nodes_n, to->replicas[r]);

            throttled_replicas_add(exists ? &ret->leaders : &ret->followers, p->partition_index,
                                   to->replicas[r]);
        }
    }
}

/* Only a klammd that sends `rate` removes the throttle afterwards. */
static bool throttle_copies(struct work *w, const struct kf_metadata_response *m,
                            const struct kf_alter_partition_reassignments_request_reassignable_topic *t)
{
    struct throttled_replicas copies = { 0 };
    bool ok;

    list_copies(m, t, &copies);
    ok = !json_object_get(w->with, "rate") ||
         throttle_topic(w, json_get_text_or_empty(w->with, "topicName"), &copies);
    throttled_replicas_done(&copies);
    return ok;
}

/* Whether a broker's image has the new number. */
static bool is_seen(struct work *w, int32_t node, const void *ctx)
{
    const struct kf_metadata_response *m;

    (void)ctx;
    if (!parts_ask_topic(w, node, json_get_text_or_empty(w->with, "topicName"), &m))
        return false;
    for (int32_t i = 0; i < m->topics[0].partitions_n; i++)
        if (m->topics[0].partitions[i].replica_nodes_n != wanted_of(w))
            return false;
    return true;
}

void work_set_replicas(struct work *w)
{
    struct kf_alter_partition_reassignments_request_reassignable_topic t = { 0 };
    const struct kf_metadata_response *m;

    if (!parts_ask_topic(w, WORK_OWN, json_get_text_or_empty(w->with, "topicName"), &m) ||
        !is_at_rest(w, m->topics[0].partitions, m->topics[0].partitions_n))
        return;
    if (wanted_of(w) > m->brokers_n) {
        work_fail(w, "INVALID_REPLICATION_FACTOR",
                  "The replication factor %d exceeds the number of available brokers (%d).", wanted_of(w),
                  m->brokers_n);
        return;
    }
    plan_all(w, m, &t);
    if (t.partitions_n && !json_is_true(json_object_get(w->with, "dry"))) {
        if (!throttle_copies(w, m, &t) || !reassign(w, &t))
            return;
        work_wait_for_all(w, is_seen, NULL);
    }
    w->found = json_pack("{s:i}", "count", t.partitions_n);
}
