#include "controlplane/fleet/tasks/tracker.h"

#include "common/base64.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "common/printable.h"
#include "controlplane/fleet/liveness.h"
#include "controlplane/store/touch.h"

enum {
    CHECK_MS = 900,          /* between the steps whose cost depends on the size of the installation */
    REBUILD_MS = 60000,      /* sessions and policies also depend on the time */
    UNKNOWN_GRACE_MS = 10000, /* a restart of klammd or a move is over sooner, and is no problem */
};

/* One call of tracker_advance. */
struct step {
    struct owner_tracker *tracker;
    const struct task_environment *environment;
    const struct hosts *hosts;
    struct store *store;
    struct task_owner *o;
    int64_t now_ms;
    bool has_begun; /* the transaction */
    char event[64];
};

void desired_done(struct desired *d)
{
    json_decref(d->spec);
    json_decref(d->session);
    mem_free(d->routes);
    *d = (struct desired){ 0 };
}

struct owner_tracker *tracker_attach(struct task_owner *o, const struct task_driver *driver, int64_t now_ms)
{
    if (!o->tracker) {
        o->tracker = mem_new(struct owner_tracker);
        o->tracker->owner = o;
        o->tracker->driver = driver;
        list_init(&o->tracker->due);
    }
    for (int i = o->tasks_n - 1; i >= 0 && !o->tasks[i]->tracker; i--) {
        o->tasks[i]->tracker = mem_new(struct task_tracker);
        o->tasks[i]->tracker->assigned_ms = now_ms;
    }
    return o->tracker;
}

static void detach_task(struct task *t)
{
    if (!t->tracker)
        return;
    if (t->tracker->metrics)
        t->owner->tracker->driver->free_metrics(t->tracker->metrics);
    process_view_reset(&t->tracker->process);
    mem_free(t->tracker);
    t->tracker = NULL;
}

void tracker_detach(struct task_owner *o)
{
    if (!o->tracker)
        return;
    for (int i = 0; i < o->tasks_n; i++)
        detach_task(o->tasks[i]);
    list_remove(&o->tracker->due);
    desired_done(&o->tracker->desired);
    json_decref(o->tracker->stored);
    task_history_done(&o->tracker->history);
    mem_free(o->tracker);
    o->tracker = NULL;
}

/* Most steps change nothing, and must not lock the database. */
static void begin_change(struct step *p)
{
    if (!p->has_begun)
        store_begin(p->store);
    p->has_begun = true;
}

/* For the log. The result is valid until the next call. */
static const char *name_event(struct step *p, const char *suffix)
{
    (void)snprintf(p->event, sizeof(p->event), "%s_%s", p->o->kind->name, suffix);
    return p->event;
}

/* Takes over `detail` and `message`. */
static void store_event(struct step *p, const char *type, json_t *detail, json_t *message)
{
    begin_change(p);
    store_put_owner_event(p->store, p->o, type, detail, json_string_value(message));
    log_event(LOG_INFO, name_event(p, "event"), "name=%s type=%s_%s", p->o->name, p->o->kind->event_prefix,
              type);
    json_decref(message);
}

static bool is_node_reporting(struct store *s, const struct task *t, int64_t now_ms)
{
    return t->host && liveness_is_current(store_node(s, str_of(t->host)), now_ms);
}

const json_t *tracker_get_fresh_status(struct store *s, const struct task *t, int64_t now_ms)
{
    const struct process_view *v = &t->tracker->process;

    return process_view_has_current_status(v, now_ms) && is_node_reporting(s, t, now_ms) ? v->status : NULL;
}

static const json_t *get_fresh_status(const struct step *p, const struct task *t)
{
    return tracker_get_fresh_status(p->store, t, p->now_ms);
}

/* --- the spec --- */

/* By this digest, a restarted klammd recognizes an unchanged spec. It is keyed, so that the store gives no
 * means to test a guessed password. */
static json_t *make_digest(const struct step *p, const struct desired *d)
{
    OWNED_MEM char *spec = json_dumps(d->spec, JSON_COMPACT | JSON_SORT_KEYS);
    OWNED_MEM char *purpose = mem_printf("%s specs", p->o->kind->name);
    uint8_t key[SEAL_KEY_BYTES], partial[SEAL_KEY_BYTES], digest[SEAL_KEY_BYTES];
    OWNED_BUF text = { 0 };

    seal_derive(p->environment->seal_key, str_of(purpose), key);
    seal_derive(key, str_of(spec), partial);
    seal_derive(partial, str_of(d->routes ? d->routes : "none"), digest);
    base64_put(&text, slice_make(digest, sizeof(digest)));
    return json_string(buf_text(&text));
}

