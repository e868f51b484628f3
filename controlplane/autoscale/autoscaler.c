#include "controlplane/autoscale/autoscaler.h"

#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/map.h"
#include "controlplane/autoscale/explain.h"
#include "controlplane/autoscale/observe.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/rebalance.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/reconcile/resize.h"
#include "controlplane/store/elastic.h"
#include "controlplane/store/event.h"

enum {
    TICK_S = 1,
    STALL_MS = 10000,
    REPORT_AGAIN_MS = 3600 * 1000, /* the same obstacle is reported at most this often */
};

struct tracked_cluster {
    struct list node;
    char *uuid;
    bool exists; /* set during a tick */
    struct autoscale_state state;
    int64_t observed_ms;
    int64_t moved_ms;    /* when partitions were last seen moving, by the wall clock */
    char *noted_arn;     /* the last operation whose result `state` has */
    const char *blocked; /* the code of the last SCALING_BLOCKED event since the last step, or NULL */
    int64_t blocked_ms;
};

struct autoscaler {
    struct store *store;
    struct fleet *fleet;
    const struct config *config;
    struct event *timer;
    struct list clusters;
    struct map by_uuid;
};

/* One cluster during one tick. */
struct turn {
    struct autoscaler *as;
    struct act act;
    struct cluster *cluster;
    struct tracked_cluster *tracked;
    const struct serverless_policy *policy;
    struct autoscale_input in;
};

/* Closes the transaction. `o` may be NULL. */
static void commit_with_event(struct turn *t, const char *type, const char *code, const struct operation *o,
                              const char *message)
{
    json_t *detail = json_pack("{s:s, s:i, s:s*}", "code", code, "brokers", t->in.brokers, "operationArn",
                               o ? o->arn : NULL);
    struct why reason;

    store_put_event(t->act.store, t->cluster->arn, type, detail, "%s", message);
    if (store_commit(t->act.store, &reason))
        fleet_stop_broken(&reason);
    log_event(LOG_INFO, "autoscale", "cluster=%s type=%s message=\"%s\"", t->cluster->name, type, message);
    fleet_wake(t->as->fleet);
}

/* `code` is a static text. */
static void report_obstacle(struct turn *t, bool is_adding, const char *code, const char *reason)
{
    struct tracked_cluster *k = t->tracked;
    OWNED_MEM char *message = NULL;
    size_t length = strlen(reason);

    if (k->blocked && strcmp(k->blocked, code) == 0 && t->in.now_ms - k->blocked_ms < REPORT_AGAIN_MS)
        return;
    k->blocked = code;
    k->blocked_ms = t->in.now_ms;
    message = mem_printf("The cluster cannot scale %s from %d brokers: %s%s", is_adding ? "out" : "in",
                         t->in.brokers, reason, length && reason[length - 1] == '.' ? "" : ".");
    store_begin(t->act.store);
    commit_with_event(t, "SCALING_BLOCKED", code, NULL, message);
}

static err_t check_room(const struct turn *t, int32_t brokers, struct why *reterr)
{
    const struct act *a = &t->act;
    struct placement_subnet subnets[ACT_SUBNETS_MAX];
    struct placement p = act_placement(a, t->cluster);
    OWNED_MEM struct placement_node *nodes = p.nodes;
    int32_t added = brokers - t->in.brokers;
    OWNED_MEM struct placed *placed = mem_resize_array(NULL, (size_t)added, sizeof(*placed));
    err_t e = encryption_check_new_volumes(a->store, a->config, t->cluster, a->now_ms, reterr);

    if (e)
        return e;
    p.controllers = 0;
    p.brokers = brokers;
    p.brokers_from = t->in.brokers;
    p.last_id = act_last_broker_id(t->cluster);
    p.subnets = subnets;
    p.subnets_n = act_list_subnets(a, t->cluster, subnets);
    if (p.subnets_n != (unsigned)t->in.zones)
        return why(reterr, ERR_NOT_FOUND, "one of the cluster's subnets is no longer available");
    return placement_new_cluster(&p, placed, reterr);
}

