#include "replicator/groups/topology.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/msg/list_offsets.h"
#include "common/json.h"
#include "common/mem.h"

enum { TIMESTAMP_LATEST = -1, TIMESTAMP_EARLIEST = -2, LAST_VERSION_WITHOUT_TIMEOUT = 9 };

const struct kf_metadata_response_metadata_response_topic *
topology_describe(const struct topology *t, enum replicator_side side, struct str topic)
{
    return map_get_str(&t->described[side], topic);
}

static err_t describe_side(struct topology *t, enum replicator_side side, struct why *reterr)
{
    struct why reason = { "" };
    err_t e = kf_cluster_metadata(t->sessions[side], NULL, -1, &t->arena, &t->metadata[side], &reason);

    if (e)
        return why(reterr, e, "cannot describe the %s: %s", side == REPLICATOR_SOURCE ? "source" : "target",
                   reason.text[0] ? reason.text : err_text(e));
    for (int32_t i = 0; i < t->metadata[side]->topics_n; i++) {
        struct kf_metadata_response_metadata_response_topic *topic = &t->metadata[side]->topics[i];

        if (topic->name.n)
            map_set(&t->described[side], topic->name.p, topic->name.n, topic);
    }
    return ERR_OK;
}

static void fill_side(const struct topology *t, struct replicated_topic *topic, enum replicator_side side)
{
    const struct kf_metadata_response_metadata_response_topic *described =
        topology_describe(t, side, topic->names[side]);

    for (int32_t i = 0; i < topic->partitions_n; i++)
        topic->partitions[i].sides[side] = (struct partition_side){ -1, { -1, -1, -1 } };
    if (!described)
        return;
    topic->ids[side] = described->topic_id;
    for (int32_t i = 0; i < described->partitions_n; i++) {
        int32_t index = described->partitions[i].partition_index;

        if (index >= 0 && index < topic->partitions_n)
            topic->partitions[index].sides[side].leader = described->partitions[i].leader_id;
    }
}

static void read_logs(struct replicated_topic *topic, const json_t *limits)
{
    const json_t *source = json_object_get(limits, "source"), *target = json_object_get(limits, "target");

    topic->logs[REPLICATOR_TARGET] = (struct log_settings){
        target != NULL, json_get_bool(target, "isCompacted"), json_get_int_or(target, "retentionMs", -1)
    };
    topic->logs[REPLICATOR_SOURCE] =
        (struct log_settings){ source != NULL, json_get_bool(source ? source : target, "isCompacted"),
                               json_get_int_or(source, "retentionMs", -1) };
}

static void add_topic(struct topology *t, const json_t *copied, const json_t *limits)
{
    struct str name = str_of(json_string_value(json_object_get(copied, "name")));
    struct str target_name = str_of(json_string_value(json_object_get(copied, "targetName")));
    const struct kf_metadata_response_metadata_response_topic *described =
        name.n && target_name.n ? topology_describe(t, REPLICATOR_SOURCE, name) : NULL;
    struct replicated_topic *topic = &t->topics[t->topics_n];

    if (!described || described->partitions_n < 1)
        return;
    t->topics_n++;
    topic->names[REPLICATOR_SOURCE] = described->name;
    topic->names[REPLICATOR_TARGET] = arena_str(&t->arena, target_name);
    KF_ALLOC_ARRAY(&t->arena, topic->partitions, described->partitions_n);
    for (int32_t i = 0; i < topic->partitions_n; i++)
        topic->partitions[i] = (struct replicated_partition){ .topic = topic, .index = i };
    fill_side(t, topic, REPLICATOR_SOURCE);
    fill_side(t, topic, REPLICATOR_TARGET);
    read_logs(topic, json_object_get(limits, target_name.p));
    map_set(&t->by_name[REPLICATOR_SOURCE], name.p, name.n, topic);
    map_set(&t->by_name[REPLICATOR_TARGET], target_name.p, target_name.n, topic);
}

err_t topology_new(struct kf_cluster *const sessions[REPLICATOR_SIDES], const json_t *copied,
                   const json_t *limits, struct topology **ret, struct why *reterr)
{
    struct topology *t = mem_new(struct topology);
    err_t e;

    memcpy((void *)t->sessions, (const void *)sessions, sizeof(t->sessions));
    e = describe_side(t, REPLICATOR_SOURCE, reterr);
    if (!e)
        e = describe_side(t, REPLICATOR_TARGET, reterr);
    if (e) {
        topology_free(t);
        return e;
    }
    t->topics = arena_array(&t->arena, json_array_size(copied) + 1, sizeof(*t->topics));
    for (size_t i = 0; i < json_array_size(copied); i++)
        add_topic(t, json_array_get(copied, i), limits);
    topology_list_offsets(t, REPLICATOR_SOURCE, OFFSET_START);
    topology_list_offsets(t, REPLICATOR_TARGET, OFFSET_START);
    *ret = t;
    return ERR_OK;
}

