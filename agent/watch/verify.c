#include "agent/watch/verify.h"

#include <stdio.h>
#include <string.h>

#include "common/json.h"

static const char *get_incarnation(const json_t *status)
{
    const char *text = json_string_value(json_object_get(status, "incarnation"));

    return text ? text : "";
}

json_t *verify_read_problems(const json_t *status)
{
    return replica_problems_new(json_object_get(status, "problemCounts"),
                                json_object_get(status, "problems"));
}

void verify_begin(struct verify *v, const struct verify_progress *from, int64_t mono_ms)
{
    verify_progress_done(&v->progress);
    *v = (struct verify){ .progress = *from, .heard_ms = mono_ms, .progressed_ms = mono_ms };
}

bool verify_is_active(const struct verify *v)
{
    return v->progress.id && !verify_progress_is_over(&v->progress);
}

static bool try_to_start(struct verify *v, const struct verify_view *view)
{
    struct verify_progress *p = &v->progress;

    if (view->is_ready && view->accepts_signal && view->status) {
        p->state = VERIFY_RUNNING;
        p->pid = view->pid;
        p->signalled_ms = view->wall_ms;
        p->repairs_before = json_get_int(view->status, "repairCount");
        (void)snprintf(p->incarnation, sizeof(p->incarnation), "%s", get_incarnation(view->status));
        v->heard_ms = v->progressed_ms = view->mono_ms;
        return true;
    }
    if (view->is_ready && !view->accepts_signal)
        verify_progress_give_up(p, "the broker runs an older release that cannot verify replicas; upgrade "
                                   "and restart it");
    else if (view->mono_ms - v->heard_ms >= VERIFY_START_MS)
        verify_progress_give_up(p, view->is_ready ? "the broker has written no status file; check its disk"
                                                  : "the broker is not running");
    return false;
}

static void finish_when_settled(struct verify *v, const struct verify_view *view)
{
    json_t *problems = verify_read_problems(view->status);
    bool may_recover = replica_problems_count(problems, PROBLEM_DAMAGED) > 0;

    if (!problems) {
        verify_progress_give_up(&v->progress, "the broker's status file is malformed");
    } else if (may_recover && view->mono_ms - v->progressed_ms < VERIFY_SETTLE_MS) {
        json_decref(problems);
    } else {
        v->progress.state = VERIFY_FINISHED;
        v->progress.problems = problems;
    }
}

static void read_progress(struct verify *v, const struct verify_view *view, const json_t *pass)
{
    struct verify_progress *p = &v->progress;

    if (json_get_int(view->status, "timeMs") != v->status_time_ms)
        v->heard_ms = view->mono_ms;
    if (json_get_int(pass, "bytesDone") != p->bytes_done)
        v->progressed_ms = view->mono_ms;
    v->status_time_ms = json_get_int(view->status, "timeMs");
    p->bytes_done = json_get_int(pass, "bytesDone");
    p->bytes_total = json_get_int(pass, "bytesTotal");
    p->bytes_uncompared = json_get_int(pass, "bytesUncompared");
    p->repairs = json_get_int(view->status, "repairCount") - p->repairs_before;
    if (json_is_false(json_object_get(pass, "running")))
        finish_when_settled(v, view);
}

static void follow_broker(struct verify *v, const struct verify_view *view)
{
    struct verify_progress *p = &v->progress;
    const json_t *pass = json_object_get(view->status, "verification");

    if (view->pid != p->pid || (view->status && strcmp(get_incarnation(view->status), p->incarnation) != 0)) {
        verify_progress_give_up(p, "the broker stopped or restarted during the verification");
        return;
    }
    if (pass && json_get_int(pass, "startedMs") >= p->signalled_ms) /* otherwise it is an earlier one */
        read_progress(v, view, pass);
    if (p->state != VERIFY_RUNNING)
        return;
    if (view->mono_ms - v->heard_ms >= VERIFY_SILENT_MS)
        verify_progress_give_up(p, "the broker stopped reporting its progress; check its disk");
    else if (view->mono_ms - v->progressed_ms >= VERIFY_STALLED_MS)
        verify_progress_give_up(p, "the verification made no progress for ten minutes");
}

bool verify_step(struct verify *v, const struct verify_view *view)
{
    if (!verify_is_active(v))
        return false;
    if (v->progress.state == VERIFY_WAITING)
        return try_to_start(v, view);
    follow_broker(v, view);
    return false;
}
