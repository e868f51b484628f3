/* health_assess: the cluster's state, its nodes, its controller quorum and its partitions. */
#include <string.h>

#include "controlplane/health/assess_storage.h"
#include "controlplane/health/assess_uploads.h"
#include "controlplane/health/health.h"

enum { BROKERS_NAMED_MAX = 5 };

/* --- what is known --- */

static void choose_view(struct health *h)
{
    for (size_t i = 0; i < h->members_n; i++) {
        const struct cluster_view *v = health_member_view(h, &h->members[i]);

        h->has_stale_view |= !v && h->members[i].liveness == LIVENESS_CURRENT && h->members[i].process->view;
        if (v && v->quorum == VIEW_QUORUM_REACHED && (!h->view || v->observed_ms > h->view->observed_ms))
            h->view = v;
    }
}

static bool is_in_contact(const struct cluster_view *v, const struct process *p)
{
    return view_ids_contain(p->kind == PROCESS_BROKER ? &v->brokers : &v->voters, p->node_id);
}

/* Another broker's view may predate this broker's start, so the broker's own view must not contradict it. */
static bool is_fenced_while_running(const struct health *h, const struct health_member *m)
{
    const struct cluster_view *own = health_member_view(h, m);

    return health_is_available(m->process) && own && h->view && !is_in_contact(h->view, m->process) &&
           (own->quorum != VIEW_QUORUM_REACHED || !is_in_contact(own, m->process));
}

static enum member_state find_state(const struct health *h, const struct health_member *m)
{
    const struct process *p = m->process;
    bool is_at_rest = p->seen == SEEN_GONE || (p->seen == SEEN_STOPPED && p->wanted != WANTED_RUN);

    if (m->liveness == LIVENESS_CURRENT)
        return health_is_available(p) && !is_fenced_while_running(h, m) ? MEMBER_RUNNING : MEMBER_DOWN;
    if (m->liveness == LIVENESS_REMOVED || is_at_rest ||
        (m->liveness == LIVENESS_AWAITED && p->seen == SEEN_NOTHING))
        return MEMBER_DOWN;
    if (h->view)
        return is_in_contact(h->view, p) ? MEMBER_SERVING : MEMBER_DOWN;
    return MEMBER_UNKNOWN;
}

static bool is_lost(const struct health_member *m)
{
    return m->liveness == LIVENESS_UNREACHABLE && !m->in_maintenance && m->process->seen != SEEN_GONE;
}

static void count_members(struct health *h)
{
    bool is_updating = h->cluster->state == CLUSTER_UPDATING || h->cluster->state == CLUSTER_REBOOTING;
    bool has_maintenance = false, has_failure = false;

    for (size_t i = 0; i < h->members_n; i++) {
        struct health_member *m = &h->members[i];
        enum process_kind kind = m->process->kind;

        m->state = find_state(h, m);
        h->all[kind]++;
        h->running[kind] += m->state == MEMBER_RUNNING;
        h->unknown[kind] += m->state == MEMBER_UNKNOWN || m->state == MEMBER_SERVING;
        has_maintenance |= m->in_maintenance;
        has_failure |= is_lost(m) || (m->state == MEMBER_DOWN && !m->in_maintenance && !is_updating);
    }
    h->is_planned = (is_updating || has_maintenance) && !has_failure;
}

/* Without a broker's verdict, only controllers that have exited count: one that is starting may vote. */
static enum health_quorum find_quorum(const struct health *h)
{
    int all = h->all[PROCESS_CONTROLLER], stopped = 0;
    bool is_unreachable = false, has_other_witness = false;

    if (h->view)
        return QUORUM_AVAILABLE;
    for (size_t i = 0; i < h->members_n; i++) {
        const struct health_member *m = &h->members[i];
        const struct cluster_view *v = health_member_view(h, m);

        is_unreachable |= v && v->quorum == VIEW_QUORUM_UNREACHABLE;
        has_other_witness |= !v && m->process->kind == PROCESS_BROKER && m->state == MEMBER_RUNNING;
        stopped += m->process->kind == PROCESS_CONTROLLER && m->state == MEMBER_DOWN &&
                   (m->process->seen == SEEN_STOPPED || m->process->seen == SEEN_FAILED);
    }
    /* A broker whose agent is too old to send a view may be on the side of the majority. */
    if (has_other_witness && 2 * h->running[PROCESS_CONTROLLER] > all)
        return QUORUM_UNKNOWN;
    return is_unreachable || (all && 2 * (all - stopped) <= all) ? QUORUM_LOST : QUORUM_UNKNOWN;
}

/* --- causes --- */

