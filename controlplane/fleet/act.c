#include "controlplane/fleet/act.h"

#include <arpa/inet.h>

#include "common/clock.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/network/reach.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/fleet/nodes/maintenance.h"
#include "controlplane/fleet/objects/restore_nodes.h"
#include "controlplane/fleet/security/identities.h"
#include "controlplane/fleet/strays.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/reconcile/wish.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/touch.h"

enum { AGAIN_MS = 1000 };

/* The node's newest revision follows its processes', so that its agent is told. */
void act_touch(struct store *s, struct process *p)
{
    store_touch_process(s, p);
}

void act_end_operation(const struct act *a, const struct cluster *c, enum operation_state state,
                          const char *code, const char *message)
{
    struct operation *o = store_active_operation(a->store, c);

    if (!o)
        return;
    o->state = state;
    o->ended_ms = a->now_ms;
    if (state == OPERATION_COMPLETE)
        store_set_text(&o->step, NULL);
    store_set_text(&o->error_code, code);
    store_set_text(&o->error_message, message);
    store_put_operation(a->store, o);
}

/* The cluster's state, with a reason or (NULL) without. */
void act_set_state(struct store *s, struct cluster *c, const char *code, const char *message)
{
    store_set_text(&c->state_code, code);
    store_set_text(&c->state_message, message);
    store_put_cluster(s, c);
}

void act_set_step(struct store *s, const struct cluster *c, const char *step)
{
    struct operation *o = store_active_operation(s, c);

    if (!o)
        return;
    o->state = OPERATION_IN_PROGRESS;
    store_set_text(&o->step, step);
    store_put_operation(s, o);
}

static bool address_taken(void *ctx, uint32_t address)
{
    struct store *s = ctx;
    struct in_addr a = { htonl(address) };
    char text[INET_ADDRSTRLEN];

    inet_ntop(AF_INET, &a, text, sizeof(text));
    list_each(node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        list_each(at, &c->processes)
            if (strcmp(list_item(at, struct process, node)->address, text) == 0)
                return true;
    }
    return strays_have_address(s, text);
}

static bool address_taken_or_on_node(void *ctx, uint32_t address)
{
    struct in_addr a = { htonl(address) };
    char text[INET_ADDRSTRLEN];

    return address_taken(ctx, address) ||
           reach_is_node_address(ctx, inet_ntop(AF_INET, &a, text, sizeof(text)));
}

struct placement_subnet act_get_subnet(const struct act *a, const char *id)
{
    struct placement_subnet result = { .id = id ? id : "" };
    struct vpc_subnet s;
    struct cidr pool;

    if (!vpcs_find_subnet(a->store, a->config, id, &s))
        result.closed = "no longer in klammd.yaml";
    else if (!vpcs_find_address_pool(a->config, &s, &pool))
        result.closed = "in a zone that is no longer in klammd.yaml";
    else if (!reach_is_reserved(a->config, &s))
        result.closed = "not within brokers.address_ranges of klammd.yaml";
    else
        result = (struct placement_subnet){ s.id, s.zone, pool.network, pool.mask, NULL };
    return result;
}

unsigned act_list_subnets(const struct act *a, const struct cluster *c, struct placement_subnet *ret)
{
    const json_t *ids = cluster_get_spec(c)->subnets;
    unsigned n = 0;

    for (; n < json_array_size(ids) && n < ACT_SUBNETS_MAX; n++)
        ret[n] = act_get_subnet(a, json_string_value(json_array_get(ids, n)));
    return n;
}

void act_add_process(const struct act *a, struct cluster *c, const struct placed *placed)
{
    struct process *p = store_process_new(c, placed->controller ? PROCESS_CONTROLLER : PROCESS_BROKER,
                                          placed->node_id);
    struct in_addr address = { htonl(placed->address) };
    char text[INET_ADDRSTRLEN];

    store_set_text(&p->address, inet_ntop(AF_INET, &address, text, sizeof(text)));
    placement_set_host(p, placed->host);
    store_set_text(&p->zone, placed->zone);
    store_set_text(&p->subnet_id, placed->subnet_id);
    p->added_ms = a->now_ms;
    if (a->config->network == CONFIG_HOST)
        seats_give(a->store, a->config, p);
    act_touch(a->store, p);
}

