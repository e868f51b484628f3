/* The API operations for cordons and maintenance (docs/guides/maintenance.md). */
#include "controlplane/admin/nodes.h"
#include "controlplane/fleet/nodes/etcd_guard.h"
#include "controlplane/fleet/nodes/maintenance.h"
#include "controlplane/fleet/nodes/node_guard.h"
#include "controlplane/ha/member.h"
#include "controlplane/store/node_state.h"

#define ACCEPT "acceptUnavailable"

enum { ACCEPTED_MAX = 1000, NAMED_MAX = 20, REASONS_SHOWN_BYTES = 3000 };

static bool refuse_if_draining(struct call *c, const struct node *n)
{
    if (node_state_get(c->store, n->name).drain == NODE_DRAIN_RUNNING)
        call_conflict(c, "nodeName", "Node %s is being drained. Wait for the drain to end, or cancel it.",
                      n->name);
    return call_refused(c);
}

static void set_cordon(struct call *c, bool cordoned)
{
    const struct node *n = rest_find_node(c, false);
    struct node_state state;

    if (!n || (!cordoned && refuse_if_draining(c, n)))
        return;
    state = node_state_get(c->store, n->name);
    store_begin(c->store);
    if (state.cordoned != cordoned) {
        state.cordoned = cordoned;
        state.drain = NODE_DRAIN_NONE;
        node_state_put(c->store, n->name, state);
        node_state_put_event(c->store, n->name, cordoned ? "NODE_CORDONED" : "NODE_UNCORDONED",
                             "Node %s was %s.", n->name, cordoned ? "cordoned" : "uncordoned");
    }
    rest_commit_node(c);
}

void rest_klamm_cordon_node(struct call *c)
{
    set_cordon(c, true);
}

void rest_klamm_uncordon_node(struct call *c)
{
    set_cordon(c, false);
}

static void validate_accepted_name(struct call *c, const char *text)
{
    const char *slash = strchr(text, '/');
    struct str cluster = slash ? str_make(text, (size_t)(slash - text)) : str_of(text);

    if (strcmp(text, ETCD_GUARD_WAIVER) == 0)
        return;
    if (!store_cluster_named(c->store, cluster))
        call_bad(c, ACCEPT,
                 ACCEPT ": an item must be CLUSTER/TOPIC or CLUSTER, but no cluster is named '%s'.",
                 cluster.n <= ASK_TOPIC_MAX ? arena_text(c->arena, cluster) : "...");
    else if (slash && (!slash[1] || strlen(slash + 1) > ASK_TOPIC_MAX))
        call_bad(c, ACCEPT, ACCEPT ": a topic name must have 1 to %d characters.", ASK_TOPIC_MAX);
}

static void validate_accepted(struct call *c, const json_t *accepted)
{
    bool valid = !accepted || (json_is_array(accepted) && json_array_size(accepted) <= ACCEPTED_MAX);

    for (size_t i = 0; valid && i < json_array_size(accepted); i++)
        valid = json_is_string(json_array_get(accepted, i));
    if (!valid)
        call_bad(c, ACCEPT, ACCEPT ": must be a list of at most %d strings.", ACCEPTED_MAX);
    for (size_t i = 0; !call_refused(c) && i < json_array_size(accepted); i++)
        validate_accepted_name(c, json_string_value(json_array_get(accepted, i)));
}

/* A start that is waiting can be repeated with another list of accepted names. */
static bool is_already_started(struct call *c, const struct node *n, const json_t *accepted)
{
    enum node_maintenance state = node_state_get(c->store, n->name).maintenance;
    const json_t *before = json_object_get(maintenance_record(c->store, n->name), "accepted");

    if (state == NODE_MAINTENANCE_ENTERING)
        return !json_array_size(accepted) || json_equal(accepted, before);
    return state == NODE_MAINTENANCE_ACTIVE;
}

/* Appends the reason if not. */
static bool keeps_etcd_quorum(const struct call *c, const char *node, struct buf *ret)
{
    json_auto_t *status = member_describe(c->member, c->config);

    return etcd_guard_judge(c->store, &c->config->etcd,
                            json_object_get(json_object_get(status, "etcd"), "endpoints"), node, ret);
}

/* The caller expects the maintenance to last, even if the node's agent has asked for it. */
static void adopt_maintenance(struct call *c, const struct node *n)
{
    store_begin(c->store);
    maintenance_set_by_agent(c->store, n->name, false);
    rest_commit_node(c);
}

/* Returns whether the call goes on. Otherwise it has been answered or refused. */
static bool may_start(struct call *c, const struct node *n, const json_t *accepted)
{
    OWNED_BUF loss = { 0 };
    struct why reason;

    if (refuse_if_draining(c, n))
        return false;
    if (is_already_started(c, n, accepted))
        adopt_maintenance(c, n);
    else if (node_guard_check_start(c->store, n->name, &reason))
        call_conflict(c, "nodeName", "Node %s cannot enter maintenance now. %s", n->name, reason.text);
    else if (!node_guard_accepts_cluster(accepted, ETCD_GUARD_WAIVER) &&
             !keeps_etcd_quorum(c, n->name, &loss))
        call_conflict(c, "nodeName",
                      "Node %s cannot be stopped safely. %s Without a quorum, nothing can be changed or "
                      "healed. To accept that, use --accept-unavailable " ETCD_GUARD_WAIVER ".",
                      n->name, buf_text(&loss));
    return !c->answer && !call_refused(c);
}

