/* KlammListHealth: the health of clusters (controlplane/health/health.h). No agent is asked. */
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/fleet/act.h"
#include "controlplane/health/checks.h"
#include "controlplane/store/node_state.h"

enum { MINUTES = 60 };

/* --- the last hour --- */

/* Bytes in of all brokers, minute by minute, oldest first; null where nobody has told. */
static json_t *minutes(const struct health *h)
{
    double sums[MINUTES] = { 0 };
    bool known[MINUTES] = { false };
    json_t *ret = json_array();

    list_each (node, &((struct cluster *)(uintptr_t)h->cluster)->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct hour_sample *s;
        double of[MINUTES] = { 0 };
        unsigned n[MINUTES] = { 0 };

        for (unsigned i = 0; p->hour && (s = hour_at(p->hour, i)); i++) {
            int64_t age = (h->wall_ms - s->at_ms) / 60000;

            if (age >= 0 && age < MINUTES) {
                of[age] += (double)s->bytes_in;
                n[age]++;
            }
        }
        for (int i = 0; i < MINUTES; i++)
            if (n[i]) {
                sums[i] += of[i] / n[i];
                known[i] = true;
            }
    }
    for (int i = MINUTES; i--;)
        json_array_append_new(ret, known[i] ? json_integer((json_int_t)sums[i]) : json_null());
    return ret;
}

/* --- the answer --- */

static json_t *volume(const struct process *p)
{
    return p ? json_pack("{s:i, s:f}", "brokerId", p->node_id, "utilization", health_volume_percent(p))
             : json_null();
}

static json_t *list_sentences(const struct health *h)
{
    json_t *sentences = json_array();

    for (size_t i = 0; i < json_array_size(h->causes); i++)
        json_array_append(sentences, json_object_get(json_array_get(h->causes, i), "message"));
    return sentences;
}

static json_t *list_names(const struct view_partitions *set)
{
    json_t *names = json_array();

    for (unsigned i = 0; i < set->names_n; i++)
        json_array_append_new(names, json_string(set->names[i]));
    return names;
}

/* Null stands for an unknown count. */
static void add_availability(json_t *to, const struct health *h)
{
    static const char *const quorums[] = { [QUORUM_UNKNOWN] = "UNKNOWN", [QUORUM_AVAILABLE] = "AVAILABLE",
                                           [QUORUM_LOST] = "LOST" };
    const struct cluster_view *v = h->view;

    json_object_set_new(to, "brokersUnknown", json_integer(h->unknown[PROCESS_BROKER]));
    json_object_set_new(to, "controllersUnknown", json_integer(h->unknown[PROCESS_CONTROLLER]));
    json_object_set_new(to, "quorum", json_string(quorums[h->quorum]));
    json_object_set_new(to, "offlinePartitions", v ? json_integer(v->offline.count) : json_null());
    json_object_set_new(to, "offlinePartitionNames", v ? list_names(&v->offline) : json_array());
    json_object_set_new(to, "underMinIsrPartitions", v ? json_integer(v->under_min_isr.count) : json_null());
    json_object_set_new(to, "underMinIsrPartitionNames", v ? list_names(&v->under_min_isr) : json_array());
    json_object_set(to, "causes", h->causes);
}

static json_t *describe_uploads(const struct health_uploads *u)
{
    static const char *const states[] = { [UPLOADS_UNKNOWN] = "UNKNOWN", [UPLOADS_OK] = "OK",
                                          [UPLOADS_BEHIND] = "BEHIND", [UPLOADS_FAILING] = "FAILING" };
    json_t *o = json_pack("{s:s, s:s*, s:o, s:o}", "uploads", states[u->state], "reason", u->reason,
                          "uploadLagBytes", u->is_complete ? json_integer(u->lag_bytes) : json_null(),
                          "secondsToFull", u->soonest ? json_integer(u->seconds_to_full) : json_null());

    if (u->is_express)
        json_object_set_new(o, "restorePointAgeSeconds",
                            u->restore_age_ms < 0 ? json_null() : json_integer(u->restore_age_ms / 1000));
    return o;
}

static json_t *item(struct call *c, const struct cluster *cluster)
{
    const struct operation *o = act_operation(c->store, cluster);
    struct health h;
    json_t *ret;

    health_of_cluster(c->store, c->config, cluster, &h);
    ret = json_pack("{s:s, s:s, s:s, s:s, s:o, s:i, s:i, s:i, s:i}", "clusterArn", cluster->arn,
                    "clusterName", cluster->name, "state", node_state_cluster_state(c->store, cluster),
                    "severity", health_severity_name(h.severity), "sentences", list_sentences(&h), "brokers",
                    h.all[PROCESS_BROKER],
                    "brokersRunning", h.running[PROCESS_BROKER], "controllers", h.all[PROCESS_CONTROLLER],
                    "controllersRunning", h.running[PROCESS_CONTROLLER]);
    add_availability(ret, &h);
    json_object_set_new(ret, "underReplicatedPartitions", json_integer(h.under_replicated));
    json_object_set_new(ret, "damagedReplicas", json_integer(h.problems[PROBLEM_DAMAGED]));
    json_object_set_new(ret, "offlineReplicas", json_integer(h.problems[PROBLEM_OFFLINE]));
    json_object_set_new(ret, "differingReplicas", json_integer(h.problems[PROBLEM_DIFFERS]));
    json_object_set_new(ret, "lostObjects", json_integer(h.problems[PROBLEM_OBJECTS]));
    json_object_set_new(ret, "bytesInPerSecond", json_integer((json_int_t)h.bytes_in));
    json_object_set_new(ret, "bytesOutPerSecond", json_integer((json_int_t)h.bytes_out));
    json_object_set_new(ret, "messagesInPerSecond", json_integer((json_int_t)h.messages_in));
    json_object_set_new(ret, "bytesInByMinute", minutes(&h));
    json_object_set_new(ret, "fullestVolume", volume(h.fullest));
    if (h.soonest)
        json_object_set_new(ret, "daysToFull", json_real(h.days));
    if (h.uploads.is_tiered)
        json_object_set_new(ret, "tieredStorage", describe_uploads(&h.uploads));
    if (o)
        json_object_set_new(ret, "operation", json_pack("{s:s, s:s, s:s*}", "operationArn", o->arn,
                                                        "operationType", o->type, "step", o->step));
    health_done(&h);
    return ret;
}

void rest_klamm_list_health(struct call *c)
{
    struct str only = call_query(c, "clusterArn", 0);
    json_t *items = json_array();
    unsigned n = 0;
    struct page page;

    c->answer = json_pack("{s:o}", "clusters", items);
    if (only.p && !store_cluster(c->store, only))
        call_not_found(c, "clusterArn", "There is no such cluster: %.*s", STR_ARG(only));
    if (call_refused(c) || !call_page(c, &page))
        return;
    list_each (node, store_clusters(c->store)) {
        const struct cluster *cluster = list_item(node, struct cluster, node);

        if (only.p && !str_is(only, cluster->arn))
            continue;
        if (page_take(&page, arena_printf(c->arena, "%u", n++)))
            json_array_append_new(items, item(c, cluster));
    }
    page_end(c, &page);
}
