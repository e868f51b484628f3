#include "controlplane/health/history.h"

#include <string.h>

#include "common/json.h"

/* Causes that have events of their own, in addition to HEALTH_CHANGED. */
static const struct transition {
    const char *code, *raised, *cleared, *cleared_message;
} transitions[] = {
    { CAUSE_NODE_UNREACHABLE, "NODE_LOST", "NODE_BACK", NULL },
    { CAUSE_PARTITIONS_OFFLINE, "PARTITIONS_OFFLINE", "PARTITIONS_ONLINE", "No partition is offline." },
    { CAUSE_UNDER_MIN_ISR, "PARTITIONS_UNDER_MIN_ISR", "PARTITIONS_MIN_ISR_RESTORED",
      "No partition with a leader is below its minimum ISR." },
    { CAUSE_QUORUM_LOST, "QUORUM_LOST", "QUORUM_RESTORED", "The controller quorum is available again." },
};

void history_init(struct health_history *history, const json_t *recorded)
{
    history->recorded = json_is_object(recorded) ? json_deep_copy(recorded) : json_object();
    history->timers = json_object();
}

void history_done(struct health_history *history)
{
    json_decref(history->recorded);
    json_decref(history->timers);
    *history = (struct health_history){ 0 };
}

static bool has_code(const json_t *cause, const char *code)
{
    return strcmp(json_get_text_or_empty(cause, "code"), code) == 0;
}

static const struct transition *find_transition(const json_t *cause)
{
    for (size_t i = 0; i < ARRAY_LEN(transitions); i++)
        if (has_code(cause, transitions[i].code))
            return &transitions[i];
    return NULL;
}

/* A wait has its own event, and an unknown state either passes or leads to another cause. */
static json_t *index_causes(const struct health *h)
{
    json_t *index = json_object();

    for (size_t i = 0; i < json_array_size(h->causes); i++) {
        json_t *cause = json_array_get(h->causes, i);
        OWNED_MEM char *key = NULL;

        if (health_cause_severity(cause) < HEALTH_WARNING || has_code(cause, CAUSE_CLUSTER_WAITING) ||
            has_code(cause, CAUSE_STATE_UNKNOWN))
            continue;
        key = mem_printf("%s/%s/%s", json_get_text_or_empty(cause, "code"),
                         json_get_text_or_empty(cause, "node"), json_get_text_or_empty(cause, "severity"));
        if (!json_object_get(index, key))
            json_object_set(index, key, cause);
    }
    return index;
}

/* --- timers: {since, doublings, clearedMs}; `since` is present while a change is waiting --- */

static int64_t read_timer(const struct health_history *history, const char *key, const char *member)
{
    return json_integer_value(json_object_get(json_object_get(history->timers, key), member));
}

static void set_timer(struct health_history *history, const char *key, const char *member, int64_t value)
{
    if (!json_object_get(history->timers, key))
        json_object_set_new(history->timers, key, json_object());
    json_object_set_new(json_object_get(history->timers, key), member, json_integer(value));
}

static void cancel_wait(struct health_history *history, const char *key)
{
    json_object_del(json_object_get(history->timers, key), "since");
}

static bool has_waited(struct health_history *history, const char *key, int64_t now_ms, int64_t delay_ms)
{
    if (!json_object_get(json_object_get(history->timers, key), "since"))
        set_timer(history, key, "since", now_ms);
    if (now_ms - read_timer(history, key, "since") < delay_ms)
        return false;
    cancel_wait(history, key);
    return true;
}

static bool was_cleared_recently(const struct health_history *history, const char *key, int64_t now_ms)
{
    int64_t cleared_ms = read_timer(history, key, "clearedMs");

    return cleared_ms && now_ms - cleared_ms < HISTORY_FLAP_MS;
}

static void prune_timers(struct health_history *history, const json_t *present, int64_t now_ms)
{
    const char *key;
    json_t *timer;
    void *next;

    json_object_foreach_safe (history->timers, next, key, timer) {
        if (json_object_get(present, key) || json_object_get(history->recorded, key))
            continue;
        cancel_wait(history, key);
        if (!was_cleared_recently(history, key, now_ms))
            json_object_del(history->timers, key);
    }
}

/* --- transitions --- */

static void add_event(json_t *events, const char *type, json_t *message, json_t *detail)
{
    json_array_append_new(events,
                          json_pack("{s:s, s:o, s:o}", "type", type, "message", message, "detail", detail));
}

static json_t *describe_cause(const json_t *cause)
{
    return json_pack("{s:s, s:O*}", "code", json_get_text_or_empty(cause, "code"), "node",
                     json_object_get(cause, "node"));
}

static int64_t raise_delay_ms(const struct health *h, const json_t *cause)
{
    if (has_code(cause, CAUSE_NODE_UNREACHABLE)) /* it has been silent for LIVENESS_TIMEOUT_MS already */
        return 0;
    if (h->is_planned)
        return HISTORY_PLANNED_MS;
    return health_cause_severity(cause) == HEALTH_CRITICAL ? HISTORY_CRITICAL_MS : HISTORY_WARNING_MS;
}

