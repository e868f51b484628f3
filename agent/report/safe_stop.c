#include "agent/report/safe_stop.h"

#include "api/agent/stop_request.h"
#include "common/json.h"
#include "common/log.h"
#include "common/mem.h"

/* UNREACHABLE_MS outlasts a restart of klammd, but not the removal of a whole installation. */
enum { TICK_MS = 1000, UNREACHABLE_MS = 60000 };

void safe_stop_cancel(struct safe_stop *s)
{
    if (!s->is_waiting)
        return;
    loop_timer_clear(s->loop, &s->tick);
    mem_free(s->reason);
    s->is_waiting = false;
    s->reason = NULL;
}

static void end_wait(struct safe_stop *s, const char *failure)
{
    if (failure)
        log_event(LOG_ERROR, "safe_stop_abandoned", "reason=\"%s; stopping without its permission\"",
                  failure);
    else
        log_event(LOG_INFO, "safe_stop_granted", "after_ms=%lld",
                  (long long)(loop_now_ms(s->loop) - s->began_ms));
    safe_stop_cancel(s);
    s->ended(s->ctx);
}

static void on_tick(struct loop_timer *t)
{
    struct safe_stop *s = container_of(t, struct safe_stop, tick);
    int64_t now_ms = loop_now_ms(s->loop);

    if (!link_is_failing(s->link))
        s->reached_ms = now_ms;
    if (now_ms - s->reached_ms >= UNREACHABLE_MS)
        end_wait(s, "klammd has been unreachable for a minute");
    else if (now_ms - s->began_ms >= s->limit_ms)
        end_wait(s, "klammd has not agreed within the time of --safe-stop");
    else
        loop_timer_in(s->loop, t, TICK_MS);
}

bool safe_stop_begin(struct safe_stop *s)
{
    if (!s->limit_ms || s->began_ms)
        return s->is_waiting;
    s->began_ms = s->reached_ms = loop_now_ms(s->loop);
    s->tick.fire = on_tick;
    s->is_waiting = true;
    loop_timer_in(s->loop, &s->tick, TICK_MS);
    return true;
}

void safe_stop_report(const struct safe_stop *s, json_t *report)
{
    if (s->is_waiting)
        json_object_set_new(report, STOP_REQUEST, json_true());
}

void safe_stop_take_answer(struct safe_stop *s, const json_t *answer)
{
    const json_t *verdict = s->is_waiting ? json_object_get(answer, STOP_REQUEST) : NULL;
    const char *reason = json_get_text(verdict, "reason");

    if (json_is_true(json_object_get(verdict, "granted"))) {
        end_wait(s, NULL);
    } else if (reason && !json_has_text(verdict, "reason", s->reason ? s->reason : "")) {
        log_event(LOG_INFO, "safe_stop_waiting", "reason=\"%s\"", reason);
        mem_free(s->reason);
        s->reason = mem_strdup(reason);
    }
}