static void refresh_spec(const struct step *p)
{
    struct owner_tracker *k = p->tracker;
    struct desired *d = &k->desired;
    int64_t inputs[ARRAY_LEN(k->inputs)];
    bool is_due = k->is_outdated || !k->built_ms || p->now_ms - k->built_ms >= REBUILD_MS;

    if (!is_due && p->now_ms - k->checked_ms < CHECK_MS)
        return;
    k->checked_ms = p->now_ms;
    inputs[0] = store_revision(p->store);
    inputs[1] = store_documents_revision(p->store, DOCUMENT_KINDS_N);
    inputs[2] = store_access_revision(p->store);
    inputs[3] = k->driver->hash_inputs ? k->driver->hash_inputs(p->environment, p->o) : 0;
    if (!is_due && memcmp(inputs, k->inputs, sizeof(inputs)) == 0)
        return;
    desired_done(d);
    k->driver->build_spec(p->environment, p->o, d);
    store_set_json(&k->stored,
                   d->spec ? json_pack("{s:o, s:O*}", "digest", make_digest(p, d), "session", d->session)
                           : NULL);
    memcpy(k->inputs, inputs, sizeof(inputs));
    k->built_ms = p->now_ms;
    k->is_outdated = false;
}

static void touch_host(struct step *p, const struct task *t)
{
    begin_change(p);
    if (t->host)
        (void)store_touch_node(p->store, store_node(p->store, str_of(t->host)));
}

/* Takes over `value`. Returns whether it differs from the previous one. */
static bool update_fleet(struct task_owner *o, const char *key, json_t *value)
{
    bool is_changed = !json_equal(json_object_get(o->fleet, key), value);

    json_object_set_new(o->fleet, key, value);
    return is_changed;
}

/* Gives the tasks a new revision if their agents must receive something else than before. */
static void publish_spec(struct step *p)
{
    const struct task_owner *o = p->o;
    json_t *desired = store_owner_is_active(o) ? json_incref(p->tracker->stored) : json_string("stopped");
    json_t *shape = json_pack("[i, I, I]", o->count, (json_int_t)o->cpus, (json_int_t)o->peak_bytes);
    bool has_shape = json_object_get(o->fleet, "shape");
    bool is_changed = desired && update_fleet(p->o, "desired", desired);

    is_changed |= update_fleet(p->o, "shape", shape) && has_shape;
    for (int i = 0; i < o->tasks_n; i++) {
        struct task *t = o->tasks[i];

        if (is_changed) {
            begin_change(p);
            store_touch_task(p->store, t);
        } else if (t->tracker->was_withheld) {
            touch_host(p, t);
        }
        t->tracker->was_withheld = false;
    }
}

/* --- stateInfo --- */

static void describe_unknown_status(const struct step *p, const struct task *t, struct trouble *ret)
{
    const struct trouble *no_node = &t->tracker->no_node;

    ret->code = TROUBLE_UNKNOWN;
    if (is_node_reporting(p->store, t, p->now_ms))
        (void)why(&ret->why, ERR_AGAIN, "The status is unknown, because the process on node %s has not "
                  "reported it yet.", t->host);
    else
        (void)why(&ret->why, ERR_AGAIN, "The status is unknown, because node %s is not reporting.%s%s",
                  t->host, no_node->code ? " " : "", no_node->code ? no_node->why.text : "");
}

static struct trouble find_task_trouble(const struct step *p, const struct task *t)
{
    const struct process_view *process = &t->tracker->process;
    const char *fenced = p->tracker->driver->fenced_message;
    const json_t *status = get_fresh_status(p, t);
    struct trouble found = t->tracker->no_node;

    if (is_node_reporting(p->store, t, p->now_ms) && process_view_is_crashing(process, p->now_ms)) {
        found.code = TROUBLE_CRASHING;
        (void)why(&found.why, ERR_AGAIN, "The process %s on node %s%s%s",
                  process->failing_since_ms ? "does not start" : "keeps exiting", t->host,
                  *process->reason ? ": " : ".", process->reason);
    } else if (!status && t->host) {
        describe_unknown_status(p, t, &found);
    } else if (json_has_text(status, "state", "FENCED")) {
        found.code = TROUBLE_FENCED;
        (void)why(&found.why, ERR_AGAIN, "%s", fenced ? fenced : "A newer process has replaced this one.");
    } else if (json_array_size(json_object_get(status, "problems"))) {
        found.code = NULL; /* a problem of the process matters more than a delayed move */
    }
    return found;
}

