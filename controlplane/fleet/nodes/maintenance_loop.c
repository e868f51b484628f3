#include "controlplane/fleet/nodes/maintenance_loop.h"

#include "common/clock.h"
#include "common/json.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/nodes/maintenance.h"
#include "controlplane/fleet/nodes/node_check.h"
#include "controlplane/fleet/nodes/node_guard.h"
#include "controlplane/fleet/nodes/stop_requests.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/node_state.h"

enum { AGAIN_MS = 250, RETRY_MS_MAX = 2000, RESULT_AGE_MS_MAX = 1000 };

/* The checks for one step of one node. */
struct attempt {
    struct list node; /* fleet->maintenance_attempts */
    struct fleet *fleet;
    char *name;
    enum maintenance_step step;
    struct node_check *check; /* NULL: none is in progress */
    json_t *results;          /* of the last check, until they are used */
    int64_t answered_ms, pause_ms;
};

static void free_attempt(struct attempt *a)
{
    if (a->check)
        node_check_cancel(a->check);
    list_remove(&a->node);
    json_decref(a->results);
    mem_free(a->name);
    mem_free(a);
}

void maintenance_loop_done(struct fleet *f)
{
    while (!list_empty(&f->maintenance_attempts))
        free_attempt(list_item(f->maintenance_attempts.next, struct attempt, node));
    json_decref(f->stop_requests);
}

/* Returns the node's attempt at `step`, and discards one at any other step. */
static struct attempt *find_attempt(struct fleet *f, const char *name, enum maintenance_step step)
{
    list_each (at, &f->maintenance_attempts) {
        struct attempt *a = list_item(at, struct attempt, node);

        if (strcmp(a->name, name) != 0)
            continue;
        if (a->step == step)
            return a;
        free_attempt(a);
        break;
    }
    return NULL;
}

static void on_checked(void *ctx, const json_t *results)
{
    struct attempt *a = ctx;

    a->check = NULL;
    a->results = json_deep_copy(results);
    a->answered_ms = clock_mono_ms();
    marks_add_node(a->fleet->store, store_node(a->fleet->store, str_of(a->name)));
}

/* Returns fresh results, which the caller owns, or NULL after making sure that some will arrive. */
static json_t *take_results(struct fleet *f, const char *name, enum maintenance_step step,
                            const json_t *accepted)
{
    enum admin_operation operation = step == MAINTENANCE_RESTORE ? ADMIN_RESTORE_LEADERS : ADMIN_CHECK_STOP;
    struct attempt *a = find_attempt(f, name, step);
    json_t *results;
    int64_t age_ms;

    if (!a) {
        a = mem_new(struct attempt);
        *a = (struct attempt){ .fleet = f, .name = mem_strdup(name), .step = step };
        list_push(&f->maintenance_attempts, &a->node);
    }
    results = a->results;
    a->results = NULL;
    age_ms = clock_mono_ms() - a->answered_ms;
    if (results && age_ms <= RESULT_AGE_MS_MAX && node_check_is_current(f->store, name, accepted, results)) {
        a->pause_ms += a->pause_ms < RETRY_MS_MAX ? AGAIN_MS / 2 : 0;
        return results;
    }
    json_decref(results);
    if (!a->check && age_ms >= a->pause_ms)
        a->check = node_check_new(f, name, operation, accepted, on_checked, a);
    return NULL;
}

/* The check comes first, because two nodes that were both entering maintenance would wait for each other. */
static void start_if_safe(struct fleet *f, const struct node *n)
{
    const json_t *accepted = f->config->accept_unavailable;
    struct why busy = { "The node is being drained." };
    json_auto_t *results = NULL;
    OWNED_BUF reason = { 0 };

    if (node_state_get(f->store, n->name).drain == NODE_DRAIN_RUNNING ||
        node_guard_check_start(f->store, n->name, &busy)) {
        stop_requests_set_verdict(f, n, false, busy.text);
        return;
    }
    results = take_results(f, n->name, MAINTENANCE_START, accepted);
    if (results && node_guard_judge(results, accepted, true, &reason)) {
        maintenance_start(f->store, n->name, accepted, clock_wall_ms());
        maintenance_set_by_agent(f->store, n->name, true);
    } else if (results) {
        stop_requests_set_verdict(f, n, false, buf_text(&reason));
    }
}

static void stop_if_safe(struct fleet *f, const char *name, enum maintenance_step step)
{
    const json_t *accepted = json_object_get(maintenance_record(f->store, name), "accepted");
    bool brokers = step == MAINTENANCE_STOP_BROKERS;
    OWNED_BUF reason = { 0 };
    struct why busy;
    json_t *results;

    buf_put_text(&reason, "Waiting until the node can be stopped safely.");
    if (node_guard_check_idle(f->store, name, &busy)) {
        buf_printf(&reason, " %s", busy.text);
        maintenance_set_reason(f->store, name, buf_text(&reason));
        return;
    }
    results = take_results(f, name, step, accepted);
    if (!results)
        return;
    if (node_guard_judge(results, accepted, brokers, &reason))
        maintenance_stop_processes(f->store, name, brokers ? PROCESS_BROKER : PROCESS_CONTROLLER);
    else
        maintenance_set_reason(f->store, name, buf_text(&reason));
    json_decref(results);
}