/* Fails the cluster with the code `failure`, or with NULL waits. A cluster that has served always waits. */
static err_t act_no_place(const struct act *a, struct cluster *c, const char *reason, const char *failure,
                          int64_t *ret_again_ms, struct why *reterr)
{
    *ret_again_ms = failure ? 0 : AGAIN_MS;
    if (!failure && c->state_message && strcmp(c->state_message, reason) == 0)
        return ERR_OK;
    store_begin(a->store);
    if (failure) {
        c->state = CLUSTER_FAILED;
        act_end_operation(a, c, OPERATION_FAILED, failure, reason);
    }
    act_set_state(a->store, c, failure ? failure : "WaitingForCapacity", reason);
    return store_commit(a->store, reterr);
}

/* Its `nodes` are the caller's to free. */
struct placement act_placement(const struct act *a, const struct cluster *c)
{
    const struct cluster_spec *spec = cluster_get_spec(c);
    struct placement p = {
        .controllers = CONTROLLERS, .brokers = c->brokers_n, .instance_type = spec->type_name,
        .broker = capacity_of_broker(spec), .controller = capacity_of_controller(),
        .address_taken = reach_applies(a->store, a->config, c) ? address_taken_or_on_node : address_taken,
        .ctx = a->store,
    };

    p.nodes = capacity_nodes(a->store, a->config, c, &p.nodes_n);
    seats_count_free(a->store, a->config, &p);
    restore_nodes_close_disconnected(a->store, c, &p);
    return p;
}

static bool place_all(const struct act *a, struct cluster *c, struct placed *ret, struct why *reterr)
{
    struct placement_subnet subnets[ACT_SUBNETS_MAX];
    struct placement p = act_placement(a, c);
    OWNED_MEM struct placement_node *nodes = p.nodes;

    if (strays_are_unknown(a->store, reterr))
        return false;
    p.subnets = subnets;
    p.subnets_n = act_list_subnets(a, c, subnets);
    return placement_new_cluster(&p, ret, reterr) == ERR_OK;
}

static err_t act_place(const struct act *a, struct cluster *c, int64_t waited_ms, int64_t *ret_again_ms,
                       struct why *reterr)
{
    size_t n = CONTROLLERS + (size_t)c->brokers_n;
    OWNED_MEM struct placed *placed = mem_resize_array(NULL, n, sizeof(*placed));
    bool late = waited_ms > RECONCILE_PLACE_MS_MAX;
    struct why reason;
    err_t e = reach_check_cluster(a->store, a->config, c, clock_mono_ms() - waited_ms, &reason);

    if (e)
        return act_no_place(a, c, reason.text, late || e != ERR_AGAIN ? "SubnetUnavailable" : NULL,
                            ret_again_ms, reterr);
    if (!place_all(a, c, placed, &reason))
        return act_no_place(a, c, reason.text, late ? "InsufficientCapacity" : NULL, ret_again_ms, reterr);
    store_begin(a->store);
    act_set_state(a->store, c, NULL, NULL);
    for (size_t i = 0; i < n; i++)
        act_add_process(a, c, &placed[i]);
    act_set_step(a->store, c, "LAUNCH_BROKERS");
    return store_commit(a->store, reterr);
}

static err_t act_activate(const struct act *a, struct cluster *c, struct why *reterr)
{
    store_begin(a->store);
    c->state = CLUSTER_ACTIVE;
    act_set_state(a->store, c, NULL, NULL);
    act_end_operation(a, c, OPERATION_COMPLETE, NULL, NULL);
    return store_commit(a->store, reterr);
}

