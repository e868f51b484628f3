#include "controlplane/autoscale/observe.h"

#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/grow.h"
#include "controlplane/health/checks.h"
#include "controlplane/reconcile/wish.h"
#include "controlplane/store/elastic.h"
#include "controlplane/store/node_state.h"

static bool can_grow_volumes(const struct act *a, const struct cluster *c)
{
    struct placement_amount more = { 0 };
    struct storage_policy policy;
    struct why ignored;
    int64_t gib;

    if (!grow_policy(c, &policy) ||
        storage_decide(&policy, cluster_get_spec(c)->volume_gib, grow_used_bytes(c), &gib) != STORAGE_GROW)
        return false;
    more.storage_bytes = (gib - cluster_get_spec(c)->volume_gib) << 30;
    return capacity_has_room(a->store, a->config, c, &more, &ignored) == ERR_OK;
}

bool observe_other_work(const struct act *a, const struct cluster *c, struct why *ret)
{
    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        const char *host = list_item(at, struct process, node)->host;

        if (node_state_in_maintenance(a->store, host))
            return why(ret, ERR_BUSY, "node %s is entering maintenance", host);
        if (drain_state_of(a->store, host) == DRAIN_RUNNING)
            return why(ret, ERR_BUSY, "node %s is being drained", host);
    }
    return can_grow_volumes(a, c) && why(ret, ERR_BUSY, "the volumes must grow first");
}

static const struct hour_sample *find_sample(const struct process *p, int64_t since_ms, int64_t now_ms)
{
    const struct hour_sample *newest = p->hour && p->hour->n ? hour_at(p->hour, p->hour->n - 1) : NULL;

    if (!newest || newest->at_ms > now_ms || now_ms - newest->at_ms > OBSERVE_SAMPLE_AGE_MS_MAX)
        return NULL;
    return newest->at_ms - newest->span_ms >= since_ms ? newest : NULL;
}

static void add_value(struct autoscale_input *in, enum autoscale_measure measure, double value)
{
    in->total[measure] += value;
    if (value > in->peak[measure])
        in->peak[measure] = value;
}

static int64_t sum_zone_usage(const struct health *h, const char *zone)
{
    int64_t used = 0;

    for (size_t i = 0; i < h->members_n; i++) {
        const struct process *p = h->members[i].process;

        if (p->kind == PROCESS_BROKER && strcmp(p->zone, zone) == 0)
            used += p->used_bytes;
    }
    return used;
}

static void add_broker(const struct health *h, const struct health_member *m, int64_t since_ms,
                       struct autoscale_input *in)
{
    const struct process *p = m->process;
    const struct hour_sample *sample = find_sample(p, since_ms, h->wall_ms);
    int64_t zone_used = sum_zone_usage(h, p->zone);

    if (m->liveness != LIVENESS_CURRENT || !sample || !p->total_bytes) {
        in->is_measured = false;
        return;
    }
    add_value(in, MEASURE_INGRESS, sample->bytes_in);
    add_value(in, MEASURE_EGRESS, sample->bytes_out);
    add_value(in, MEASURE_LOOP, sample->loop);
    add_value(in, MEASURE_PARTITIONS, (double)p->replicas);
    if (zone_used > in->zone_used_bytes)
        in->zone_used_bytes = zone_used;
    if (!in->volume_bytes || p->total_bytes < in->volume_bytes)
        in->volume_bytes = p->total_bytes;
}

/* Uses the view of every broker, because some of their agents may be too old to report the factor. */
static int32_t find_replication_max(const struct health *h)
{
    int64_t largest = -1;

    for (size_t i = 0; i < h->members_n; i++) {
        const struct cluster_view *v = health_member_view(h, &h->members[i]);

        if (v && (v->replication_max || !v->partitions) && v->replication_max > largest)
            largest = v->replication_max;
    }
    return (int32_t)largest;
}

/* Agents of release 17ef051 send no view. The replication factor is then unknown, which blocks a removal with
 * an event that says so. */
static bool is_healthy(const struct health *h)
{
    for (size_t i = 0; i < h->members_n && !h->view; i++)
        if (h->members[i].process->view)
            return false;
    return h->severity == HEALTH_OK && (!h->view || !h->view->under_replicated);
}

void observe_cluster(const struct act *a, const struct cluster *c, int64_t since_ms,
                     struct autoscale_input *ret)
{
    struct why ignored;
    struct health h;

    health_of_cluster(a->store, a->config, c, &h);
    *ret = (struct autoscale_input){
        .now_ms = h.mono_ms,
        .zones = cluster_count_zones(c),
        .brokers = c->brokers_n,
        .unused_ids = PLACEMENT_CONTROLLER_ID - 1 - act_last_broker_id(c),
        .is_idle = c->state == CLUSTER_ACTIVE && !store_active_operation(a->store, c) &&
                   !rebalance_under_way(c) && !observe_other_work(a, c, &ignored),
        .is_running = h.quorum != QUORUM_LOST && h.all[PROCESS_BROKER] == c->brokers_n &&
                      h.running[PROCESS_BROKER] + h.running[PROCESS_CONTROLLER] == (int)h.members_n,
        .is_healthy = is_healthy(&h),
        .is_measured = true,
        .replication_max = find_replication_max(&h),
    };
    for (size_t i = 0; i < h.members_n; i++)
        if (h.members[i].process->kind == PROCESS_BROKER)
            add_broker(&h, &h.members[i], since_ms, ret);
    health_done(&h);
}