static void raise_cause(struct health_history *history, const struct health *h, const char *key,
                        const json_t *cause, json_t *events)
{
    const struct transition *t = find_transition(cause);
    int64_t doublings =
        was_cleared_recently(history, key, h->mono_ms) ? read_timer(history, key, "doublings") + 1 : 0;
    json_t *record = json_deep_copy(cause);

    set_timer(history, key, "doublings",
              doublings < HISTORY_DOUBLINGS_MAX ? doublings : HISTORY_DOUBLINGS_MAX);
    json_object_del(record, "message");
    json_object_set_new(history->recorded, key, record);
    if (t)
        add_event(events, t->raised, json_string(json_get_text_or_empty(cause, "message")),
                  describe_cause(cause));
}

static const struct health_member *find_member_on(const struct health *h, const char *node)
{
    for (size_t i = 0; i < h->members_n; i++)
        if (strcmp(h->members[i].process->host, node) == 0 && h->members[i].process->seen != SEEN_GONE &&
            h->members[i].liveness != LIVENESS_REMOVED)
            return &h->members[i];
    return NULL;
}

/* Whether the assessment shows that a cause has ended, rather than lacking the information. */
static bool is_resolved(const struct health *h, const json_t *cause)
{
    const struct health_member *m = find_member_on(h, json_get_text_or_empty(cause, "node"));
    bool is_all_running = h->running[PROCESS_BROKER] == h->all[PROCESS_BROKER] &&
                          h->running[PROCESS_CONTROLLER] == h->all[PROCESS_CONTROLLER];

    if (has_code(cause, CAUSE_NODE_UNREACHABLE))
        return !m || m->liveness == LIVENESS_CURRENT;
    if (h->cluster->state == CLUSTER_DELETING)
        return false;
    for (size_t i = 0; i < h->members_n; i++)
        if (h->members[i].liveness == LIVENESS_AWAITED)
            return false;
    if (has_code(cause, CAUSE_UPLOADS_FAILING) || has_code(cause, CAUSE_UPLOADS_BEHIND))
        return h->uploads.state != UPLOADS_UNKNOWN;
    if (has_code(cause, CAUSE_RESTORE_POINT_OLD) || has_code(cause, CAUSE_RESTORE_POINT_UNKNOWN))
        return h->uploads.restore_age_ms >= 0;
    if (find_transition(cause)) /* older agents send no views */
        return h->view || (is_all_running && !h->has_stale_view && h->quorum != QUORUM_LOST);
    return !m || m->liveness == LIVENESS_CURRENT || m->in_maintenance;
}

/* A node that was removed or no longer hosts the cluster is not back. */
static void announce_cleared(const struct health *h, const json_t *cause, json_t *events)
{
    const struct transition *t = find_transition(cause);
    const char *node = json_get_text_or_empty(cause, "node");

    if (t && t->cleared_message)
        add_event(events, t->cleared, json_string(t->cleared_message), describe_cause(cause));
    else if (t && find_member_on(h, node))
        add_event(events, t->cleared, json_sprintf("The agent of node %s is reporting again.", node),
                  describe_cause(cause));
}

static enum health_severity find_worst(json_t *recorded)
{
    enum health_severity worst = HEALTH_OK;
    const char *key;
    json_t *cause;

    json_object_foreach (recorded, key, cause)
        if (health_cause_severity(cause) > worst)
            worst = health_cause_severity(cause);
    return worst;
}

static void announce_change(struct health_history *history, enum health_severity before, const char *changes,
                            json_t *events)
{
    const char *severity = health_severity_name(find_worst(history->recorded)), *key;
    json_t *causes = json_array(), *cause;

    json_object_foreach (history->recorded, key, cause)
        json_array_append_new(causes, json_deep_copy(cause));
    add_event(events, "HEALTH_CHANGED", json_sprintf("The cluster's health is %s.%s", severity, changes),
              json_pack("{s:s, s:s, s:o}", "severity", severity, "previousSeverity",
                        health_severity_name(before), "causes", causes));
}

json_t *history_step(struct health_history *history, const struct health *h)
{
    enum health_severity before = find_worst(history->recorded);
    json_t *present = index_causes(h), *events = json_array(), *cause;
    OWNED_BUF changes = { 0 };
    const char *key;
    void *next;

    json_object_foreach (present, key, cause) {
        if (json_object_get(history->recorded, key)) {
            cancel_wait(history, key);
        } else if (has_waited(history, key, h->mono_ms, raise_delay_ms(h, cause))) {
            raise_cause(history, h, key, cause, events);
            buf_printf(&changes, " %s", json_get_text_or_empty(cause, "message"));
        }
    }
    json_object_foreach_safe (history->recorded, next, key, cause) {
        const char *node = json_get_text_or_empty(cause, "node");

        if (json_object_get(present, key) || !is_resolved(h, cause)) {
            cancel_wait(history, key);
        } else if (has_waited(history, key, h->mono_ms,
                              (int64_t)HISTORY_CLEAR_MS << read_timer(history, key, "doublings"))) {
            announce_cleared(h, cause, events);
            buf_printf(&changes, " Cleared: %s%s%s (%s).", json_get_text_or_empty(cause, "code"),
                       *node ? " on node " : "", node, json_get_text_or_empty(cause, "severity"));
            set_timer(history, key, "clearedMs", h->mono_ms);
            json_object_del(history->recorded, key);
        }
    }
    if (changes.n)
        announce_change(history, before, buf_text(&changes), events);
    prune_timers(history, present, h->mono_ms);
    json_decref(present);
    return events;
}