static char *describe_quiet(const struct cluster *c, const struct reconcile_next *next)
{
    const struct process *p = next->process;
    long long quiet_s = next->quiet_ms / 1000;
    const char *reason;

    if (p)
        return mem_printf("%s %d on node %s is not running, and has made no progress for %lld s (%s)",
                          store_process_kind_name(p->kind), p->node_id, p->host, quiet_s,
                          p->reason ? p->reason : store_seen_name(p->seen));
    (void)rebalance_state_of(c, json_integer_value(json_object_get(c->rebalance, "id")), &reason);
    return mem_printf("the operation has made no progress for %lld s%s%s", quiet_s, *reason ? ": " : "",
                      reason);
}

char *act_describe_end(const struct cluster *c, const struct reconcile_next *next)
{
    const struct process *p = next->process;

    if (next->cause == CAUSE_CANCELLED)
        return mem_strdup("the operation was cancelled");
    if (next->cause == CAUSE_QUIET || !p)
        return describe_quiet(c, next);
    return mem_printf("%s %d on node %s: %s", store_process_kind_name(p->kind), p->node_id, p->host,
                      p->reason ? p->reason : "failed for an unknown reason");
}

static err_t act_fail(const struct act *a, struct cluster *c, const struct reconcile_next *next,
                      struct why *reterr)
{
    OWNED_MEM char *message = act_describe_end(c, next);
    const char *code = next->cause == CAUSE_FAILED ? "LaunchFailed" : "LaunchTimeout";

    store_begin(a->store);
    c->state = CLUSTER_FAILED;
    act_set_state(a->store, c, code, message);
    act_end_operation(a, c, OPERATION_FAILED, code, message);
    return store_commit(a->store, reterr);
}

static err_t act_tombstone(const struct act *a, struct cluster *c, struct why *reterr)
{
    store_begin(a->store);
    list_each(node, &c->processes) {
        struct process *p = list_item(node, struct process, node);

        if (p->wanted == WANTED_GONE)
            continue;
        p->wanted = WANTED_GONE;
        act_touch(a->store, p);
    }
    act_set_step(a->store, c, "REMOVE_BROKERS");
    return store_commit(a->store, reterr);
}

static err_t act_forget(const struct act *a, struct cluster *c, struct why *reterr)
{
    store_begin(a->store);
    act_end_operation(a, c, OPERATION_COMPLETE, NULL, NULL);
    /* The nodes' lists change, so their agents may forget the processes too. */
    list_each(node, &c->processes) {
        struct node *n = store_node(a->store, str_of(list_item(node, struct process, node)->host));

        if (!n)
            continue;
        n->revision = store_next_revision(a->store);
        store_put_node(a->store, n);
    }
    identities_forget(a->store, c);
    seats_forget(a->store, c);
    store_remove_cluster(a->store, c);
    return store_commit(a->store, reterr);
}

static err_t act_say(const struct act *a, struct cluster *c, const struct process *waits_for,
                     struct why *reterr)
{
    OWNED_MEM char *message = NULL;

    if (waits_for)
        message = mem_printf("Waiting for the disconnected agent of node %s (zone %s), which hosts %s %d.",
                             waits_for->host, waits_for->zone, store_process_kind_name(waits_for->kind),
                             waits_for->node_id);
    store_begin(a->store);
    act_set_state(a->store, c, waits_for ? RECONCILE_WAITING : NULL, message);
    return store_commit(a->store, reterr);
}

struct process *act_stored(const struct act *a, const struct process *p)
{
    OWNED_MEM char *id = store_process_id(p);

    return store_process(a->store, str_of(id));
}

static err_t act_heal(const struct act *a, struct cluster *c, const struct process *lost, struct why *reterr)
{
    OWNED_MEM char *message =
        mem_printf("Node %s was removed; its %s %d will be replaced on another node in zone %s.", lost->host,
                   store_process_kind_name(lost->kind), lost->node_id, lost->zone);

    store_begin(a->store);
    c->state = CLUSTER_HEALING;
    act_set_state(a->store, c, "NodeRemoved", message);
    return store_commit(a->store, reterr);
}

