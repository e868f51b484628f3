#include "controlplane/health/assess_storage.h"

#include <string.h>

#include "common/json.h"

enum {
    FULL_WARNING = 80, /* percent of a volume */
    FULL_CRITICAL = 90,
    CACHE_PERCENT_MAX = 60, /* an Express broker fills about half of its volume on purpose */
    DAYS_WARNING = 14,
    DAYS_CRITICAL = 2,
    SAMPLE_AGE_MS_MAX = 120000,
};

/* A broker that is catching up grows quickly, but only until it is in sync. */
static void count_volume(struct health *h, const struct health_member *m)
{
    const struct process *p = m->process;
    double days = forecast_days(&p->forecast, h->mono_ms, p->used_bytes, p->total_bytes);

    if (!p->total_bytes)
        return;
    if (!h->fullest || health_volume_percent(p) > health_volume_percent(h->fullest))
        h->fullest = p;
    if (days < 0 || m->state != MEMBER_RUNNING)
        return;
    if (cluster_get_spec(h->cluster)->is_express && health_volume_percent(p) < CACHE_PERCENT_MAX)
        return;
    if (days < DAYS_CRITICAL &&
        forecast_is_confirmed(&p->forecast, h->mono_ms, p->used_bytes, p->total_bytes))
        h->is_filling_critically = true;
    if (!h->soonest || days < h->days) {
        h->soonest = p;
        h->days = days;
    }
}

static void count_figures(struct health *h, const struct process *p)
{
    const struct hour_sample *s = p->hour->n ? hour_at(p->hour, p->hour->n - 1) : NULL;
    int64_t offline = p->problems ? 0 : p->hour->last.offline; /* older releases report no problems */

    h->under_replicated += p->hour->last.under_replicated;
    h->problems[PROBLEM_OFFLINE] += offline;
    if (offline)
        health_add(h, HEALTH_CRITICAL, "ReplicasOffline", p->host,
                   "%lld replica%s offline because a disk failed (broker %d on node %s).", (long long)offline,
                   offline == 1 ? " is" : "s are", p->node_id, p->host);
    if (s && h->wall_ms - s->at_ms < SAMPLE_AGE_MS_MAX) {
        h->bytes_in += (double)s->bytes_in;
        h->bytes_out += (double)s->bytes_out;
        h->messages_in += (double)s->messages_in;
    }
}

static const json_t *find_example(const struct process *p, enum replica_problem kind)
{
    const json_t *examples = json_object_get(p->problems, "replicas");

    for (size_t i = 0; i < json_array_size(examples); i++)
        if (strcmp(json_get_text_or_empty(json_array_get(examples, i), "kind"), replica_problem_name(kind)) ==
            0)
            return json_array_get(examples, i);
    return NULL;
}

static void report_problem(struct health *h, const struct process *p, enum replica_problem kind)
{
    static const char *const codes[PROBLEM_KINDS] = {
        [PROBLEM_DAMAGED] = "ReplicasDamaged",       [PROBLEM_OFFLINE] = "ReplicasOffline",
        [PROBLEM_DIFFERS] = "ReplicasDiffer",        [PROBLEM_RECOVERING] = "PartitionsRecovering",
        [PROBLEM_RESTORING] = "PartitionsRestoring", [PROBLEM_OBJECTS] = "ObjectsLost",
    };
    int64_t n = replica_problems_count(p->problems, kind);
    const json_t *example = find_example(p, kind);
    const char *reason = json_get_text_or_empty(example, "reason");
    OWNED_BUF name = { 0 };

    if (!n)
        return;
    if (*json_get_text_or_empty(example, "topic"))
        buf_printf(&name, " (%s%s-%lld)", n > 1 ? "such as " : "", json_get_text_or_empty(example, "topic"),
                   (long long)json_integer_value(json_object_get(example, "partition")));
    h->problems[kind] += n;
    health_add(h, kind == PROBLEM_RESTORING ? HEALTH_BUSY : HEALTH_CRITICAL, codes[kind], p->host,
               "%lld %s%s %s broker %d %s %s%s%s%s.", (long long)n, replica_problem_noun(kind),
               n == 1 ? "" : "s", kind == PROBLEM_OBJECTS ? "checked by" : "on", p->node_id,
               n == 1 ? "is" : "are", replica_problem_phrase(kind), buf_text(&name), *reason ? ": " : "",
               reason);
}

/* A managed broker has one log directory, and exits when that fails. The agent gives the reason. */
static void report_outage(struct health *h, const struct process *p)
{
    if (!p->is_down || !p->said)
        return;
    if (!p->problems)
        h->problems[PROBLEM_OFFLINE] += p->replicas;
    health_add(h, HEALTH_WARNING, "BrokerFailed", p->host,
               "Broker %d is down, so its replicas are offline: %s.", p->node_id, p->said);
}

