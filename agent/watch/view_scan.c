#include "agent/watch/view_scan.h"

#include <stdlib.h>
#include <string.h>

#include "api/kafka/errors.h"
#include "api/kafka/ids.h"
#include "api/kafka/resource.h"
#include "common/map.h"

enum { VOTER_CONTACT_MS = 5000, NUMBER_BYTES = 12 };

typedef struct kf_metadata_response_metadata_response_topic topic_in;
typedef struct kf_metadata_response_metadata_response_partition partition_in;
typedef struct kf_describe_configs_response_describe_configs_result config_in;
typedef struct kf_list_partition_reassignments_response_ongoing_partition_reassignment reassignment_in;

struct scan_partition {
    int32_t index, isr_n, missing_n;
    int32_t *missing; /* replicas outside the ISR */
};

struct scan_topic {
    struct scan_partition *partitions;
    int32_t partitions_n;
};

void view_scan_done(struct view_scan *s)
{
    arena_done(&s->arena);
    *s = (struct view_scan){ 0 };
}

void view_scan_brokers(const struct kf_metadata_response *m, struct view_ids *ret)
{
    ret->n = 0;
    for (int32_t i = 0; i < m->brokers_n; i++)
        view_ids_add(ret, m->brokers[i].node_id);
}

static struct scan_topic *add_topic(struct view_scan *s, const topic_in *t)
{
    int32_t at = s->request.resources_n++;
    struct str *key = arena_new(&s->arena, struct str);

    *key = str_of("min.insync.replicas");
    s->request.resources[at] = (struct kf_describe_configs_request_describe_configs_resource){
        .resource_type = RESOURCE_TOPIC,
        .resource_name = arena_str(&s->arena, t->name),
        .configuration_keys = key,
        .configuration_keys_n = 1,
    };
    s->topics[at] =
        (struct scan_topic){ arena_array(&s->arena, t->partitions_n, sizeof(struct scan_partition)), 0 };
    return &s->topics[at];
}

static void add_under_replicated(struct view_scan *s, struct scan_topic *t, const partition_in *p)
{
    struct scan_partition *to = &t->partitions[t->partitions_n++];

    *to = (struct scan_partition){ p->partition_index, p->isr_nodes_n, 0,
                                   arena_array(&s->arena, p->replica_nodes_n, sizeof(int32_t)) };
    for (int32_t i = 0; i < p->replica_nodes_n; i++)
        if (!ids_has(p->isr_nodes, p->isr_nodes_n, p->replica_nodes[i]))
            to->missing[to->missing_n++] = p->replica_nodes[i];
}

static void scan_topic(struct view_scan *s, const topic_in *t, int32_t node_id, struct cluster_view *v)
{
    struct scan_topic *kept = NULL;

    v->partitions += t->partitions_n;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const partition_in *p = &t->partitions[i];

        if (p->replica_nodes_n > v->replication_max)
            v->replication_max = p->replica_nodes_n;
        if (p->leader_id == node_id)
            view_partitions_add(&v->led, t->name, p->partition_index);
        if (p->leader_id < 0) {
            view_partitions_add(&v->offline, t->name, p->partition_index);
            for (int32_t k = 0; k < p->replica_nodes_n; k++)
                view_ids_add(&v->offline.brokers, p->replica_nodes[k]);
        } else if (p->isr_nodes_n < p->replica_nodes_n) {
            v->under_replicated++;
            if (!kept)
                kept = add_topic(s, t);
            add_under_replicated(s, kept, p);
        }
    }
}

void view_scan_partitions(struct view_scan *s, const struct kf_metadata_response *m, int32_t node_id,
                          struct cluster_view *v)
{
    view_scan_done(s);
    kf_init(&kf_describe_configs_request_schema, &s->request);
    s->request.resources = arena_array(&s->arena, m->topics_n + 1, sizeof(*s->request.resources));
    s->topics = arena_array(&s->arena, m->topics_n + 1, sizeof(*s->topics));
    v->partitions = v->under_replicated = v->replication_max = 0;
    v->offline = v->under_min_isr = v->led = (struct view_partitions){ 0 };
    for (int32_t i = 0; i < m->topics_n; i++)
        scan_topic(s, &m->topics[i], node_id, v);
}

