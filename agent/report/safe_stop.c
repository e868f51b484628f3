#include "agent/report/safe_stop.h"

#include "api/agent/stop_request.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/log.h"
#include "common/utf8.h"

/* UNREACHABLE_MS outlasts a restart of klammd, but not the removal of a whole installation. */
enum { TICK_MS = 1000, UNREACHABLE_MS = 60000, FILE_BYTES_MAX = 1 << 19 };

static json_t *read_accepted(const struct safe_stop *s)
{
    json_t *names = json_array();
    OWNED_BUF text = { 0 };
    err_t e = s->accept_file ? fs_read_all(fs_posix(), s->accept_file, FILE_BYTES_MAX, &text) : ERR_OK;
    OWNED_MEM char *lines = mem_strdup(e ? "" : buf_text(&text));

    if (e && !s->accepted)
        log_event(LOG_WARN, "safe_stop_file_unreadable", "path=%s reason=\"%s\"", s->accept_file,
                  fs_error_text(e));
    for (char *rest = lines; rest && json_array_size(names) < STOP_REQUEST_ACCEPTED_MAX;) {
        struct str name = utf8_trim(str_of(strsep(&rest, "\n")));

        if (name.n)
            json_array_append_new(names, json_stringn(name.p, name.n));
    }
    return names;
}

void safe_stop_cancel(struct safe_stop *s)
{
    if (!s->accepted)
        return;
    loop_timer_clear(s->loop, &s->tick);
    json_decref(s->accepted);
    mem_free(s->reason);
    s->accepted = NULL;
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
    json_t *accepted = read_accepted(s);

    if (!json_equal(accepted, s->accepted))
        s->changed(s->ctx);
    json_decref(s->accepted);
    s->accepted = accepted;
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
        return s->accepted != NULL;
    s->began_ms = s->reached_ms = loop_now_ms(s->loop);
    s->tick.fire = on_tick;
    on_tick(&s->tick);
    return true;
}

void safe_stop_report(const struct safe_stop *s, json_t *report)
{
    /* A copy, because another thread sends the report. */
    if (s->accepted)
        json_object_set_new(report, STOP_REQUEST,
                            json_pack("{s:o}", "accepted", json_deep_copy(s->accepted)));
}

void safe_stop_take_answer(struct safe_stop *s, const json_t *answer)
{
    const json_t *verdict = s->accepted ? json_object_get(answer, STOP_REQUEST) : NULL;
    const char *reason = json_get_text(verdict, "reason");

    if (json_is_true(json_object_get(verdict, "granted"))) {
        end_wait(s, NULL);
    } else if (reason && !json_has_text(verdict, "reason", s->reason ? s->reason : "")) {
        log_event(LOG_INFO, "safe_stop_waiting", "reason=\"%s\"", reason);
        mem_free(s->reason);
        s->reason = mem_strdup(reason);
    }
}
