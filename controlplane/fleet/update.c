/* Updates of a running cluster: each action of the reconciler one transaction. */
#include "common/hex.h"
#include "common/rng.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/fleet/strays.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/store/elastic.h"

const struct operation *act_operation(struct store *s, const struct cluster *c)
{
    bool updated = c->state == CLUSTER_UPDATING || c->state == CLUSTER_REBOOTING;

    return updated ? store_active_operation(s, c) : NULL;
}

void act_new_version(char ret[15])
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    uint8_t bytes[13];

    rng_system(bytes, sizeof(bytes));
    ret[0] = 'K';
    for (int i = 0; i < 13; i++)
        ret[i + 1] = digits[bytes[i] & 31];
    ret[14] = '\0';
}

char *act_new_uuid(void)
{
    uint8_t b[16];

    rng_system(b, sizeof(b));
    b[6] = 0x40 | (b[6] & 15);
    b[8] = 0xa0 | (b[8] & 15);
    return mem_printf("%s-1", hex_format_uuid(b).text);
}

struct operation *act_new_operation(const struct act *a, const struct cluster *c, const char *type)
{
    OWNED_MEM char *uuid = act_new_uuid();
    OWNED_MEM char *arn = mem_printf("arn:aws:kafka:%s:%s:cluster-operation/%s/%s/%s", a->config->region,
                                     a->config->account_id, c->name, c->uuid, uuid);
    struct operation *o = store_operation_new(a->store, arn, c->arn, type);

    o->created_ms = a->now_ms;
    store_put_operation(a->store, o);
    return o;
}

static void new_version(const struct act *a, struct cluster *c)
{
    char version[15];

    act_new_version(version);
    store_set_text(&c->current_version, version);
    store_put_cluster(a->store, c);
}

/* Back in service. A version of its own for every update that changed something, except automatic scaling. */
err_t act_end_update(const struct act *a, struct cluster *c, enum operation_state state, const char *code,
                     const char *message, struct why *reterr)
{
    c->state = CLUSTER_ACTIVE;
    store_set_spec(c, LISTENERS_BEFORE, NULL);
    act_set_state(a->store, c, NULL, NULL);
    if (state == OPERATION_COMPLETE && !operation_is_automatic(store_active_operation(a->store, c)))
        new_version(a, c);
    act_end_operation(a, c, state, code, message);
    return store_commit(a->store, reterr);
}

err_t act_finish(const struct act *a, struct cluster *c, struct why *reterr)
{
    const struct operation *o = store_active_operation(a->store, c);
    const json_t *undoing = o ? json_object_get(o->plan, "undoing") : NULL;
    json_t *release = o ? json_object_get(o->plan, "release") : NULL;
    OWNED_MEM char *code = NULL, *message = NULL;

    store_begin(a->store);
    act_forget_removed(a, c);
    if (!undoing && release)
        store_set_spec(c, "kafkaVersion", json_incref(release));
    if (!undoing)
        return act_end_update(a, c, OPERATION_COMPLETE, NULL, NULL, reterr);
    code = mem_strdup(json_string_value(json_object_get(undoing, "code")));
    message = mem_strdup(json_string_value(json_object_get(undoing, "message")));
    return act_end_update(a, c, OPERATION_FAILED, code, message, reterr);
}

static void ask_anew(const struct act *a, struct process *p, bool restart)
{
    p->wanted = WANTED_RUN;  /* it may have been stopped to get here */
    p->seen = SEEN_STARTING; /* until its agent answers this revision */
    p->proofs = 0;
    store_set_text(&p->reason, NULL);
    act_touch(a->store, p);
    if (restart)
        p->restart = p->revision;
    store_put_process(a->store, p);
}

err_t act_restart(const struct act *a, const struct process *next, struct why *reterr)
{
    store_begin(a->store);
    seats_pin(a->store, next, NULL);
    ask_anew(a, act_stored(a, next), true);
    return store_commit(a->store, reterr);
}

err_t act_on_process(const struct act *a, struct cluster *c, const struct process *next, struct why *reterr)
{
    const struct operation *o = store_active_operation(a->store, c);
    struct process *p = act_stored(a, next);
    OWNED_MEM char *step = plan_step(o, p);

    store_begin(a->store);
    ask_anew(a, p, plan_restarts(o));
    act_set_step(a->store, c, step);
    if (c->state_code && strcmp(c->state_code, "WaitingForBroker") == 0) /* it was about the previous step */
        act_set_state(a->store, c, NULL, NULL);
    return store_commit(a->store, reterr);
}

err_t act_tell(const struct act *a, struct cluster *c, const struct process *p, struct why *reterr)
{
    OWNED_MEM char *message = mem_printf("%s %d on node %s: %s", store_process_kind_name(p->kind), p->node_id,
                                         p->host, p->reason);

    store_begin(a->store);
    act_set_state(a->store, c, "WaitingForBroker", message);
    return store_commit(a->store, reterr);
}

static const char *code_of(enum reconcile_cause cause)
{
    switch (cause) {
    case CAUSE_FAILED:
        return "LaunchFailed";
    case CAUSE_QUIET:
        return "NoProgress";
    case CAUSE_CANCELLED:
        return "Cancelled";
    }
    return "?";
}

/* What was stopped out of order and is not launched again yet. */
static void want_forced(const struct act *a, struct cluster *c)
{
    list_each(node, &c->processes) {
        struct process *p = list_item(node, struct process, node);

        if (p->wanted != WANTED_STOPPED)
            continue;
        p->wanted = WANTED_RUN;
        act_touch(a->store, p);
    }
}