static struct str key_of(struct view_scan *s, struct str topic, int32_t index)
{
    return str_of(arena_printf(&s->arena, "%.*s/%d", STR_ARG(topic), index));
}

static void discount_added(struct scan_partition *p, const reassignment_in *r)
{
    for (int32_t i = 0; r && i < r->adding_replicas_n; i++)
        for (int32_t k = 0; k < p->missing_n; k++)
            if (p->missing[k] == r->adding_replicas[i])
                p->missing[k] = p->missing[--p->missing_n];
}

void view_scan_reassignments(struct view_scan *s, const struct kf_list_partition_reassignments_response *m)
{
    struct map moving = { 0 };

    for (int32_t i = 0; i < m->topics_n; i++) {
        for (int32_t k = 0; k < m->topics[i].partitions_n; k++) {
            struct str key = key_of(s, m->topics[i].name, m->topics[i].partitions[k].partition_index);

            (void)map_set(&moving, key.p, key.n, &m->topics[i].partitions[k]);
        }
    }
    for (int32_t i = 0; m->topics_n > 0 && i < s->request.resources_n; i++) {
        for (int32_t k = 0; k < s->topics[i].partitions_n; k++) {
            struct scan_partition *p = &s->topics[i].partitions[k];
            struct str key = key_of(s, s->request.resources[i].resource_name, p->index);

            discount_added(p, map_get_str(&moving, key));
        }
    }
    map_done(&moving);
}

/* Returns 0 if the result has no value. */
static long read_min_isr(const config_in *result)
{
    char text[NUMBER_BYTES] = "";

    if (result->error_code || result->configs_n != 1 || !result->configs[0].value.n ||
        result->configs[0].value.n >= sizeof(text))
        return 0;
    memcpy(text, result->configs[0].value.p, result->configs[0].value.n);
    return strtol(text, NULL, 10);
}

/* The effective minimum is at most the number of replicas, so a partition with none missing reaches it. */
static void add_under_min_isr(const struct scan_topic *t, struct str name, long min_isr,
                              struct view_partitions *to)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct scan_partition *p = &t->partitions[i];

        if (p->isr_n >= min_isr || !p->missing_n)
            continue;
        view_partitions_add(to, name, p->index);
        for (int32_t k = 0; k < p->missing_n; k++)
            view_ids_add(&to->brokers, p->missing[k]);
    }
}

bool view_scan_min_isr(const struct view_scan *s, const struct kf_describe_configs_response *m,
                       struct cluster_view *v)
{
    struct map results = { 0 };
    bool is_complete = true;

    for (int32_t i = 0; i < m->results_n; i++)
        (void)map_set(&results, m->results[i].resource_name.p, m->results[i].resource_name.n, &m->results[i]);
    for (int32_t i = 0; i < s->request.resources_n; i++) {
        struct str name = s->request.resources[i].resource_name;
        const config_in *result = map_get_str(&results, name);
        long min_isr = result ? read_min_isr(result) : 0;

        if (min_isr > 0)
            add_under_min_isr(&s->topics[i], name, min_isr, &v->under_min_isr);
        else if (!result || result->error_code != KF_ERR_UNKNOWN_TOPIC_OR_PARTITION)
            is_complete = false;
    }
    map_done(&results);
    return is_complete;
}

bool view_scan_voters(const struct kf_describe_quorum_response *m, struct view_ids *ret)
{
    const struct kf_describe_quorum_response_partition_data *p;
    int64_t newest_ms = -1;

    ret->n = 0;
    if (m->error_code || m->topics_n != 1 || m->topics[0].partitions_n != 1)
        return false;
    p = &m->topics[0].partitions[0];
    if (p->error_code || p->leader_id < 0)
        return false;
    /* The leader reports its current time for itself, so no other clock is involved. */
    for (int32_t i = 0; i < p->current_voters_n; i++)
        if (p->current_voters[i].replica_id == p->leader_id)
            newest_ms = p->current_voters[i].last_fetch_timestamp;
    for (int32_t i = 0; i < p->current_voters_n; i++)
        if (p->current_voters[i].last_fetch_timestamp >= 0 &&
            p->current_voters[i].last_fetch_timestamp + VOTER_CONTACT_MS >= newest_ms)
            view_ids_add(ret, p->current_voters[i].replica_id);
    return true;
}