static void report_state(struct health *h)
{
    const struct cluster *c = h->cluster;
    const char *failure = c->state_message && *c->state_message ? c->state_message : "The cluster has failed";

    if (c->state == CLUSTER_FAILED)
        health_add(h, HEALTH_CRITICAL, "ClusterFailed", NULL, "%s%s", failure,
                   failure[strlen(failure) - 1] == '.' ? "" : ".");
    else if (c->state == CLUSTER_HEALING)
        health_add(h, HEALTH_WARNING, "ClusterHealing", NULL, "%s",
                   c->state_message ? c->state_message : "The cluster is recovering from a failure.");
    else if (c->state_message)
        health_add(h, c->state == CLUSTER_ACTIVE ? HEALTH_OK : HEALTH_WARNING, CAUSE_CLUSTER_WAITING, NULL,
                   "%s", c->state_message);
    else if (c->state != CLUSTER_ACTIVE)
        health_add(h, HEALTH_BUSY, "OperationInProgress", NULL, "The cluster is being %s.",
                   c->state == CLUSTER_CREATING   ? "created"
                   : c->state == CLUSTER_DELETING ? "deleted"
                                                  : "updated");
}

/* Appends "broker 2 on node b, broker 3 on node c". */
static void print_brokers(const struct health *h, const struct view_ids *set, struct buf *to)
{
    for (unsigned i = 0; i < set->n && i < BROKERS_NAMED_MAX; i++) {
        buf_printf(to, "%sbroker %d", i ? ", " : "", set->ids[i]);
        for (size_t k = 0; k < h->members_n; k++)
            if (h->members[k].process->kind == PROCESS_BROKER &&
                h->members[k].process->node_id == set->ids[i])
                buf_printf(to, " on node %s", h->members[k].process->host);
    }
    if (set->n > BROKERS_NAMED_MAX)
        buf_printf(to, " and %u more", set->n - BROKERS_NAMED_MAX);
}

static void report_partition_set(struct health *h, const struct view_partitions *set, const char *code,
                                 const char *problem, const char *label)
{
    OWNED_BUF names = { 0 }, brokers = { 0 };

    if (!set->count)
        return;
    health_print_partitions(set, &names);
    print_brokers(h, &set->brokers, &brokers);
    health_add(h, HEALTH_CRITICAL, code, NULL, "%lld partition%s %s (%s). %s: %s.", (long long)set->count,
               set->count == 1 ? " is" : "s are", problem, buf_text(&names), label, buf_text(&brokers));
}

static void report_partitions(struct health *h)
{
    if (h->view) {
        report_partition_set(h, &h->view->offline, CAUSE_PARTITIONS_OFFLINE, "offline",
                             "Unavailable replicas");
        if (h->view->under_min_isr.count > assess_count_held(h))
            report_partition_set(h, &h->view->under_min_isr, CAUSE_UNDER_MIN_ISR,
                                 "below the minimum ISR and cannot accept writes with acks=all",
                                 "Out-of-sync replicas");
    } else if (h->has_stale_view || h->running[PROCESS_BROKER] < h->all[PROCESS_BROKER]) {
        health_add(h, h->is_planned ? HEALTH_BUSY : HEALTH_WARNING, CAUSE_STATE_UNKNOWN, NULL,
                   "It is unknown whether all partitions are available.");
    }
}

static void report_quorum(struct health *h)
{
    OWNED_BUF missing = { 0 };

    if (h->quorum != QUORUM_LOST)
        return;
    for (size_t i = 0; i < h->members_n; i++) {
        const struct process *p = h->members[i].process;

        if (p->kind == PROCESS_CONTROLLER && h->members[i].state != MEMBER_RUNNING)
            buf_printf(&missing, "%scontroller %d on node %s", missing.n ? ", " : " Down or unreachable: ",
                       p->node_id, p->host);
    }
    health_add(h, HEALTH_CRITICAL, CAUSE_QUORUM_LOST, NULL,
               "The controller quorum is lost or unreachable, so no partition leader can be elected.%s%s",
               buf_text(&missing), missing.n ? "." : "");
}

static void print_member(const struct health_member *m, struct buf *to)
{
    const struct process *p = m->process;
    bool is_broker = p->kind == PROCESS_BROKER;

    if (m->state == MEMBER_SERVING && is_broker)
        buf_printf(to, " The state of the replicas on broker %d is unknown, but the broker is still serving.",
                   p->node_id);
    else if (m->state == MEMBER_SERVING)
        buf_printf(to, " Controller %d is still in the quorum.", p->node_id);
    else if (m->state == MEMBER_UNKNOWN)
        buf_printf(to, " The state of %s %d is unknown.", is_broker ? "the replicas on broker" : "controller",
                   p->node_id);
    else if (is_broker)
        buf_printf(to, " Broker %d is not serving.", p->node_id);
    else
        buf_printf(to, " Controller %d is not in the quorum.", p->node_id);
}

