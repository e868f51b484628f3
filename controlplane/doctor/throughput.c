/* Brokers whose provisioned storage throughput is not enforced, or only partly. */
#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/capacity/throughput.h"
#include "controlplane/fleet/liveness.h"

/* Reports the first affected broker of each kind. */
static void check_cluster(struct doctor *d, const struct cluster *c, json_t *notices)
{
    OWNED_MEM char *subject = mem_printf("cluster %s", c->name);
    bool warned = false, noticed = false;

    list_each(node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        bool is_current = liveness_is_current(store_node(d->store, str_of(p->host)), d->mono_ms);
        const char *reason;
        enum throughput_state state = capacity_throughput_state(p, is_current, &reason);

        if (state == THROUGHPUT_NOT_ENFORCED && !warned)
            finding_add(d->findings, FINDING_WARNING, "throughput", subject,
                        "provisioned throughput is not enforced for broker %d on node %s: %s\n"
                        "Run `klamm storage %s` to see all brokers.",
                        p->node_id, p->host, reason, c->name);
        if (state == THROUGHPUT_PARTIAL && !noticed)
            finding_add(notices, FINDING_WARNING, "throughput", subject,
                        "provisioned throughput is only partly enforced for broker %d on node %s: %s\n"
                        "Run `klamm storage %s` to see all brokers.",
                        p->node_id, p->host, reason, c->name);
        warned |= state == THROUGHPUT_NOT_ENFORCED;
        noticed |= state == THROUGHPUT_PARTIAL;
    }
}

void doctor_throughput(struct doctor *d, json_t *notices)
{
    list_each(node, store_clusters(d->store)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        if (c->state == CLUSTER_ACTIVE)
            check_cluster(d, c, notices);
    }
}
