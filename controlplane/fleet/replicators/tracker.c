#include "controlplane/fleet/replicators/tracker.h"

#include "api/replicator/status.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/log.h"
#include "common/printable.h"
#include "controlplane/fleet/liveness.h"
#include "controlplane/fleet/security/ca.h"
#include "controlplane/store/event.h"
#include "controlplane/store/touch.h"

enum {
    CHECK_MS = 900,          /* between the steps whose cost depends on the size of the installation */
    REBUILD_MS = 60000,      /* sessions and policies also depend on the time */
    UNKNOWN_GRACE_MS = 10000, /* a restart of klammd or a move is over sooner, and is no problem */
};

/* One call of tracker_advance. */
struct step {
    struct tracker *t;
    const struct tracker_context *context;
    struct store *store;
    struct replicator *r;
    int64_t now_ms;
    bool has_begun; /* the transaction */
};

struct tracker *tracker_new(int64_t now_ms)
{
    struct tracker *t = mem_new(struct tracker);

    t->assigned_ms = now_ms;
    return t;
}

struct tracker *tracker_free(struct tracker *t)
{
    desired_done(&t->desired);
    process_view_reset(&t->process);
    replicator_history_done(&t->history);
    mem_free(t);
    return NULL;
}

/* Most steps change nothing, and must not lock the database. */
static void begin_change(struct step *p)
{
    if (!p->has_begun)
        store_begin(p->store);
    p->has_begun = true;
}

/* Takes over `detail` and `message`. */
static void record_event(struct step *p, const char *type, json_t *detail, json_t *message)
{
    begin_change(p);
    store_put_event(p->store, p->r->arn, type, detail, "%s", json_string_value(message));
    log_event(LOG_INFO, "replicator_event", "name=%s type=%s", p->r->name, type);
    json_decref(message);
}

static bool is_node_reporting(struct store *s, const struct replicator *r, int64_t now_ms)
{
    return r->host && liveness_is_current(store_node(s, str_of(r->host)), now_ms);
}

bool tracker_has_fresh_status(const struct tracker *t, struct store *s, const struct replicator *r,
                              int64_t now_ms)
{
    return process_view_has_current_status(&t->process, now_ms) && is_node_reporting(s, r, now_ms);
}

static const json_t *get_fresh_status(const struct step *p)
{
    return tracker_has_fresh_status(p->t, p->store, p->r, p->now_ms) ? p->t->process.status : NULL;
}

static bool has_state(const json_t *status, const char *state)
{
    return strcmp(json_get_text_or_empty(status, "state"), state) == 0;
}

static bool is_active(const struct replicator *r)
{
    return r->state != REPLICATOR_DELETING && r->state != REPLICATOR_FAILED;
}

/* --- the spec --- */

static void read_inputs(const struct step *p, int64_t *ret)
{
    const char *ca_pem = ca_bundle(p->context->ca);

    ret[0] = store_revision(p->store);
    ret[1] = store_documents_revision(p->store, DOCUMENT_KINDS_N);
    ret[2] = store_access_revision(p->store);
    ret[3] = (int64_t)(map_hash(0, ca_pem, strlen(ca_pem)) >> 1);
    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        const char *arn = store_replicator_cluster_arn(p->r, side);
        const struct cluster *c = arn ? store_cluster(p->store, str_of(arn)) : NULL;

        ret[4 + side] = c ? c->changes : -1;
    }
}

static void refresh_spec(const struct step *p)
{
    const struct tracker_context *c = p->context;
    const struct role_use use = { c->role_functions, p->store, c->hosts.config, p->r->role_arn, p->r->arn,
                                  clock_wall_ms() };
    struct tracker *t = p->t;
    int64_t inputs[ARRAY_LEN(t->inputs)];
    bool is_due = t->is_outdated || !t->built_ms || p->now_ms - t->built_ms >= REBUILD_MS;

    if (!is_due && p->now_ms - t->checked_ms < CHECK_MS)
        return;
    t->checked_ms = p->now_ms;
    read_inputs(p, inputs);
    if (!is_due && memcmp(inputs, t->inputs, sizeof(inputs)) == 0)
        return;
    INVARIANT(c->role_functions);
    desired_build(&t->desired, &use, c->seal_key, ca_bundle(c->ca), p->r);
    memcpy(t->inputs, inputs, sizeof(inputs));
    t->built_ms = p->now_ms;
    t->is_outdated = false;
}