/* Old agents cannot elect leaders. Their brokers are in sync once they are reported as running, and the
 * controller's own leader rebalancing does the rest. */
static void drop_unsupported(json_t *results)
{
    for (size_t i = json_array_size(results); i-- > 0;) {
        const json_t *answer = json_object_get(json_array_get(results, i), "answer");
        const char *error = json_string_value(json_object_get(answer, "error"));

        if (error && strcmp(error, "UNSUPPORTED_VERSION") == 0)
            json_array_remove(results, i);
    }
}

static void finish_if_restored(struct fleet *f, const char *name)
{
    json_t *results = take_results(f, name, MAINTENANCE_RESTORE, NULL);
    OWNED_BUF reason = { 0 };

    if (!results)
        return;
    drop_unsupported(results);
    if (node_guard_is_restored(results, &reason))
        maintenance_finish(f->store, name, NULL, clock_wall_ms());
    else
        maintenance_set_reason(f->store, name, buf_text(&reason));
    json_decref(results);
}

static char *describe_process(const struct process *p, const char *condition)
{
    return mem_printf("%s %d of cluster %s %s%s%s.", p->kind == PROCESS_BROKER ? "Broker" : "Controller",
                      p->node_id, p->cluster->name, condition, p->reason ? ": " : "",
                      p->reason ? p->reason : "");
}

static void take_step(struct fleet *f, const struct node *n, struct maintenance_next next)
{
    bool needs_agent = next.step == MAINTENANCE_STOP_BROKERS || next.step == MAINTENANCE_STOP_CONTROLLERS ||
                       next.step == MAINTENANCE_AWAIT_STOP || next.step == MAINTENANCE_AWAIT_START;
    OWNED_MEM char *text = NULL;

    /* A stop that was sent now would take effect at an unknown time, without a check. */
    if (needs_agent && !node_guard_is_present(n, clock_mono_ms())) {
        maintenance_set_reason(f->store, n->name, "Waiting for the node's agent to connect.");
        return;
    }
    switch (next.step) {
    case MAINTENANCE_IDLE:
        break;
    case MAINTENANCE_START:
        if (node_guard_is_present(n, clock_mono_ms()))
            start_if_safe(f, n);
        break;
    case MAINTENANCE_STOP_BROKERS:
    case MAINTENANCE_STOP_CONTROLLERS:
        stop_if_safe(f, n->name, next.step);
        break;
    case MAINTENANCE_AWAIT_STOP:
    case MAINTENANCE_AWAIT_START:
        text = describe_process(next.process,
                                next.step == MAINTENANCE_AWAIT_STOP ? "is stopping" : "is starting");
        maintenance_set_reason(f->store, n->name, text);
        break;
    case MAINTENANCE_ENTER:
        maintenance_enter(f->store, n->name, clock_wall_ms());
        break;
    case MAINTENANCE_FAIL:
        text = describe_process(next.process, "has failed");
        maintenance_finish(f->store, n->name, text, clock_wall_ms());
        break;
    case MAINTENANCE_RESTORE:
        finish_if_restored(f, n->name);
        break;
    case MAINTENANCE_RELEASE:
        maintenance_release(f->store, n->name, clock_wall_ms());
        break;
    }
}

/* Returns whether the node's agent waits for a maintenance that has not started. */
static bool follow_stop_request(struct fleet *f, const struct node *n)
{
    enum node_maintenance state;

    if (!stop_requests_is_pending(f, n))
        return false;
    state = node_state_get(f->store, n->name).maintenance;
    if (state == NODE_MAINTENANCE_NONE || state == NODE_MAINTENANCE_LEAVING)
        return true;
    stop_requests_set_verdict(f, n, state == NODE_MAINTENANCE_ACTIVE,
                              json_get_text_or_empty(maintenance_record(f->store, n->name), "reason"));
    return false;
}

err_t maintenance_advance(struct fleet *f, const struct node *n, int64_t *ret_again_ms, struct why *reterr)
{
    struct maintenance_next next = maintenance_decide(f->store, n);

    if (follow_stop_request(f, n))
        next.step = MAINTENANCE_START;
    (void)find_attempt(f, n->name, next.step);
    *ret_again_ms = next.step == MAINTENANCE_IDLE ? 0 : AGAIN_MS;
    if (!*ret_again_ms)
        return ERR_OK;
    store_begin(f->store);
    take_step(f, n, next);
    return store_commit(f->store, reterr);
}