static bool is_unknown(const struct trouble *trouble)
{
    return trouble->code && strcmp(trouble->code, TROUBLE_UNKNOWN) == 0;
}

/* klammd's own finding; its code is NULL if there is none. An unknown status is the least informative. */
static struct trouble find_trouble(const struct step *p)
{
    struct trouble found = p->tracker->desired.trouble, printable = { 0 };

    for (int i = 0; i < p->o->count && (!found.code || is_unknown(&found)); i++) {
        const struct trouble next = find_task_trouble(p, p->o->tasks[i]);

        if (next.code && (!found.code || !is_unknown(&next)))
            found = next;
    }
    printable.code = found.code;
    (void)printable_copy(str_of(found.why.text), sizeof(found.why.text) - 1, printable.why.text);
    return printable;
}

/* Returns a new status with the problems of all tasks. It is RUNNING if each of them is. */
static json_t *merge_statuses(const struct step *p)
{
    json_t *problems = json_array();
    bool is_running = true, is_shortened = false;

    for (int i = 0; i < p->o->count; i++) {
        const json_t *status = get_fresh_status(p, p->o->tasks[i]);
        json_t *own = json_object_get(status, "problems");

        json_array_extend(problems, own);
        is_running &= json_has_text(status, "state", "RUNNING");
        is_shortened |= json_get_int(status, "problemCount") > (json_int_t)json_array_size(own);
    }
    return json_pack("{s:s*, s:I, s:o}", "state", is_running ? "RUNNING" : NULL, "problemCount",
                     (json_int_t)json_array_size(problems) + is_shortened, "problems", problems);
}

static void keep_start_time(int64_t *since_ms, bool holds, int64_t now_ms)
{
    if (!holds || !*since_ms)
        *since_ms = holds ? now_ms : 0;
}

static void record_history(struct step *p, const struct trouble *own, const json_t *status)
{
    json_t *events = json_array(), *event;
    size_t at;

    task_history_note_problems(&p->tracker->history, p->o, own, status, p->now_ms, events);
    for (int i = 0; i < p->o->count && p->tracker->driver->note_status; i++)
        if (get_fresh_status(p, p->o->tasks[i]))
            p->tracker->driver->note_status(p->o->tasks[i], get_fresh_status(p, p->o->tasks[i]), p->now_ms,
                                            events);
    json_array_foreach (events, at, event)
        store_event(p, json_get_text_or_empty(event, "type"), json_incref(json_object_get(event, "detail")),
                    json_incref(json_object_get(event, "message")));
    json_decref(events);
}

/* A message can change every second, so the stateInfo is stored only along with an event. */
static void set_state_info(struct step *p, bool can_record)
{
    struct owner_tracker *k = p->tracker;
    const struct trouble own = find_trouble(p);
    json_auto_t *status = merge_statuses(p);
    const json_t *first = json_array_get(json_object_get(status, "problems"), 0);
    bool is_brief;

    keep_start_time(&k->unknown_since_ms, is_unknown(&own), p->now_ms);
    is_brief = is_unknown(&own) && p->now_ms - k->unknown_since_ms < UNKNOWN_GRACE_MS;
    if (own.code && !(is_brief && p->o->state == OWNER_CREATING)) {
        store_set_text(&p->o->state_code, own.code);
        store_set_text(&p->o->state_message, own.why.text);
    } else {
        store_set_text(&p->o->state_code, json_get_text(first, "code"));
        store_set_text(&p->o->state_message, json_get_text(first, "message"));
    }
    keep_start_time(&k->troubled_since_ms, can_record && (own.code || first), p->now_ms);
    if (can_record)
        record_history(p, own.code && !is_brief ? &own : NULL, status);
}

/* --- placement --- */

static int64_t measure_since(int64_t since_ms, int64_t now_ms)
{
    return since_ms ? now_ms - since_ms : 0;
}

static const json_t *find_fatal_problem(const struct step *p, const struct task *t)
{
    const struct task_driver *driver = p->tracker->driver;

    return driver->find_fatal_problem ? driver->find_fatal_problem(get_fresh_status(p, t)) : NULL;
}

