/* klamm's own calls that verify the replicas of a cluster (docs/reference/klamm-api.md). */
#include "common/clock.h"
#include "common/log.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/fleet/replicas/verification.h"
#include "controlplane/store/node_state.h"

static void add_time(json_t *to, const char *name, const struct cluster *c, const char *key)
{
    int64_t ms = json_integer_value(json_object_get(c->verification, key));

    if (ms)
        json_object_set_new(to, name, json_time(ms));
}

static json_t *describe_verification(const struct cluster *c)
{
    json_t *o = json_pack("{ss}", "clusterArn", c->arn);

    add_time(o, "startTime", c, "startedMs");
    add_time(o, "endTime", c, "endedMs");
    json_object_update_new(o, verification_summarize(c));
    return o;
}

void rest_klamm_verify_cluster(struct call *c)
{
    struct cluster *cluster = call_cluster(c);

    if (!cluster)
        return;
    if (cluster->state == CLUSTER_CREATING || cluster->state == CLUSTER_DELETING ||
        cluster->state == CLUSTER_FAILED || node_state_process_in_maintenance(c->store, cluster)) {
        call_bad(c, "clusterArn", "You can't verify a cluster in %s state.",
                 node_state_cluster_state(c->store, cluster));
        return;
    }
    if (verification_is_running(cluster)) {
        call_conflict(c, "clusterArn",
                    "A verification of the cluster is already running. To see its progress, run `klamm "
                    "cluster verify %s --status`.", cluster->name);
        return;
    }
    store_begin(c->store);
    verification_start(c->store, cluster, clock_mono_ms());
    call_commit(c);
    fleet_wake(c->fleet);
    log_event(LOG_INFO, "verification_started", "cluster=%s", cluster->name);
    c->answer = describe_verification(cluster);
}

void rest_klamm_describe_verification(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);

    if (cluster && !cluster->verification)
        call_not_found(c, "clusterArn", "No verification has been recorded for this cluster.");
    else if (cluster)
        c->answer = describe_verification(cluster);
}
