/* What is wrong with clusters, as far as klammd has been told. */
#include <ctype.h>
#include <string.h>

#include "api/doctor/finding.h"
#include "api/objects/remedy.h"
#include "common/json.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/health/checks.h"
#include "controlplane/store/elastic.h"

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

static void look_at_run(struct doctor *d, const struct process *p, const char *subject)
{
    bool settled = p->cluster->state == CLUSTER_ACTIVE;
    const char *why = p->said ? p->said : p->reason;

    if (p->wanted != WANTED_RUN || health_is_available(p))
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
    const struct instance_type *t = cluster_get_spec(p->cluster)->type;
    int percent = p->total_bytes ? (int)(100.0 * (double)p->used_bytes / (double)p->total_bytes) : 0;

    if (p->kind != PROCESS_BROKER)
        return;
    if (percent >= CROWDED_PERCENT && cluster_get_spec(p->cluster)->is_express)
        finding_add(d->findings, percent >= FULL_PERCENT ? FINDING_ERROR : FINDING_WARNING, "storage",
                    subject,
                    "the broker's volume is %d%% full, mostly of compacted topics or of records that are "
                    "not uploaded\n"
                    "Check the uploads with `klamm health %s`. If they work, add brokers or change to a "
                    "larger instance type.",
                    percent, p->cluster->name);
    else if (percent >= CROWDED_PERCENT)
        finding_add(
            d->findings, percent >= FULL_PERCENT ? FINDING_ERROR : FINDING_WARNING, "storage", subject,
            "the broker's volume is %d%% full\n"
            "Expand the volumes with `klamm cluster grow %s --volume-gib N`, or reduce topic retention.",
            percent, p->cluster->name);
    if (!t || p->replicas <= t->partitions_recommended)
        return;
    if (cluster_is_elastic(p->cluster))
        finding_add(d->findings, FINDING_WARNING, "partitions", subject,
                    "the broker hosts %lld partition replicas, but the recommended maximum for its instance "
                    "type is %d\n"
                    "Look for SCALING_BLOCKED in `klamm events %s`, and check serverless.max_brokers and "
                    "serverless.partitions_per_broker in klammd.yaml.",
                    (long long)p->replicas, (int)t->partitions_recommended, p->cluster->name);
    else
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
    int64_t offline = p->hour ? p->hour->last.offline : 0;

    if (p->wanted != WANTED_RUN)
        return;
    if (p->is_down)
        finding_add(d->findings, FINDING_ERROR, "replicas", subject,
                    "the broker is down, so all its replicas are offline\n"
                    "The agent keeps trying to restart the broker. If the broker's log directory has failed, "
                    "check the node's disk.");
    else if (offline && !p->problems && health_is_available(p)) /* otherwise its agent reports them */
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

    if (!liveness_is_current(store_node(d->store, str_of(p->host)), d->mono_ms))
        return;
    look_at_run(d, p, subject);
    look_at_offline_replicas(d, p, subject);
    look_at_room(d, p, subject);
}

/* The causes of `klamm health` that no other check reports. Agents report offline partitions themselves. */
static void look_at_health(struct doctor *d, const struct cluster *c, const char *subject)
{
    static const char restore_remedy[] = "Fix failing uploads and offline partitions first. `klamm logs "
                                         "CLUSTER --filter restore_point_failed` shows other causes.";
    static const struct {
        const char *code, *check, *remedy; /* no remedy: it depends on the store's error */
    } checks[] = {
        { CAUSE_QUORUM_LOST, "quorum",
          "Bring a majority of the controllers back online, and check the network between their nodes." },
        { CAUSE_UNDER_MIN_ISR, "partitions",
          "Start any of those brokers that is down. Writes resume when their replicas have caught up." },
        { CAUSE_BROKER_FENCED, "process", "Check the network between that node and the controllers' nodes." },
        { CAUSE_UPLOADS_FAILING, "object-store", NULL },
        { CAUSE_UPLOADS_BEHIND, "object-store",
          "Check the throughput of the store and of the network to it, or add brokers." },
        { CAUSE_RESTORE_POINT_OLD, "restore-point", restore_remedy },
        { CAUSE_RESTORE_POINT_UNKNOWN, "restore-point", restore_remedy },
    };
    struct health h;

    health_of_cluster(d->store, d->config, c, &h);
    for (size_t i = 0; i < json_array_size(h.causes); i++) {
        const json_t *cause = json_array_get(h.causes, i);
        const char *message = json_get_text_or_empty(cause, "message");

        for (size_t k = 0; k < ARRAY_LEN(checks); k++)
            if (strcmp(json_get_text_or_empty(cause, "code"), checks[k].code) == 0 &&
                health_cause_severity(cause) >= HEALTH_WARNING)
                finding_add(d->findings, FINDING_ERROR, checks[k].check, subject, "%c%.*s\n%s",
                            tolower((unsigned char)message[0]), (int)strlen(message) - 2, message + 1,
                            checks[k].remedy ? checks[k].remedy : object_find_remedy(message));
    }
    health_done(&h);
}

static void report_shared_ports(void *ctx, const struct process *p, int ports)
{
    struct doctor *d = ctx;
    OWNED_MEM char *subject = mem_printf("cluster %s", p->cluster->name);

    finding_add(d->findings, FINDING_ERROR, "port", subject,
                "%s %d on node %s shares the ports from %d with a process at the same address or name\n"
                "Give the nodes different names with --advertise, or enlarge brokers.ports in klammd.yaml "
                "and drain one of the nodes.",
                store_process_kind_name(p->kind), p->node_id, p->host, ports);
}

void doctor_clusters(struct doctor *d)
{
    seats_find_conflicts(d->store, NULL, report_shared_ports, d);
    list_each (node, store_clusters(d->store)) {
        struct cluster *c = list_item(node, struct cluster, node);
        OWNED_MEM char *subject = mem_printf("cluster %s", c->name);

        look_at_state(d, c, subject);
        if (c->state == CLUSTER_DELETING)
            continue;
        look_at_health(d, c, subject);
        list_each (at, &c->processes)
            look_at_process(d, list_item(at, struct process, node));
    }
}