static bool is_full(const struct process *p)
{
    return p->total_bytes && p->total_bytes - p->used_bytes < VOLUME_FREE_BYTES_MIN;
}

static void report_rejected_writes(struct health *h, const struct health_member *m)
{
    const struct cluster_view *v = health_member_view(h, m);
    const struct process *p = m->process;
    OWNED_BUF led = { 0 };

    if (!p->writes_stopped && !is_full(p))
        return;
    if (v && v->led.count) {
        buf_printf(&led, " It leads %lld partition%s (", (long long)v->led.count,
                   v->led.count == 1 ? "" : "s");
        health_print_partitions(&v->led, &led);
        buf_printf(&led, ").");
    }
    if (p->writes_stopped)
        health_add(h, HEALTH_CRITICAL, CAUSE_WRITES_PAUSED, p->host,
                   "Broker %d is rejecting writes: the disk of node %s is nearly full.%s", p->node_id,
                   p->host, buf_text(&led));
    if (is_full(p))
        health_add(h, HEALTH_CRITICAL, "VolumeFull", p->host,
                   "The volume of broker %d on node %s is full, so the broker is rejecting writes.%s",
                   p->node_id, p->host, buf_text(&led));
}

static void report_replicas(struct health *h, const struct health_member *m)
{
    enum cluster_state state = h->cluster->state;

    if (m->process->wanted != WANTED_RUN || state == CLUSTER_CREATING || state == CLUSTER_DELETING)
        return;
    for (int kind = 0; kind < PROBLEM_KINDS; kind++)
        report_problem(h, m->process, kind);
    report_outage(h, m->process);
    report_rejected_writes(h, m);
}

int64_t assess_count_held(const struct health *h)
{
    int64_t n = 0;

    for (const struct health_member *m = h->members; m < h->members + h->members_n; m++)
        if (m->liveness == LIVENESS_CURRENT && m->process->wanted == WANTED_RUN)
            n += replica_problems_count(m->process->problems, PROBLEM_RECOVERING) +
                 replica_problems_count(m->process->problems, PROBLEM_RESTORING);
    return n;
}

/* A view is more recent than the brokers' counts, but also counts replicas that a reassignment is adding. */
static void report_under_replicated(struct health *h)
{
    bool is_broker_missing = h->running[PROCESS_BROKER] < h->all[PROCESS_BROKER];

    if (h->view && (is_broker_missing || h->view->under_replicated < h->under_replicated))
        h->under_replicated = h->view->under_replicated;
    if (h->under_replicated > assess_count_held(h) && h->cluster->state != CLUSTER_DELETING)
        health_add(h, h->is_planned ? HEALTH_BUSY : HEALTH_WARNING, "PartitionsUnderReplicated", NULL,
                   "%lld partition%s a replica that is out of sync.", (long long)h->under_replicated,
                   h->under_replicated == 1 ? " has" : "s have");
}

/* These causes have no node, because the fullest of several similar volumes changes often. */
static void report_volumes(struct health *h)
{
    double percent = h->fullest ? health_volume_percent(h->fullest) : 0;
    enum health_severity filling = h->is_filling_critically ? HEALTH_CRITICAL : HEALTH_WARNING;

    if (h->fullest && percent >= FULL_WARNING)
        health_add(h, percent >= FULL_CRITICAL ? HEALTH_CRITICAL : HEALTH_WARNING, "VolumeNearlyFull", NULL,
                   "The volume of broker %d is %.0f %% full.", h->fullest->node_id, percent);
    if (h->soonest && h->days < 0.1)
        health_add(h, filling, "VolumeFillingUp", NULL,
                   "The volume of broker %d will be full within 3 hours at the current growth rate.",
                   h->soonest->node_id);
    else if (h->soonest && h->days < DAYS_WARNING)
        health_add(h, filling, "VolumeFillingUp", NULL,
                   "The volume of broker %d will be full in %.1f days at the current growth rate.",
                   h->soonest->node_id, h->days);
    if (h->cluster->scaling_refusal)
        health_add(h, HEALTH_WARNING, "StorageScalingBlocked", NULL,
                   "Storage autoscaling cannot expand the volumes: %s", h->cluster->scaling_refusal);
}

void assess_storage(struct health *h)
{
    for (size_t i = 0; i < h->members_n; i++) {
        const struct health_member *m = &h->members[i];

        if (m->process->kind != PROCESS_BROKER || m->liveness != LIVENESS_CURRENT)
            continue;
        count_volume(h, m);
        if (m->state == MEMBER_RUNNING && m->process->hour)
            count_figures(h, m->process);
        report_replicas(h, m);
    }
    report_under_replicated(h);
    report_volumes(h);
}