static bool passes_guard(struct call *c, const json_t *results)
{
    OWNED_BUF reasons = { 0 };
    const char *text;
    int length;

    if (node_guard_judge(results, c->checked_accepted, true, &reasons))
        return true;
    text = buf_text(&reasons);
    length = (int)(reasons.n < REASONS_SHOWN_BYTES ? reasons.n : REASONS_SHOWN_BYTES);
    while ((text[length] & 0xc0) == 0x80) /* keeps the message valid UTF-8 */
        length--;
    call_conflict(c, "nodeName",
                  "Node %s cannot be stopped safely. %.*s To accept the outage of a topic or of a whole "
                  "cluster, use --accept-unavailable CLUSTER/TOPIC or --accept-unavailable CLUSTER.",
                  c->checked_node, length, text);
    return false;
}

/* What the caller's list of accepted names lets through; empty if the guard would pass without it. */
static void describe_accepted(const struct call *c, const json_t *results, struct buf *ret)
{
    (void)keeps_etcd_quorum(c, c->checked_node, ret);
    for (size_t i = 0; i < json_array_size(results); i++) {
        json_t *result = json_array_get(results, i), *one = json_pack("[O]", result);
        const json_t *partitions = json_object_get(json_object_get(result, "answer"), "accepted");
        const char *cluster = json_string_value(json_object_get(result, "clusterName"));

        if (node_guard_accepts_cluster(c->checked_accepted, cluster))
            (void)node_guard_judge(one, NULL, true, ret);
        json_decref(one);
        if (!json_integer_value(json_object_get(partitions, "count")))
            continue;
        buf_printf(ret, "%sIn cluster %s, ", ret->n ? " " : "", cluster);
        node_guard_name_partitions(partitions, NAMED_MAX, ret);
        buf_put_text(ret, " will be offline or reject writes with acks=all until the maintenance ends.");
    }
}

static void finish_planned_start(struct call *c, const json_t *results)
{
    OWNED_BUF warning = { 0 };

    if (!passes_guard(c, results))
        return;
    describe_accepted(c, results, &warning);
    if (!warning.n)
        return;
    json_object_set_new(c->answer, "risk", json_string("high"));
    json_array_append_new(json_object_get(c->answer, "risks"), json_string(buf_text(&warning)));
}

/* Anything may have changed while the brokers were being asked. The results are current (node_check.h), and
 * nothing else runs between this verdict and the commit, so of two conflicting requests only one passes. */
static void finish_start(struct call *c, const json_t *results)
{
    const struct node *n = rest_find_node(c, false);
    const char *trouble = store_trouble(c->store);
    OWNED_BUF warning = { 0 };

    if (trouble)
        call_refuse(c, 503, "ServiceUnavailableException", "", "%s", trouble);
    if (!n || trouble || !may_start(c, n, c->checked_accepted) || !passes_guard(c, results))
        return;
    store_begin(c->store);
    maintenance_start(c->store, n->name, c->checked_accepted, c->now_ms);
    rest_commit_node(c);
    describe_accepted(c, results, &warning);
    if (warning.n)
        json_object_set_new(c->answer, "warning", json_string(buf_text(&warning)));
}

void rest_klamm_start_node_maintenance(struct call *c)
{
    const struct node *n = rest_find_node(c, false);
    const json_t *accepted = json_object_get(c->body, ACCEPT);
    unsigned stopped, processes;
    bool needs_check;

    if (!n)
        return;
    rest_refuse_other_members(c, ACCEPT);
    validate_accepted(c, accepted);
    if (call_refused(c) || !may_start(c, n, accepted))
        return;
    maintenance_count(c->store, n->name, &stopped, &processes);
    /* The warning about an accepted loss is added after the check. */
    needs_check = processes || node_guard_accepts_cluster(accepted, ETCD_GUARD_WAIVER);
    if (c->dry || !needs_check) {
        store_begin(c->store);
        maintenance_start(c->store, n->name, accepted, c->now_ms);
        rest_commit_node(c);
    }
    if (!needs_check)
        return;
    c->checked_node = arena_text(c->arena, str_of(n->name));
    c->checked_accepted = accepted;
    c->finish = c->dry ? finish_planned_start : finish_start;
}

static void change_maintenance(struct call *c, void (*change)(struct store *, const char *, int64_t))
{
    const struct node *n = rest_find_node(c, false);

    if (!n)
        return;
    store_begin(c->store);
    change(c->store, n->name, c->now_ms);
    rest_commit_node(c);
}

void rest_klamm_end_node_maintenance(struct call *c)
{
    change_maintenance(c, maintenance_end);
}

void rest_klamm_cancel_node_maintenance(struct call *c)
{
    change_maintenance(c, maintenance_cancel);
}