static struct lifecycle_view make_view(const struct step *p, const struct task *t)
{
    const struct process_view *process = &t->tracker->process;
    const json_t *status = get_fresh_status(p, t);
    int64_t silent_ms = hosts_measure_silence(p->hosts, t->host, p->now_ms);
    int64_t assigned_ms = p->now_ms - t->tracker->assigned_ms;
    bool is_superseded = process->newest || json_has_text(status, "state", "FENCED") ||
                         hosts_renew_seat(p->hosts, t).address != t->address;

    return (struct lifecycle_view){
        .state = store_owner_is_active(p->o) && t->index >= p->o->count ? OWNER_DELETING : p->o->state,
        .has_spec = p->tracker->desired.spec != NULL,
        .host = hosts_classify(p->hosts, t),
        .assigned_ms = assigned_ms,
        .silent_ms = silent_ms < assigned_ms ? silent_ms : assigned_ms,
        .in_touch_ms = p->now_ms - p->hosts->cut_off_ms,
        .failing_ms = measure_since(process->failing_since_ms, p->now_ms),
        .troubled_ms = p->o->state_code ? measure_since(p->tracker->troubled_since_ms, p->now_ms) : 0,
        .is_superseded = is_superseded,
        .is_stopped = process->is_reported && !process->is_listed &&
                      hosts_has_received(p->hosts, t->host, t->revision),
        .is_running = json_has_text(status, "state", "RUNNING"),
        .has_revision = !is_superseded && p->tracker->desired.spec && status &&
                        json_get_int(status, "revision") == t->revision,
        .has_fatal_problem = find_fatal_problem(p, t) != NULL,
    };
}

/* The clock keeps generations rising even if the store was restored from an older backup. */
static int64_t choose_generation(const struct task *t)
{
    int64_t known = t->generation > t->tracker->process.newest ? t->generation : t->tracker->process.newest;
    int64_t now_ms = clock_wall_ms();

    return known < now_ms ? now_ms : clock_after_ms(known, 1);
}

/* A zeroed seat takes the task off its node. */
static void assign_seat(struct step *p, struct task *t, struct task_seat seat)
{
    char *address = seat.address ? mem_strdup(seat.address) : NULL; /* it can be the task's own */

    touch_host(p, t);
    store_set_task_host(p->store, t, seat.node);
    t->address = address;
    t->port = seat.port;
    if (t->host)
        t->generation = choose_generation(t);
    store_touch_task(p->store, t);
    process_view_reset(&t->tracker->process);
    t->tracker->assigned_ms = p->now_ms;
    p->tracker->unknown_since_ms = 0;
    log_event(LOG_INFO, name_event(p, "assigned"), "name=%s node=%s generation=%lld", p->o->name,
              t->host ? t->host : "none", (long long)t->generation);
}

static void stop_process(struct step *p, struct task *t, const char *reason)
{
    OWNED_MEM char *subject = store_describe_task(t, p->o->kind->name);

    store_event(p, "STOPPED", json_pack("{s:s}", "node", t->host),
                json_sprintf("The %s was taken off node %s, because %s.", subject, t->host, reason));
    assign_seat(p, t, (struct task_seat){ 0 });
}

static void move_process(struct step *p, struct task *t, const char *reason, bool must_leave)
{
    OWNED_MEM char *subject = store_describe_task(t, p->o->kind->name);
    struct task_tracker *k = t->tracker;
    struct task_seat seat;

    if (k->no_node.code && p->now_ms - k->attempted_ms < CHECK_MS)
        return;
    k->attempted_ms = p->now_ms;
    k->no_node.code = hosts_choose(p->hosts, t, &seat, &k->no_node.why) ? TROUBLE_NO_NODE : NULL;
    if (k->no_node.code) {
        OWNED_MEM char *clause = must_leave ? mem_printf("that node %s", reason) : NULL;

        if (clause)
            stop_process(p, t, clause);
        return;
    }
    if (t->host)
        store_event(p, "MOVED", json_pack("{s:s, s:s}", "fromNode", t->host, "node", seat.node),
                    json_sprintf("The %s moved to node %s, because node %s %s.", subject, seat.node, t->host,
                                 reason));
    else
        store_event(p, "PLACED", json_pack("{s:s}", "node", seat.node),
                    json_sprintf("The %s was placed on node %s.", subject, seat.node));
    assign_seat(p, t, seat);
}