static void touch_host(struct step *p)
{
    begin_change(p);
    if (p->r->host)
        (void)store_touch_node(p->store, store_node(p->store, str_of(p->r->host)));
}

/* Gives the replicator a new revision if its agent must receive something else than before. */
static void publish_spec(struct step *p)
{
    json_t *desired = is_active(p->r) ? json_incref(p->t->desired.stored) : json_string("stopped");

    if (desired && !json_equal(desired, json_object_get(p->r->fleet, "desired"))) {
        begin_change(p);
        json_object_set(p->r->fleet, "desired", desired);
        store_touch_replicator(p->store, p->r);
    } else if (p->t->was_withheld) {
        touch_host(p);
    }
    p->t->was_withheld = false;
    json_decref(desired);
}

/* --- stateInfo --- */

static void describe_unknown_status(const struct step *p, struct trouble *ret)
{
    const struct trouble *no_node = &p->t->no_node;

    ret->code = TROUBLE_UNKNOWN;
    if (is_node_reporting(p->store, p->r, p->now_ms))
        (void)why(&ret->why, ERR_AGAIN, "The status is unknown, because the process on node %s has not "
                  "reported it yet.", p->r->host);
    else
        (void)why(&ret->why, ERR_AGAIN, "The status is unknown, because node %s is not reporting.%s%s",
                  p->r->host, no_node->code ? " " : "", no_node->code ? no_node->why.text : "");
}

/* klammd's own finding; its code is NULL if there is none. */
static struct trouble find_trouble(const struct step *p, const json_t *status)
{
    const struct tracker *t = p->t;
    struct trouble found = t->no_node, printable = { 0 };

    if (t->desired.trouble.code) {
        found.code = t->desired.trouble.code;
        (void)why(&found.why, ERR_AGAIN, "Replication is stopped. %s", t->desired.trouble.why.text);
    } else if (is_node_reporting(p->store, p->r, p->now_ms) &&
               process_view_is_crashing(&t->process, p->now_ms)) {
        found.code = TROUBLE_CRASHING;
        (void)why(&found.why, ERR_AGAIN, "The process %s on node %s%s%s",
                  t->process.failing_since_ms ? "does not start" : "keeps exiting", p->r->host,
                  *t->process.reason ? ": " : ".", t->process.reason);
    } else if (!status && p->r->host) {
        describe_unknown_status(p, &found);
    } else if (has_state(status, "FENCED")) {
        found.code = TROUBLE_FENCED;
        (void)why(&found.why, ERR_AGAIN, "A process of a newer generation has used the target. klammd is "
                  "restarting replication with a new generation.");
    } else if (json_array_size(json_object_get(status, "problems"))) {
        found.code = NULL; /* a problem of the process matters more than a delayed move */
    }
    printable.code = found.code;
    (void)printable_copy(str_of(found.why.text), sizeof(found.why.text) - 1, printable.why.text);
    return printable;
}

static void keep_start_time(int64_t *since_ms, bool holds, int64_t now_ms)
{
    if (!holds || !*since_ms)
        *since_ms = holds ? now_ms : 0;
}

static void record_history(struct step *p, const struct trouble *own, const json_t *status)
{
    json_t *events = json_array(), *event;
    size_t i;

    replicator_history_note_problems(&p->t->history, p->r, own, status, p->now_ms, events);
    replicator_history_note_cutover(&p->t->history, p->r, status, p->now_ms, events);
    json_array_foreach (events, i, event)
        record_event(p, json_get_text_or_empty(event, "type"), json_incref(json_object_get(event, "detail")),
                     json_incref(json_object_get(event, "message")));
    json_decref(events);
}