/* With its id and its address; nothing of what it was counts any more. */
static err_t act_replace(const struct act *a, struct cluster *c, const struct process *lost,
                         int64_t *ret_again_ms, struct why *reterr)
{
    struct process *p = act_stored(a, lost);
    struct placement placement = act_placement(a, c);
    OWNED_MEM struct placement_node *nodes = placement.nodes;
    OWNED_MEM char *message = NULL;
    struct placement_node *to;
    struct why reason;

    if (placement_choose(&placement, p->zone, p->kind == PROCESS_CONTROLLER, p->node_id, &to, &reason))
        return act_no_place(a, c, reason.text, NULL, ret_again_ms, reterr);
    message = mem_printf("%s %d is being recreated on node %s, because node %s was removed.",
                         p->kind == PROCESS_BROKER ? "Broker" : "Controller", p->node_id, to->name, p->host);
    store_begin(a->store);
    seats_move(a->store, a->config, p, to->name);
    store_set_text(&p->reason, NULL);
    p->seen = SEEN_NOTHING;
    act_touch(a->store, p);
    act_set_state(a->store, c, "NodeRemoved", message);
    return store_commit(a->store, reterr);
}

static err_t act_write_off(const struct act *a, const struct process *lost, struct why *reterr)
{
    struct process *p = act_stored(a, lost);

    store_begin(a->store);
    p->seen = plan_rests_as(p);
    store_put_process(a->store, p);
    return store_commit(a->store, reterr);
}

err_t act_on(const struct act *a, struct cluster *c, const struct reconcile_next *next, int64_t *ret_again_ms,
             struct why *reterr)
{
    *ret_again_ms = next->again_ms;
    switch (next->action) {
    case RECONCILE_NOTHING:
        break;
    case RECONCILE_PLACE:
        return act_place(a, c, next->quiet_ms, ret_again_ms, reterr);
    case RECONCILE_ACTIVATE:
        return act_activate(a, c, reterr);
    case RECONCILE_FAIL:
        return act_fail(a, c, next, reterr);
    case RECONCILE_TOMBSTONE:
        return act_tombstone(a, c, reterr);
    case RECONCILE_FORGET:
        return act_forget(a, c, reterr);
    case RECONCILE_HEAL:
        return act_heal(a, c, next->process, reterr);
    case RECONCILE_REPLACE:
        return act_replace(a, c, next->process, ret_again_ms, reterr);
    case RECONCILE_WRITE_OFF:
        return act_write_off(a, next->process, reterr);
    case RECONCILE_SAY:
    case RECONCILE_UNSAY:
        return act_say(a, c, next->process, reterr);
    case RECONCILE_ADD:
        return act_add(a, c, ret_again_ms, reterr);
    case RECONCILE_TOUCH:
        return act_on_process(a, c, next->process, reterr);
    case RECONCILE_TELL:
        return act_tell(a, c, next->process, reterr);
    case RECONCILE_UNDO:
        return act_undo(a, c, next, reterr);
    case RECONCILE_ABORT:
        return act_abort(a, c, next, reterr);
    case RECONCILE_PROVE:
        act_stored(a, next->process)->proven = next->process->restart;
        break;
    case RECONCILE_FORCE:
        return act_force(a, c, next->process, reterr);
    case RECONCILE_UNWISH:
        return act_unwish(a, c, reterr);
    case RECONCILE_STAY:
        return act_stay(a, c, next, reterr);
    case RECONCILE_MOVE:
        return act_move(a, c, reterr);
    case RECONCILE_STOP:
        return act_stop(a, c, reterr);
    case RECONCILE_RETURN:
        return act_return(a, c, reterr);
    case RECONCILE_REMOVE:
        return act_remove(a, c, reterr);
    case RECONCILE_DEREGISTER:
        return act_deregister(a, c, reterr);
    case RECONCILE_RAISE:
        return act_raise(a, c, reterr);
    case RECONCILE_GIVE_UP:
        return act_give_up(a, c, reterr);
    case RECONCILE_FINISH:
        return act_finish(a, c, reterr);
    case RECONCILE_RESTART:
        return act_restart(a, next->process, reterr);
    }
    return ERR_OK;
}