static void follow_placement(struct step *p, struct task *t)
{
    const struct lifecycle_view view = make_view(p, t);
    bool is_active = store_owner_is_active(p->o);
    const char *reason;
    enum lifecycle_move move = lifecycle_decide_move(&view, &reason);

    if (move == LIFECYCLE_MOVE || move == LIFECYCLE_EVICT) {
        OWNED_MEM char *completed =
            view.host == HOST_INCAPABLE ? mem_printf("%s %s", reason, p->o->kind->plural) : NULL;

        move_process(p, t, completed ? completed : reason, move == LIFECYCLE_EVICT);
        return;
    }
    t->tracker->no_node.code = NULL;
    if (move == LIFECYCLE_STOP)
        stop_process(p, t, is_active ? "its configuration is unusable" : "its creation has failed");
    else if (move == LIFECYCLE_REASSIGN)
        assign_seat(p, t, hosts_renew_seat(p->hosts, t));
}

static void place_tasks(struct step *p)
{
    publish_spec(p);
    for (int i = 0; i < p->o->tasks_n; i++)
        follow_placement(p, p->o->tasks[i]);
}

/* --- states --- */

static void set_running(struct step *p)
{
    bool is_new = p->o->state == OWNER_CREATING;

    store_event(p, "RUNNING", NULL,
                is_new ? json_sprintf("The %s is running.", p->o->kind->name)
                       : json_string("The new settings are in effect."));
    p->tracker->is_outdated |= is_new; /* the spec can depend on the state */
    p->o->state = OWNER_RUNNING;
}

static void set_failed(struct step *p, const json_t *fatal)
{
    struct task_owner *o = p->o;

    if (fatal) {
        store_set_text(&o->state_code, json_get_text_or_empty(fatal, "code"));
        store_set_text(&o->state_message, json_get_text_or_empty(fatal, "message"));
    }
    o->state = OWNER_FAILED;
    store_event(p, "FAILED", json_pack("{s:s}", "code", o->state_code),
                json_sprintf("The creation failed. %s", o->state_message));
    place_tasks(p);
}

static enum lifecycle_change decide_state(const struct step *p, const struct task *t)
{
    const struct lifecycle_view view = make_view(p, t);

    return lifecycle_decide_state(&view);
}

/* One task can fail a creation; any other change needs all of them. Returns false if the owner is to be
 * removed. */
static bool follow_state(struct step *p)
{
    struct task_owner *o = p->o;
    int running = 0, gone = 0;

    while (o->tasks_n > o->count && decide_state(p, o->tasks[o->tasks_n - 1]) == LIFECYCLE_FORGET) {
        touch_host(p, o->tasks[o->tasks_n - 1]);
        detach_task(o->tasks[o->tasks_n - 1]);
        store_remove_last_task(p->store, o);
    }
    for (int i = 0; i < o->tasks_n; i++) {
        enum lifecycle_change change = decide_state(p, o->tasks[i]);

        if (change == LIFECYCLE_FAIL) {
            set_failed(p, find_fatal_problem(p, o->tasks[i]));
            return true;
        }
        running += change == LIFECYCLE_RUN;
        gone += change == LIFECYCLE_FORGET;
    }
    if (running == o->tasks_n)
        set_running(p);
    return gone < o->tasks_n;
}

static void remove_owner(struct step *p)
{
    log_event(LOG_INFO, name_event(p, "deleted"), "name=%s", p->o->name);
    for (int i = 0; i < p->o->tasks_n; i++)
        touch_host(p, p->o->tasks[i]); /* a new revision also refreshes the firewall policies */
    tracker_detach(p->o);
    store_remove_owner(p->store, p->o);
}

err_t tracker_advance(struct owner_tracker *tracker, const struct task_environment *e, const struct hosts *h,
                      int64_t now_ms, bool *ret_has_changed, struct why *reterr)
{
    struct step p = { tracker, e, h, e->store, tracker->owner, .now_ms = now_ms };
    bool is_active = store_owner_is_active(p.o);

    *ret_has_changed = false;
    if (store_trouble(p.store)) {
        if (is_active && p.o->tasks[0]->host)
            set_state_info(&p, false);
        return ERR_OK;
    }
    if (is_active)
        refresh_spec(&p);
    else
        desired_done(&tracker->desired);
    place_tasks(&p);
    if (is_active)
        set_state_info(&p, true);
    if (!follow_state(&p))
        remove_owner(&p);
    else if (p.has_begun)
        store_put_owner(p.store, p.o);
    *ret_has_changed = p.has_begun;
    return p.has_begun ? store_commit(p.store, reterr) : ERR_OK;
}
