/* Brokers and controllers that may not enforce the current access rules. */
#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/security/unconfirmed.h"

static void check_confirmation(struct doctor *d, const struct process *p, const char *subject)
{
    const char *reason = unconfirmed_recorded_reason(d->store, p);
    const char *remedy = "Look for errors in the process's log and in the agent's log, such as a full disk.";

    if (!reason)
        return;
    if (strcmp(reason, unconfirmed_reason_name(UNCONFIRMED_DISCONNECTED)) == 0)
        remedy = "Reconnect the agent. Otherwise, stop the node's brokers or block its network.";
    if (strcmp(reason, unconfirmed_reason_name(UNCONFIRMED_OLD)) == 0)
        remedy = "Upgrade the node's agent, then run `klamm cluster restart`.";
    finding_add(d->findings, FINDING_WARNING, "revocation", subject,
                "the process may still serve clients whose access was revoked: %s\n%s",
                unconfirmed_explain_reason(reason), remedy);
}

static void check_process(struct doctor *d, const struct process *p)
{
    OWNED_MEM char *subject = mem_printf("%s %d of %s on node %s", store_process_kind_name(p->kind),
                                         p->node_id, p->cluster->name, p->host ? p->host : "(unassigned)");

    check_confirmation(d, p, subject);
    if (p->identities_left_out)
        finding_add(d->findings, FINDING_ERROR, "identities", subject,
                    "%lld IAM users or roles are denied access, because they do not fit in the IAM file of "
                    "the older release that the process or its agent runs\n"
                    "Upgrade the node's agent, then run `klamm cluster restart`.",
                    (long long)p->identities_left_out);
}

void doctor_delivery(struct doctor *d)
{
    list_each (node, store_clusters(d->store)) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (c->state == CLUSTER_DELETING)
            continue;
        list_each (at, &c->processes)
            check_process(d, list_item(at, struct process, node));
    }
}