static void start_resize(struct turn *t, int32_t brokers, const char *code, const char *reason)
{
    struct cluster *c = t->cluster;
    struct store *s = t->act.store;
    bool is_adding = brokers > c->brokers_n;
    OWNED_MEM char *message = mem_printf("The cluster is scaling %s from %d to %d brokers: %s.",
                                         is_adding ? "out" : "in", c->brokers_n, brokers, reason);
    struct operation *o;

    store_begin(s);
    o = act_new_operation(&t->act, c, resize_operation_type(c, brokers));
    c->state = CLUSTER_UPDATING;
    resize_plan(c, o, brokers, true, store_next_revision(s));
    json_object_set_new(o->plan, ELASTIC_AUTOMATIC, json_true());
    json_object_set_new(o->plan, "steps", plan_steps(c, o));
    store_put_operation(s, o);
    store_put_cluster(s, c);
    t->tracked->blocked = NULL;
    commit_with_event(t, is_adding ? "SCALING_OUT" : "SCALING_IN", code, o, message);
}

/* Takes a smaller step if the nodes have no room for the whole one. */
static void add_brokers(struct turn *t, int32_t brokers, const char *code, const char *reason)
{
    struct why obstacle = { "" };

    for (; brokers > t->in.brokers; brokers -= t->in.zones) {
        if (check_room(t, brokers, &obstacle) == ERR_OK) {
            start_resize(t, brokers, code, reason);
            return;
        }
    }
    (void)autoscale_note_result(&t->tracked->state, t->policy, AUTOSCALE_ADD, false, t->in.now_ms);
    report_obstacle(t, true, "InsufficientCapacity", obstacle.text);
}

static void remove_brokers(struct turn *t, int32_t brokers, const char *code, const char *reason)
{
    struct why obstacle;

    if (capacity_partitions_fit_on(t->cluster, brokers, &obstacle))
        report_obstacle(t, false, "PartitionLimit", obstacle.text);
    else
        start_resize(t, brokers, code, reason);
}

static void start_rebalance(struct turn *t, const char *code, const char *reason)
{
    OWNED_MEM char *message = mem_printf("The partitions are being rebalanced: %s.", reason);

    store_begin(t->act.store);
    (void)rebalance_want(t->act.store, t->cluster, &(struct rebalance_options){ 0 });
    json_object_set_new(t->cluster->rebalance, ELASTIC_AUTOMATIC, json_true());
    store_put_rebalance(t->act.store, t->cluster);
    commit_with_event(t, "SCALING_REBALANCE", code, NULL, message);
}

/* Unregistering drained brokers is not interrupted, and neither is the removal of new brokers that failed. */
static bool can_interrupt(const struct cluster *c, const struct operation *o)
{
    if (!rebalance_under_way(c) || json_is_true(json_object_get(c->rebalance, "cancel")))
        return false;
    if (!o)
        return rebalance_is_automatic(c);
    return operation_is_automatic(o) && !plan_is_undone(o) &&
           json_equal(json_object_get(o->plan, "wish"), json_object_get(c->rebalance, "id"));
}

static void yield_if_needed(struct turn *t)
{
    const struct operation *o = store_active_operation(t->act.store, t->cluster);
    struct why reason = { "the traffic needs the brokers that were being removed" };
    OWNED_MEM char *message = NULL;
    const char *code = "HighLoad";

    if (!can_interrupt(t->cluster, o))
        return;
    if (observe_other_work(&t->act, t->cluster, &reason))
        code = "OtherWork";
    else if (!o || !json_object_get(o->plan, "remove") || !autoscale_needs_all_brokers(t->policy, &t->in))
        return;
    message = mem_printf("Scaling is being interrupted: %s.", reason.text);
    store_begin(t->act.store);
    rebalance_cancel(t->act.store, t->cluster);
    commit_with_event(t, "SCALING_INTERRUPTED", code, o, message);
}

/* This also restores the back-off after a restart, because the operation is stored. */
static void note_last_result(struct turn *t)
{
    const struct operation *o = t->cluster->newest;
    struct tracked_cluster *k = t->tracked;
    bool was_adding;

    if (!operation_is_automatic(o) || !o->ended_ms || (k->noted_arn && strcmp(k->noted_arn, o->arn) == 0))
        return;
    store_set_text(&k->noted_arn, o->arn);
    was_adding = strcmp(o->type, RESIZE_INCREASE) == 0;
    (void)autoscale_note_result(&k->state, t->policy, was_adding ? AUTOSCALE_ADD : AUTOSCALE_REMOVE,
                                o->state == OPERATION_COMPLETE, t->in.now_ms);
}