/* A message can change every second, so the stateInfo is stored only along with an event. */
static void set_state_info(struct step *p, const json_t *status, bool can_record)
{
    struct tracker *t = p->t;
    const struct trouble own = find_trouble(p, status);
    const json_t *first = json_array_get(json_object_get(status, "problems"), 0);
    bool is_unknown = own.code && strcmp(own.code, TROUBLE_UNKNOWN) == 0, is_brief;

    keep_start_time(&t->unknown_since_ms, is_unknown, p->now_ms);
    is_brief = is_unknown && p->now_ms - t->unknown_since_ms < UNKNOWN_GRACE_MS;
    if (own.code && !(is_brief && p->r->state == REPLICATOR_CREATING)) {
        store_set_text(&p->r->state_code, own.code);
        store_set_text(&p->r->state_message, own.why.text);
    } else {
        store_set_text(&p->r->state_code, json_string_value(json_object_get(first, "code")));
        store_set_text(&p->r->state_message, json_string_value(json_object_get(first, "message")));
    }
    keep_start_time(&t->troubled_since_ms, can_record && (own.code || first), p->now_ms);
    if (can_record)
        record_history(p, own.code && !is_brief ? &own : NULL, status);
}

/* --- decisions --- */

static int64_t measure_since(int64_t since_ms, int64_t now_ms)
{
    return since_ms ? now_ms - since_ms : 0;
}

static const json_t *find_wrong_cluster(const json_t *status)
{
    const json_t *problems = json_object_get(status, "problems");

    for (size_t i = 0; i < json_array_size(problems); i++) {
        enum replicator_problem kind =
            replicator_problem_find(json_get_text_or_empty(json_array_get(problems, i), "code"));

        if (kind == PROBLEM_SOURCE_CLUSTER_ID || kind == PROBLEM_TARGET_CLUSTER_ID)
            return json_array_get(problems, i);
    }
    return NULL;
}

static struct lifecycle_view make_view(const struct step *p)
{
    const struct hosts *hosts = &p->context->hosts;
    const struct process_view *process = &p->t->process;
    const json_t *status = get_fresh_status(p);
    int64_t silent_ms = hosts_measure_silence(hosts, p->r->host, p->now_ms);
    int64_t assigned_ms = p->now_ms - p->t->assigned_ms;
    bool is_superseded = process->newest || has_state(status, "FENCED");

    return (struct lifecycle_view){
        .state = p->r->state,
        .has_spec = p->t->desired.spec != NULL,
        .host = hosts_classify(hosts, p->r->host),
        .assigned_ms = assigned_ms,
        .silent_ms = silent_ms < assigned_ms ? silent_ms : assigned_ms,
        .in_touch_ms = p->now_ms - hosts->cut_off_ms,
        .failing_ms = measure_since(process->failing_since_ms, p->now_ms),
        .troubled_ms = p->r->state_code ? measure_since(p->t->troubled_since_ms, p->now_ms) : 0,
        .is_superseded = is_superseded,
        .is_stopped = process->is_reported && !process->is_listed &&
                      hosts_has_received(hosts, p->r->host, p->r->revision),
        .is_running = has_state(status, "RUNNING"),
        .has_revision = !is_superseded && p->t->desired.spec &&
                        json_integer_value(json_object_get(status, "revision")) == p->r->revision,
        .has_wrong_cluster = find_wrong_cluster(status) != NULL,
    };
}

/* The clock keeps generations rising even if the store was restored from an older backup. */
static int64_t choose_generation(const struct step *p)
{
    int64_t known = p->r->generation > p->t->process.newest ? p->r->generation : p->t->process.newest;
    int64_t now_ms = clock_wall_ms();

    return known < now_ms ? now_ms : clock_after_ms(known, 1);
}

/* `node` is NULL to take the replicator off its node. */
static void assign_node(struct step *p, const char *node)
{
    char *name = node ? mem_strdup(node) : NULL;

    touch_host(p);
    mem_free(p->r->host);
    p->r->host = name;
    if (name)
        p->r->generation = choose_generation(p);
    store_touch_replicator(p->store, p->r);
    process_view_reset(&p->t->process);
    p->t->assigned_ms = p->now_ms;
    p->t->unknown_since_ms = 0;
    log_event(LOG_INFO, "replicator_assigned", "name=%s node=%s generation=%lld", p->r->name,
              name ? name : "none", (long long)p->r->generation);
}

static void stop_process(struct step *p, const char *reason)
{
    record_event(p, "REPLICATOR_STOPPED", json_pack("{s:s}", "node", p->r->host),
                 json_sprintf("The replicator was taken off node %s, because %s.", p->r->host, reason));
    assign_node(p, NULL);
}

