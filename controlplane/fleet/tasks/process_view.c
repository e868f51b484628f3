#include "controlplane/fleet/tasks/process_view.h"

#include "common/json.h"

void process_view_reset(struct process_view *v)
{
    json_decref(v->status);
    *v = (struct process_view){ 0 };
}

static void note_unknown(struct process_view *v, int64_t reported, int64_t stored)
{
    if (reported > stored && reported > v->newest)
        v->newest = reported;
}

static void count_restarts(struct process_view *v, int64_t restarts, int64_t now_ms)
{
    for (int64_t i = 0; v->is_listed && i < restarts - v->restarts && i < PROCESS_VIEW_CRASHES; i++) {
        memmove(v->restarted_ms, v->restarted_ms + 1, sizeof(v->restarted_ms) - sizeof(*v->restarted_ms));
        v->restarted_ms[PROCESS_VIEW_CRASHES - 1] = now_ms;
    }
    v->restarts = restarts;
}

void process_view_take_report(struct process_view *v, const struct task *t,
                              const struct seen_task *seen, int64_t now_ms, int64_t wall_ms)
{
    v->is_reported = true;
    if (!seen || seen->state != TASK_PROCESS_FAILED)
        v->failing_since_ms = 0;
    else if (!v->failing_since_ms)
        v->failing_since_ms = now_ms;
    if (!seen) {
        v->is_listed = false;
        return;
    }
    count_restarts(v, seen->restarts, now_ms);
    v->is_listed = true;
    v->state = seen->state;
    if (*seen->reason)
        memcpy(v->reason, seen->reason, sizeof(v->reason));
    note_unknown(v, seen->generation, t->generation);
    note_unknown(v, seen->revision, t->revision);
    note_unknown(v, json_get_int(seen->status, "generation"), t->generation);
    note_unknown(v, json_get_int(seen->status, "revision"), t->revision);
    if (!seen->status || json_get_int(seen->status, "generation") != t->generation)
        return;
    store_set_json(&v->status, json_incref(seen->status));
    v->status_ms = now_ms;
    v->status_wall_ms = wall_ms;
}

bool process_view_has_current_status(const struct process_view *v, int64_t now_ms)
{
    return v->status && v->is_listed && v->state == TASK_PROCESS_RUNNING &&
           now_ms - v->status_ms < TASK_STATUS_FRESH_MS;
}

bool process_view_is_crashing(const struct process_view *v, int64_t now_ms)
{
    return v->failing_since_ms ||
           (v->restarted_ms[0] && now_ms - v->restarted_ms[0] < PROCESS_VIEW_CRASH_WINDOW_MS);
}