static void scale_cluster(struct autoscaler *as, struct cluster *c, struct tracked_cluster *k)
{
    struct turn t = { .as = as, .act = { as->store, as->config, clock_wall_ms() }, .cluster = c, .tracked = k,
                      .policy = &as->config->serverless };
    bool is_moving = c->state != CLUSTER_ACTIVE || rebalance_under_way(c);
    struct autoscale_decision d;
    struct why reason;
    const char *code;

    if (is_moving)
        k->moved_ms = t.act.now_ms;
    else if (k->moved_ms > t.act.now_ms) /* the clock was set back */
        k->moved_ms = 0;
    observe_cluster(&t.act, c, is_moving ? 0 : k->moved_ms, &t.in);
    /* Time during which the cluster was not observed does not count towards a delay. */
    if (t.in.now_ms - k->observed_ms > STALL_MS)
        t.in.is_idle = false;
    k->observed_ms = t.in.now_ms;
    note_last_result(&t);
    yield_if_needed(&t);
    d = autoscale_decide(&k->state, t.policy, &t.in);
    if (!d.cause)
        return;
    code = explain_decision(t.policy, &t.in, &d, &reason);
    switch (d.action) {
    case AUTOSCALE_ADD:
        add_brokers(&t, d.brokers, code, reason.text);
        break;
    case AUTOSCALE_REMOVE:
        remove_brokers(&t, d.brokers, code, reason.text);
        break;
    case AUTOSCALE_REBALANCE:
        start_rebalance(&t, code, reason.text);
        break;
    case AUTOSCALE_NOTHING:
        report_obstacle(&t, d.cause == AUTOSCALE_AT_MAXIMUM || d.cause == AUTOSCALE_NO_BROKER_IDS, code,
                        reason.text);
        break;
    }
}

static struct tracked_cluster *track_cluster(struct autoscaler *as, const struct cluster *c)
{
    struct tracked_cluster *k = map_get_str(&as->by_uuid, str_of(c->uuid));

    if (!k) {
        k = mem_new(struct tracked_cluster);
        k->uuid = mem_strdup(c->uuid);
        list_push(&as->clusters, &k->node);
        (void)map_set(&as->by_uuid, k->uuid, strlen(k->uuid), k);
    }
    k->exists = true;
    return k;
}

/* Frees the clusters that were not tracked since the last call. */
static void forget_untracked(struct autoscaler *as)
{
    list_each (node, &as->clusters) {
        struct tracked_cluster *k = list_item(node, struct tracked_cluster, node);

        if (k->exists) {
            k->exists = false;
            continue;
        }
        (void)map_remove(&as->by_uuid, k->uuid, strlen(k->uuid));
        list_remove(&k->node);
        mem_free(k->uuid);
        mem_free(k->noted_arn);
        mem_free(k);
    }
}

static void on_tick(evutil_socket_t fd, short what, void *ctx)
{
    struct autoscaler *as = ctx;

    (void)fd;
    (void)what;
    list_each (node, store_clusters(as->store)) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (!cluster_is_elastic(c) || c->state == CLUSTER_CREATING || c->state == CLUSTER_DELETING ||
            c->state == CLUSTER_FAILED)
            continue;
        if (store_trouble(as->store))
            return;
        scale_cluster(as, c, track_cluster(as, c));
    }
    forget_untracked(as);
}

struct autoscaler *autoscaler_new(struct event_base *base, struct store *s, struct fleet *f,
                                  const struct config *config)
{
    static const struct timeval interval = { TICK_S, 0 };
    struct autoscaler *as = mem_new(struct autoscaler);

    *as = (struct autoscaler){ .store = s, .fleet = f, .config = config };
    list_init(&as->clusters);
    as->timer = event_new(base, -1, EV_PERSIST, on_tick, as);
    event_add(as->timer, &interval);
    return as;
}

struct autoscaler *autoscaler_free(struct autoscaler *as)
{
    if (!as)
        return NULL;
    event_free(as->timer);
    while (!list_empty(&as->clusters))
        forget_untracked(as);
    map_done(&as->by_uuid);
    mem_free(as);
    return NULL;
}