static void move_process(struct step *p, const char *reason, bool must_leave)
{
    const struct replicator *r = p->r;
    struct tracker *t = p->t;
    const char *node;

    if (t->no_node.code && p->now_ms - t->attempted_ms < CHECK_MS)
        return;
    t->attempted_ms = p->now_ms;
    t->no_node.code = hosts_choose(&p->context->hosts, r, &node, &t->no_node.why) ? TROUBLE_NO_NODE : NULL;
    if (t->no_node.code) {
        OWNED_MEM char *clause = must_leave ? mem_printf("that node %s", reason) : NULL;

        if (clause)
            stop_process(p, clause);
        return;
    }
    if (r->host)
        record_event(p, "REPLICATOR_MOVED", json_pack("{s:s, s:s}", "fromNode", r->host, "node", node),
                     json_sprintf("The replicator moved to node %s, because node %s %s.", node, r->host,
                                  reason));
    else
        record_event(p, "REPLICATOR_PLACED", json_pack("{s:s}", "node", node),
                     json_sprintf("The replicator was placed on node %s.", node));
    assign_node(p, node);
}

static void follow_placement(struct step *p)
{
    const struct lifecycle_view view = make_view(p);
    const char *reason;
    enum lifecycle_move move = lifecycle_decide_move(&view, &reason);

    if (move == LIFECYCLE_MOVE || move == LIFECYCLE_EVICT) {
        move_process(p, reason, move == LIFECYCLE_EVICT);
        return;
    }
    p->t->no_node.code = NULL;
    if (move == LIFECYCLE_STOP)
        stop_process(p, is_active(p->r) ? "its configuration is unusable" : "its creation has failed");
    else if (move == LIFECYCLE_REASSIGN)
        assign_node(p, p->r->host);
}

static void set_running(struct step *p)
{
    record_event(p, "REPLICATOR_RUNNING", NULL,
                 json_string(p->r->state == REPLICATOR_CREATING ? "The replicator is running."
                                                                : "The new settings are in effect."));
    p->t->is_outdated |= p->r->state == REPLICATOR_CREATING; /* the spec gains expectsState */
    p->r->state = REPLICATOR_RUNNING;
}

static void set_failed(struct step *p)
{
    const json_t *wrong = find_wrong_cluster(get_fresh_status(p));
    struct replicator *r = p->r;

    if (wrong) {
        store_set_text(&r->state_code, json_get_text_or_empty(wrong, "code"));
        store_set_text(&r->state_message, json_get_text_or_empty(wrong, "message"));
    }
    r->state = REPLICATOR_FAILED;
    record_event(p, "REPLICATOR_FAILED", json_pack("{s:s}", "code", r->state_code),
                 json_sprintf("The creation failed. %s", r->state_message));
    publish_spec(p);
    follow_placement(p);
}

/* Returns false if the replicator is to be removed. */
static bool follow_state(struct step *p)
{
    const struct lifecycle_view view = make_view(p);
    enum lifecycle_change change = lifecycle_decide_state(&view);

    if (change == LIFECYCLE_RUN)
        set_running(p);
    else if (change == LIFECYCLE_FAIL)
        set_failed(p);
    return change != LIFECYCLE_FORGET;
}

err_t tracker_advance(struct tracker *t, const struct tracker_context *c, struct replicator *r,
                      int64_t now_ms, enum tracker_result *ret, struct why *reterr)
{
    struct step p = { .t = t, .context = c, .store = c->hosts.store, .r = r, .now_ms = now_ms };

    *ret = TRACKER_UNCHANGED;
    if (store_trouble(p.store)) {
        if (is_active(r) && r->host)
            set_state_info(&p, get_fresh_status(&p), false);
        return ERR_OK;
    }
    if (is_active(r))
        refresh_spec(&p);
    else
        desired_done(&t->desired);
    publish_spec(&p);
    follow_placement(&p);
    if (is_active(r))
        set_state_info(&p, get_fresh_status(&p), true);
    if (!follow_state(&p)) {
        log_event(LOG_INFO, "replicator_deleted", "name=%s", r->name);
        touch_host(&p); /* a new revision also refreshes the firewall policies */
        store_remove_replicator(p.store, r);
        *ret = TRACKER_REMOVED;
    } else if (p.has_begun) {
        store_put_replicator(p.store, r);
        *ret = TRACKER_CHANGED;
    }
    return p.has_begun ? store_commit(p.store, reterr) : ERR_OK;
}