/* `first` is the node's first member. */
static void report_node(struct health *h, const struct health_member *first)
{
    const char *node = first->process->host;
    OWNED_BUF details = { 0 };
    bool is_all_down = true, is_needed = false;

    for (const struct health_member *m = first; m < h->members + h->members_n; m++) {
        if (strcmp(m->process->host, node) != 0 || m->process->seen == SEEN_GONE)
            continue;
        print_member(m, &details);
        is_all_down &= m->state == MEMBER_DOWN && m->process->wanted == WANTED_RUN;
        is_needed |= m->process->seen != SEEN_NOTHING;
    }
    if (first->in_maintenance)
        health_add(h, HEALTH_BUSY, "NodeInMaintenance", node, "Node %s is in maintenance.", node);
    else if (first->liveness == LIVENESS_AWAITED && is_needed && !h->trouble)
        health_add(h, HEALTH_WARNING, CAUSE_STATE_UNKNOWN, node,
                   "klammd is waiting for a report from the agent of node %s.%s", node, buf_text(&details));
    else if (first->liveness == LIVENESS_UNREACHABLE)
        health_add(h, HEALTH_WARNING, CAUSE_NODE_UNREACHABLE, node,
                   is_all_down ? "Node %s is down or cut off from the network.%s"
                               : "The agent of node %s is unreachable.%s",
                   node, buf_text(&details));
}

static void report_nodes(struct health *h)
{
    json_t *reported = json_object();

    for (size_t i = 0; i < h->members_n; i++) {
        const struct health_member *m = &h->members[i];
        const struct process *p = m->process;

        if (m->liveness == LIVENESS_CURRENT && is_fenced_while_running(h, m) && !m->in_maintenance)
            health_add(h, h->is_planned ? HEALTH_BUSY : HEALTH_WARNING, CAUSE_BROKER_FENCED, p->host,
                       "Broker %d on node %s is running, but the controllers have fenced it.", p->node_id,
                       p->host);
        if ((m->liveness == LIVENESS_CURRENT && !m->in_maintenance) || p->seen == SEEN_GONE ||
            json_object_get(reported, p->host))
            continue;
        json_object_set_new(reported, p->host, json_true());
        report_node(h, m);
    }
    json_decref(reported);
    if (h->trouble && h->unknown[PROCESS_BROKER] + h->unknown[PROCESS_CONTROLLER])
        health_add(h, HEALTH_WARNING, CAUSE_STATE_UNKNOWN, NULL,
                   "klammd is not accepting reports, so it cannot tell whether the cluster is serving. %s",
                   h->trouble);
}

/* If no process of a kind is known to work, an outage is assumed once the reports are overdue, or if
 * klammd cannot receive them. */
static void report_processes(struct health *h, enum process_kind kind)
{
    const char *noun = kind == PROCESS_BROKER ? "brokers" : "controllers";
    const char *code = kind == PROCESS_BROKER ? "BrokersDown" : "ControllersDown";
    bool may_work = false;

    for (size_t i = 0; i < h->members_n; i++) {
        const struct health_member *m = &h->members[i];

        may_work |= m->process->kind == kind && m->state != MEMBER_DOWN &&
                    (m->state != MEMBER_UNKNOWN || (m->liveness == LIVENESS_AWAITED && !h->trouble));
    }
    if (h->running[kind] == h->all[kind] || (may_work && h->running[kind] + h->unknown[kind] == h->all[kind]))
        return;
    health_add(h, !may_work ? HEALTH_CRITICAL : h->is_planned ? HEALTH_BUSY : HEALTH_WARNING, code, NULL,
               "%d of %d %s are %srunning and in sync.", h->running[kind], h->all[kind], noun,
               h->unknown[kind] ? "known to be " : "");
}

void health_assess(struct health *h)
{
    bool is_in_service = h->cluster->state != CLUSTER_CREATING && h->cluster->state != CLUSTER_DELETING;

    h->causes = json_array();
    choose_view(h);
    count_members(h);
    h->quorum = find_quorum(h);
    report_state(h);
    if (is_in_service) {
        report_quorum(h);
        report_partitions(h);
    }
    report_nodes(h);
    if (is_in_service) {
        report_processes(h, PROCESS_BROKER);
        report_processes(h, PROCESS_CONTROLLER);
    }
    assess_storage(h);
    assess_uploads(h);
}