/* What is waited for in an update is told as it changes. */
static bool another_reason(const struct process *p, const char *reason)
{
    bool updated = p->cluster->state == CLUSTER_UPDATING || p->cluster->state == CLUSTER_REBOOTING;

    return updated && p->seen == SEEN_STARTING && reason && (!p->reason || strcmp(p->reason, reason) != 0);
}

/* The process of `n` that is reported about; NULL: there is none. One that has moved here is its own. */
static struct process *reported(const struct act *a, const struct node *n, const struct seen_process *s,
                                bool *stored)
{
    struct process *p = store_process(a->store, str_of(s->id));

    if (p && strays_has_moved(a, p, n, s)) {
        if (!*stored)
            store_begin(a->store);
        *stored = true;
        strays_move(a, p, n);
    }
    return p && strcmp(p->host, n->name) == 0 ? p : NULL;
}

/* Whether a valid, fresh report has news. */
static bool is_news(const struct process *p, const struct seen_process *s, enum process_seen *ret)
{
    return store_seen_parse(s->state, ret) && reconcile_accepts(p, s->revision, *ret) &&
           (*ret != p->seen || another_reason(p, s->reason));
}

static void note_figures(struct process *p, const struct seen_process *s)
{
    if (!s->figures.at_ms)
        return;
    if (!p->hour)
        p->hour = mem_new(struct hour);
    hour_note(p->hour, clock_wall_ms(), &s->figures);
}

/* Usage changes in nearly every report, which must not wake the reconcilers each time. */
enum { USAGE_WAKE_STEPS = 1000 };

/* How full it is; true when somebody acts on it. */
bool act_note_usage(struct process *p, const struct seen_process *s)
{
    int64_t step = s->total_bytes / USAGE_WAKE_STEPS + 1;
    bool has_moved = p->used_bytes / step != s->used_bytes / step || p->total_bytes != s->total_bytes;

    note_figures(p, s);
    if (!s->total_bytes)
        return false;
    p->replicas = s->replicas;
    p->used_bytes = s->used_bytes;
    p->total_bytes = s->total_bytes;
    forecast_note(&p->forecast, clock_mono_ms(), p->used_bytes);
    return has_moved && json_object_get(p->cluster->scaling, "policy") != NULL;
}

/* True when that changes. */
static bool note_ahead(struct process *p, const struct seen_process *s)
{
    bool before = p->ahead;

    if (s->revision == p->revision)
        p->ahead = s->ahead || seats_is_pinned(p->cluster->store, p);
    return p->ahead != before;
}

/* True when it has other files than before. */
static bool note_files(struct process *p, const struct seen_process *s)
{
    bool news = s->files_revision != p->files_revision || s->applied_revision != p->applied_revision ||
                s->confirms != p->confirms;

    p->applied_revision = s->applied_revision;
    p->confirms = s->confirms;
    p->files_revision = s->files_revision;
    return news;
}

bool act_is_newer(const struct act *a, const struct process *p, const struct seen_process *s)
{
    return s->revision > p->revision && store_has_given(a->store, s->revision);
}

/* True when what is stored of the process changes. What an old backup has of it is asked for again, as the
 * newest; what runs with anything else says so then (note_ahead). */
