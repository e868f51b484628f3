/* What is wrong with clusters, as far as klammd has been told. */
#include "api/doctor/finding.h"
#include "controlplane/admin/doctor.h"
#include "controlplane/fleet/agents.h"
#include "controlplane/fleet/capacity.h"

enum { FULL_PERCENT = 90, CROWDED_PERCENT = 80 };

static const char *text_or(const char *text, const char *otherwise)
{
    return text && *text ? text : otherwise;
}

static void look_at_state(struct doctor *d, const struct cluster *c, const char *subject)
{
    const char *why = text_or(c->state_message, text_or(c->state_code, "no reason was recorded"));

    if (c->state == CLUSTER_FAILED)
        finding_add(d->findings, FINDING_ERROR, "cluster", subject,
                    "the cluster could not be created: %s\n"
                    "Fix the cause, delete the cluster with `klamm cluster delete %s`, then create it again.",
                    why, c->name);
    else if (c->state == CLUSTER_HEALING)
        finding_add(d->findings, FINDING_ERROR, "cluster", subject,
                    "the cluster is recovering from a failure: %s\n"
                    "Wait for the recovery to finish. To see its progress, run `klamm events %s`.",
                    why, c->name);
    else if (c->state_code || c->state_message)
        finding_add(d->findings, FINDING_WARNING, "cluster", subject,
                    "the cluster is waiting: %s\n"
                    "For details, run `klamm events %s`.",
                    why, c->name);
    if (c->scaling_refusal)
        finding_add(d->findings, FINDING_WARNING, "storage", subject,
                    "storage autoscaling cannot expand the broker volumes: %s\n"
                    "To expand them manually, run `klamm cluster grow %s --volume-gib N`.",
                    c->scaling_refusal, c->name);
}

/* What does not run while its agent is there; of an agent that is away nothing is known. */
static void look_at_run(struct doctor *d, const struct process *p, const char *subject)
{
    const struct node *n = store_node(d->store, str_of(p->host));
    bool settled = p->cluster->state == CLUSTER_ACTIVE;
    const char *why = p->said ? p->said : p->reason;

    if (p->wanted != WANTED_RUN || p->seen == SEEN_RUNNING || !n || !fleet_node_connected(n))
        return;
    if (p->seen == SEEN_FAILED || (why && *why) || settled)
        finding_add(
            d->findings, FINDING_ERROR, "process", subject,
            "the process is not available: %s\n"
            "For details, see its log: processes/%s/%s-%d/log.txt in the agent's data directory on node %s.",
            text_or(why, "it is starting"), p->cluster->uuid, store_process_kind_name(p->kind), p->node_id,
            p->host);
}

static void look_at_room(struct doctor *d, const struct process *p, const char *subject)
{
    const struct instance_type *t = instance_type_find(capacity_instance_type(p->cluster));
    int percent = p->total_bytes ? (int)(100.0 * (double)p->used_bytes / (double)p->total_bytes) : 0;

    if (p->kind != PROCESS_BROKER)
        return;
    if (percent >= CROWDED_PERCENT)
        finding_add(
            d->findings, percent >= FULL_PERCENT ? FINDING_ERROR : FINDING_WARNING, "storage", subject,
            "the broker's volume is %d%% full\n"
            "Expand the volumes with `klamm cluster grow %s --volume-gib N`, or reduce topic retention.",
            percent, p->cluster->name);
    if (t && p->replicas > t->partitions_recommended)
        finding_add(d->findings, FINDING_WARNING, "partitions", subject,
                    "the broker hosts %lld partition replicas, but the recommended maximum for its instance "
                    "type is %d\n"
                    "Change to a larger instance type with `klamm cluster retype %s TYPE`, or add brokers "
                    "with `klamm cluster scale %s --brokers N`.",
                    (long long)p->replicas, (int)t->partitions_recommended, p->cluster->name,
                    p->cluster->name);
}

static void look_at_offline_replicas(struct doctor *d, const struct process *p, const char *subject)
{
    const struct node *n = store_node(d->store, str_of(p->host));
    int64_t offline = p->hour ? p->hour->last.offline : 0;

    if (p->wanted != WANTED_RUN || !n || !fleet_node_connected(n))
        return;
    if (p->is_down)
        finding_add(d->findings, FINDING_ERROR, "replicas", subject,
                    "the broker is down, so all its replicas are offline\n"
                    "The agent keeps trying to restart the broker. If the broker's log directory has failed, "
                    "check the node's disk.");
    else if (offline && !p->problems && p->seen == SEEN_RUNNING) /* otherwise its agent reports them */
        finding_add(d->findings, FINDING_ERROR, "replicas", subject,
                    "%lld %s offline\n"
                    "See the broker's log for the reason. Check the node's disk, then restart the broker.",
                    (long long)offline, offline == 1 ? "replica is" : "replicas are");
}

static void look_at_process(struct doctor *d, const struct process *p)
{
    OWNED_MEM char *subject =
        mem_printf("%s %d of %s on node %s", store_process_kind_name(p->kind), p->node_id,
                   p->cluster->name, text_or(p->host, "(unassigned)"));

    look_at_run(d, p, subject);
    look_at_offline_replicas(d, p, subject);
    look_at_room(d, p, subject);
}

void doctor_clusters(struct doctor *d)
{
    list_each (node, store_clusters(d->store)) {
        struct cluster *c = list_item(node, struct cluster, node);
        OWNED_MEM char *subject = mem_printf("cluster %s", c->name);

        look_at_state(d, c, subject);
        if (c->state == CLUSTER_DELETING)
            continue;
        list_each (at, &c->processes)
            look_at_process(d, list_item(at, struct process, node));
    }
}