struct topology *topology_free(struct topology *t)
{
    if (!t)
        return NULL;
    map_done(&t->described[REPLICATOR_SOURCE]);
    map_done(&t->described[REPLICATOR_TARGET]);
    map_done(&t->by_name[REPLICATOR_SOURCE]);
    map_done(&t->by_name[REPLICATOR_TARGET]);
    arena_done(&t->arena);
    mem_free(t);
    return NULL;
}

/* `ret_topics` maps the names in the request to their topics. */
static struct kf_list_offsets_request *build_request(const struct topology *t, enum replicator_side side,
                                                     enum log_offset which, int32_t node, struct arena *a,
                                                     struct map *ret_topics)
{
    struct kf_list_offsets_request *r = MESSAGE_NEW(a, kf_list_offsets_request);

    r->replica_id = -1;
    r->isolation_level = which == OFFSET_STABLE ? 1 : 0;
    r->topics = arena_array(a, t->topics_n + 1, sizeof(*r->topics));
    for (struct replicated_topic *topic = t->topics; topic < t->topics + t->topics_n; topic++) {
        struct kf_list_offsets_request_list_offsets_topic *asked = &r->topics[r->topics_n];

        asked->name = topic->names[side];
        asked->partitions = arena_array(a, (size_t)topic->partitions_n, sizeof(*asked->partitions));
        for (int32_t i = 0; i < topic->partitions_n; i++)
            if (topic->partitions[i].sides[side].leader == node)
                asked->partitions[asked->partitions_n++] =
                    (struct kf_list_offsets_request_list_offsets_partition){
                        i, -1, which == OFFSET_START ? TIMESTAMP_EARLIEST : TIMESTAMP_LATEST
                    };
        if (!asked->partitions_n)
            continue;
        map_set(ret_topics, asked->name.p, asked->name.n, topic);
        r->topics_n++;
    }
    return r;
}

static void list_at_broker(struct topology *t, enum replicator_side side, enum log_offset which, int32_t node)
{
    OWNED_ARENA a = { 0 };
    __attribute__((cleanup(map_done))) struct map topics = { 0 };
    const struct kf_list_offsets_request *request = build_request(t, side, which, node, &a, &topics);
    const struct kf_list_offsets_response *r;

    if (!request->topics_n ||
        kf_cluster_call(t->sessions[side], node, KF_API_LIST_OFFSETS, LAST_VERSION_WITHOUT_TIMEOUT, request,
                        &a, (const void **)&r, NULL))
        return;
    for (int32_t i = 0; i < r->topics_n; i++) {
        struct replicated_topic *topic = map_get_str(&topics, r->topics[i].name);

        for (int32_t k = 0; topic && k < r->topics[i].partitions_n; k++) {
            const struct kf_list_offsets_response_list_offsets_partition_response *p =
                &r->topics[i].partitions[k];

            if (!p->error_code && p->partition_index >= 0 && p->partition_index < topic->partitions_n)
                topic->partitions[p->partition_index].sides[side].offsets[which] = p->offset;
        }
    }
}

void topology_list_offsets(struct topology *t, enum replicator_side side, enum log_offset which)
{
    for (int32_t i = 0; i < t->metadata[side]->brokers_n; i++)
        list_at_broker(t, side, which, t->metadata[side]->brokers[i].node_id);
}

static const struct replicated_partition *find_partition(const struct replicated_topic *topic, int32_t index)
{
    return topic && index >= 0 && index < topic->partitions_n ? &topic->partitions[index] : NULL;
}

const struct replicated_partition *topology_find(const struct topology *t, struct str source_topic,
                                                 int32_t partition)
{
    return find_partition(map_get_str(&t->by_name[REPLICATOR_SOURCE], source_topic), partition);
}

const struct replicated_partition *topology_find_by_target(const struct topology *t, struct str target_topic,
                                                           int32_t partition)
{
    return find_partition(map_get_str(&t->by_name[REPLICATOR_TARGET], target_topic), partition);
}

const struct replicated_partition *topology_next(const struct topology *t,
                                                 const struct replicated_partition *previous)
{
    const struct replicated_topic *topic = previous ? previous->topic + 1 : t->topics;

    if (previous && previous->index + 1 < previous->topic->partitions_n)
        return previous + 1;
    return topic < t->topics + t->topics_n ? topic->partitions : NULL;
}

struct partition_address topology_get_address(const struct topology *t, const struct replicated_partition *p,
                                              enum replicator_side side)
{
    return (struct partition_address){ t->sessions[side], p->topic->names[side], p->index,
                                       p->sides[side].leader };
}
