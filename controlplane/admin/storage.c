/* How full the volumes of a cluster are, and what becomes of that: klamm's own, AWS shows it in
 * CloudWatch. */
#include "common/clock.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/fleet/capacity/throughput.h"
#include "controlplane/fleet/liveness.h"
#include "controlplane/health/checks.h"

static void add_throughput(struct store *s, const struct process *p, json_t *item)
{
    static const char *const names[] = { [THROUGHPUT_UNKNOWN] = "UNKNOWN", [THROUGHPUT_ENFORCED] = "ENFORCED",
                                         [THROUGHPUT_PARTIAL] = "PARTIAL",
                                         [THROUGHPUT_NOT_ENFORCED] = "NOT_ENFORCED" };
    bool is_current = liveness_is_current(store_node(s, str_of(p->host)), clock_mono_ms());
    const char *reason;
    enum throughput_state state = capacity_throughput_state(p, is_current, &reason);

    if (state != THROUGHPUT_OFF)
        json_object_set_new(item, "throughputLimit",
                            json_pack("{s:s, s:s*}", "state", names[state], "reason", reason));
}

static json_t *broker_item(struct store *s, const struct process *p)
{
    double days = forecast_days(&p->forecast, clock_mono_ms(), p->used_bytes, p->total_bytes);
    json_t *item = json_pack("{s:i, s:s}", "brokerId", p->node_id, "node", p->host);

    add_throughput(s, p, item);
    if (!p->total_bytes || !liveness_is_current(store_node(s, str_of(p->host)), clock_mono_ms()))
        return item;
    json_object_set_new(item, "usedBytes", json_integer(p->used_bytes));
    json_object_set_new(item, "totalBytes", json_integer(p->total_bytes));
    json_object_set_new(item, "utilization",
                        json_real(100.0 * (double)p->used_bytes / (double)p->total_bytes));
    if (days >= 0 && !cluster_get_spec(p->cluster)->is_express) /* a cache grows until it drops segments */
        json_object_set_new(item, "daysToFull", json_real(days));
    return item;
}

static json_t *scaling_item(const struct cluster *cluster)
{
    const json_t *target = json_object_get(cluster->scaling, "target");
    const json_t *policy = json_object_get(cluster->scaling, "policy");
    json_t *item =
        json_pack("{s:O, s:O, s:O, s:O}", "policyName", json_object_get(policy, "name"),
                  "targetUtilization", json_object_get(policy, "percent"), "minCapacity",
                  json_object_get(target, "min"), "maxCapacity", json_object_get(target, "max"));

    if (cluster->scaling_refusal)
        json_object_set_new(item, "notGrownBecause", json_string(cluster->scaling_refusal));
    return item;
}

/* Only leaders know their objects, so the sum is unknown unless every partition has one that has reported. */
static json_t *measure_remote(struct call *c, const struct cluster *cluster)
{
    struct health h;
    json_t *bytes;
    bool is_known;

    health_of_cluster(c->store, c->config, cluster, &h);
    is_known = h.uploads.is_complete && h.view && !h.view->offline.count;
    for (size_t i = 0; i < h.members_n; i++) {
        const struct upload_figures *f = health_member_uploads(&h, &h.members[i]);

        is_known &= !f || !f->has_unlisted;
    }
    bytes = is_known ? json_integer(h.uploads.remote_bytes) : json_null();
    health_done(&h);
    return bytes;
}

void rest_klamm_storage(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    int64_t throughput = cluster ? cluster_get_spec(cluster)->throughput_mib : 0;
    json_t *brokers;

    if (!cluster)
        return;
    brokers = json_array();
    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER)
            json_array_append_new(brokers, broker_item(c->store, p));
    }
    c->answer = json_pack("{s:s, s:I, s:o}", "clusterArn", cluster->arn, "volumeSizeGB",
                          (json_int_t)cluster_get_spec(cluster)->volume_gib, "brokers", brokers);
    if (cluster_get_spec(cluster)->is_tiered)
        json_object_set_new(c->answer, "remoteBytes", measure_remote(c, cluster));
    if (throughput)
        json_object_set_new(c->answer, "volumeThroughput", json_integer(throughput));
    if (json_object_get(cluster->scaling, "policy"))
        json_object_set_new(c->answer, "autoScaling", scaling_item(cluster));
}