static bool take_seen(const struct act *a, struct process *p, const struct seen_process *s, bool *stored)
{
    bool again = act_is_newer(a, p, s), gone = strcmp(s->state, "gone") == 0, before = *stored;
    enum process_seen seen = SEEN_STARTING;

    if (again && s->going) /* what becomes of it, the next report tells */
        return false;
    p->cluster->lives |= !gone;
    p->buried &= gone;
    if (again && gone && strays_bury(a, p, stored))
        return *stored && !before;
    if (!again && !is_news(p, s, &seen))
        return false;
    if (!*stored)
        store_begin(a->store);
    *stored = true;
    p->seen = seen;
    p->proofs = 0; /* it was not there perhaps when it was asked */
    store_set_text(&p->reason, again ? NULL : s->reason);
    if (again && !gone)
        strays_keep_drained(p);
    if (again && (strcmp(s->state, "running") == 0 || strcmp(s->state, "starting") == 0))
        maintenance_end_outdated(a->store, p->host, a->now_ms);
    if (again)
        act_touch(a->store, p);
    else
        store_put_process(a->store, p);
    return true;
}

err_t act_report(const struct act *a, const struct node *n, const json_t *processes, bool *ret_changed,
                 struct why *reterr)
{
    json_t *strays = NULL;
    bool stored = false;
    err_t e;

    *ret_changed = false;
    for (size_t i = 0; i < json_array_size(processes); i++) {
        struct seen_process s;
        struct process *p;

        if (seen_decode(json_array_get(processes, i), &s, NULL))
            continue;
        p = reported(a, n, &s, &stored);
        if (p) {
            *ret_changed |= restore_nodes_has_news(p, s.reason);
            store_set_text(&p->said, s.reason);
            p->throughput = s.throughput;
            *ret_changed |= act_note_usage(p, &s) | note_ahead(p, &s) | note_files(p, &s);
        } else {
            strays_note(a->store, &strays, json_array_get(processes, i));
        }
        if (p && take_seen(a, p, &s, &stored))
            *ret_changed = true;
        seen_done(&s);
    }
    *ret_changed |= stored;
    e = stored ? store_commit(a->store, reterr) : ERR_OK;
    if (!e)
        e = strays_keep(a, n, strays, ret_changed, reterr);
    if (*ret_changed)
        marks_add_node_and_clusters(a->store, n);
    return e;
}

err_t act_facts(const struct act *a, struct node *n, const struct node_facts *f, bool *ret_changed,
                struct why *reterr)
{
    bool seated = a->config->network == CONFIG_HOST, known = seats_knows(a->store, n->name);
    err_t e = seated ? seats_take(a->store, n, f, reterr) : ERR_OK;

    if (e)
        return e;
    memcpy(n->limits, f->limits, sizeof(n->limits));
    memcpy(n->volumes, f->volumes, sizeof(n->volumes));
    *ret_changed = n->cpus != f->cpus || n->memory_bytes != f->memory_bytes || n->disk_bytes != f->disk_bytes;
    if (!*ret_changed) {
        *ret_changed = !known && seats_knows(a->store, n->name);
        return ERR_OK;
    }
    store_begin(a->store);
    n->cpus = f->cpus;
    n->memory_bytes = f->memory_bytes;
    n->disk_bytes = f->disk_bytes;
    marks_note_node_change(a->store, n->name);
    store_put_node(a->store, n);
    return store_commit(a->store, reterr);
}

/* What was on it runs no more: nobody will say so, and until it is placed anew it counts as away. */
static void stop_counting_on(const struct act *a, const struct node *n)
{
    for (struct process *p = placement_first_on(a->store, n->name); p; p = p->next_on_host) {
        if (p->seen == SEEN_GONE)
            continue;
        p->seen = SEEN_STOPPED;
        store_put_process(a->store, p);
    }
}

err_t act_remove_node(const struct act *a, struct node *n, struct why *reterr)
{
    if (n->removed_ms)
        return ERR_OK;
    store_begin(a->store);
    stop_counting_on(a, n);
    n->removed_ms = a->now_ms;
    n->revision = store_next_revision(a->store);
    store_put_node(a->store, n);
    return store_commit(a->store, reterr);
}