/* A newer revision makes the agent abandon the conversion of a volume, and a restart ends a failure. */
static void abandon_conversion(const struct act *a, struct cluster *c, const struct operation *o)
{
    list_each(node, &c->processes) {
        struct process *p = list_item(node, struct process, node);

        if (plan_encrypts(o) && plan_covers(o, p) && plan_has_touched(o, p) && p->seen != SEEN_RUNNING)
            ask_anew(a, p, p->seen == SEEN_FAILED);
    }
}

/* Why it was to be undone counts, when that does not get to its end. */
err_t act_abort(const struct act *a, struct cluster *c, const struct reconcile_next *next, struct why *reterr)
{
    const struct operation *o = store_active_operation(a->store, c);
    const json_t *undoing = json_object_get(o->plan, "undoing");
    const char *code = json_string_value(json_object_get(undoing, "code"));
    const char *first = json_string_value(json_object_get(undoing, "message"));
    OWNED_MEM char *end = act_describe_end(c, next);
    bool goes_on = !first && !plan_restarts(o);
    OWNED_MEM char *reason =
        mem_printf("%s%s%s", end, goes_on ? "; the agents will still apply the change" : "",
                   plan_is_irreversible(c, o) ? "; the update has reached every broker and stays" : "");
    OWNED_MEM char *message =
        first ? mem_printf("%s, but the rollback did not finish: %s", first, reason) : mem_strdup(reason);
    OWNED_MEM char *kept = mem_strdup(code ? code : code_of(next->cause));

    store_begin(a->store);
    want_forced(a, c);
    abandon_conversion(a, c, o);
    return act_end_update(a, c, OPERATION_FAILED, kept, message, reterr);
}

err_t act_undo(const struct act *a, struct cluster *c, const struct reconcile_next *next, struct why *reterr)
{
    struct operation *o = store_active_operation(a->store, c);
    OWNED_MEM char *reason = act_describe_end(c, next);
    OWNED_MEM char *message = mem_printf("%s; the update was rolled back", reason);

    store_begin(a->store);
    store_replace_spec(c, cluster_spec_merge(c->spec, json_object_get(o->plan, "undo")));
    plan_undo(c, o, store_next_revision(a->store), code_of(next->cause), message);
    store_put_operation(a->store, o);
    act_set_state(a->store, c, "RollingBack", reason);
    return store_commit(a->store, reterr);
}

/* Its agent stops what is wanted stopped whatever others wait for; the plan launches it again. */
err_t act_force(const struct act *a, struct cluster *c, const struct process *forced, struct why *reterr)
{
    struct operation *o = store_active_operation(a->store, c);
    struct process *p = act_stored(a, forced);
    json_t *ids = json_object_get(o->plan, "forced");

    store_begin(a->store);
    if (!ids)
        json_object_set_new(o->plan, "forced", ids = json_array());
    json_array_append_new(ids, json_integer(p->node_id));
    store_put_operation(a->store, o);
    p->wanted = WANTED_STOPPED;
    p->seen = SEEN_STARTING;
    act_touch(a->store, p);
    return store_commit(a->store, reterr);
}

/* As many brokers as the cluster has; those that are there stay where they are. */
static bool place(const struct act *a, struct cluster *c, int32_t from, struct placed *ret,
                  struct why *reterr)
{
    struct placement_subnet subnets[ACT_SUBNETS_MAX];
    struct placement p = act_placement(a, c);
    OWNED_MEM struct placement_node *nodes = p.nodes;

    p.controllers = 0;
    p.brokers_from = from;
    p.last_id = act_last_broker_id(c);
    p.subnets = subnets;
    p.subnets_n = act_list_subnets(a, c, subnets);
    return p.subnets_n && placement_new_cluster(&p, ret, reterr) == ERR_OK;
}

/* No room: the operation ends, and the cluster has as many brokers as before. */
static err_t no_room(const struct act *a, struct cluster *c, int32_t from, const char *reason,
                     struct why *reterr)
{
    store_begin(a->store);
    c->brokers_n = from;
    store_set_spec(c, "numberOfBrokerNodes", json_integer(from));
    return act_end_update(a, c, OPERATION_FAILED, "InsufficientCapacity", reason, reterr);
}

static int32_t brokers_of(const struct cluster *c)
{
    int32_t n = 0;

    list_each(node, &((struct cluster *)(uintptr_t)c)->processes)
        n += list_item(node, struct process, node)->kind == PROCESS_BROKER;
    return n;
}

err_t act_add(const struct act *a, struct cluster *c, int64_t *ret_again_ms, struct why *reterr)
{
    int32_t from = brokers_of(c), n = c->brokers_n - from;
    struct operation *o = store_active_operation(a->store, c);
    OWNED_MEM struct placed *placed = mem_resize_array(NULL, (size_t)n + 1, sizeof(*placed));
    struct why reason = { "one of the cluster's subnets is no longer in klammd.yaml" };
    json_t *ids;

    *ret_again_ms = strays_are_unknown(a->store, &reason) ? STRAYS_AGAIN_MS : 0;
    if (*ret_again_ms)
        return ERR_OK;
    ids = json_array();
    if (!place(a, c, from, placed, &reason)) {
        json_decref(ids);
        return no_room(a, c, from, reason.text, reterr);
    }
    store_begin(a->store);
    for (int32_t i = 0; i < n; i++) {
        act_add_process(a, c, &placed[i]);
        json_array_append_new(ids, json_integer(placed[i].node_id));
    }
    json_object_set_new(o->target, "brokerCountUpdateInfo", json_pack("{s:o}", "createdBrokerIds", ids));
    store_put_operation(a->store, o);
    act_set_step(a->store, c, "LAUNCH_BROKERS");
    return store_commit(a->store, reterr);
}
