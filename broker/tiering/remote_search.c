/* Lookup by time in tiered storage. The catalog leads to an object, which a reader thread searches. */
#include "broker/tiering/remote_read.h"

#include "broker/tiering/tiering_internal.h"
#include "common/log.h"

enum { OBJECTS_PER_STEP = 16384 };

struct search_task {
    struct job job;
    struct remote_place place;
    struct remote_segment segment;
    int64_t from, to, timestamp;
    bool has_ended, is_abandoned;
    struct remote_match match;
    err_t result;
    struct why why;
};

static void run_search(struct job *j)
{
    struct search_task *s = container_of(j, struct search_task, job);

    s->result = remote_search_time(&s->place, &s->segment, s->from, s->to, s->timestamp, &s->match, &s->why);
}

static void end_search(struct job *j)
{
    struct search_task *s = container_of(j, struct search_task, job);

    s->has_ended = true;
    if (s->is_abandoned)
        mem_free(s);
}

void remote_search_done(struct remote_search *s)
{
    if (s->task && !s->task->has_ended && !job_withdraw(&s->task->job))
        s->task->is_abandoned = true;
    else
        mem_free(s->task);
    s->task = NULL;
}

/* A match that has been deleted meanwhile does not count. */
static err_t take_result(struct partition *p, struct remote_search *s)
{
    const struct search_task *task = s->task;
    err_t e = task->result == ERR_BUSY ? ERR_UNREACHABLE : task->result;

    if (e && task->from >= log_start_offset(p->log)) {
        log_event(LOG_ERROR, "remote_search_failed", "topic=%s partition=%d error=%s reason=\"%s\"",
                  p->topic->name, p->index, err_name(e), task->why.text);
        if (p->tier)
            tier_note_read(p->tier, &task->segment, e, &task->why);
    } else if (!e && task->match.offset >= log_start_offset(p->log)) {
        s->found_offset = task->match.offset;
        s->found_timestamp = task->match.timestamp;
    } else if (!e && task->match.offset < 0) {
        s->from = task->to;
    } else {
        e = ERR_OK;
    }
    remote_search_done(s);
    return e;
}

/* ERR_BUSY unless the search has reached the local log. */
static err_t begin_search(struct partition *p, struct remote_search *s)
{
    struct remote_segment object;
    int64_t end;

    for (int i = 0; s->from < log_local_start_offset(p->log); i++, s->from = end) {
        err_t e = i < OBJECTS_PER_STEP ? tier_find_object(p->tier, s->from, &object, &end) : ERR_BUSY;

        if (e)
            return e;
        if (object.max_timestamp < s->timestamp)
            continue;
        s->task = mem_new(struct search_task);
        *s->task = (struct search_task){ .job = { .run = run_search, .done = end_search },
                                         .place = p->tier->place, .segment = object, .from = s->from,
                                         .to = end, .timestamp = s->timestamp };
        tier_submit_job(p->tier->all, POOL_READ, &s->task->job);
        return ERR_BUSY;
    }
    return ERR_OK;
}

bool remote_search_step(struct partition *p, struct remote_search *s, int16_t *ret_error)
{
    err_t e = ERR_OK;

    if (s->task && !s->task->has_ended)
        return false;
    s->found_offset = s->found_timestamp = -1;
    if (s->task)
        e = take_result(p, s);
    if (s->from < log_start_offset(p->log))
        s->from = log_start_offset(p->log);
    if (!e && s->found_offset < 0)
        e = begin_search(p, s);
    *ret_error = tier_map_error(e == ERR_BUSY ? ERR_OK : e);
    return e != ERR_BUSY;
}

int64_t remote_search_bound(struct partition *p, int64_t timestamp)
{
    struct remote_segment object;
    int64_t at = log_start_offset(p->log), end;

    while (at < log_local_start_offset(p->log) && !tier_find_object(p->tier, at, &object, &end) &&
           object.max_timestamp < timestamp)
        at = end;
    return at;
}

int64_t remote_search_timeout_ms(const struct broker *b)
{
    return b->tiering ? b->tiering->search_timeout_ms : 0;
}
