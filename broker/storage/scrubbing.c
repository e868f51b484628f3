#include "broker/storage/scrubbing.h"

#include "broker/config/topic_config.h"
#include "broker/log/trust.h"
#include "broker/server/broker.h"
#include "broker/server/replica_events.h"
#include "broker/storage/scrub_task.h"
#include "broker/storage/scrub_worker.h"
#include "common/backoff.h"
#include "common/log.h"
#include "common/rng.h"

enum {
    FIRST_PASS_MS = 2000,
    BUSY_MS = 10,
    WATCH_MS = 1000, /* a check holds its segment open, and with it the space of a deleted one */
    RETRY_MS_MIN = 1000, RETRY_MS_MAX = 10 * 60 * 1000,
    VERIFY_BYTES_PER_SECOND = 128 * 1024 * 1024,
    EMPTY_LOGS_PER_STEP = 1000,
};

enum phase { IDLE, CHECKING, SEALING, REWRITING };

/* Offsets that a pass has yet to check. Later appends wait for the next pass. */
struct pass_item {
    struct partition_key key;
    int64_t from, to;
};

struct scrubbing {
    struct broker *b;
    struct scrub_worker *worker;
    struct scrub_links *links;
    struct loop_timer step, next_pass, retry;
    int64_t retry_ms;
    struct buf urgent;     /* partition_key: logs with an urgent segment */
    struct buf pass;       /* pass_item, taken from the end */
    int64_t pass_bytes;    /* of finished segments */
    enum phase phase;
    struct scrub_task task;
    bool task_in_pass, task_is_paced;
    bool owes_pass;        /* one was due or running while the scrub was switched off */
    struct scrub_progress progress;
};

static int64_t read_setting(const struct scrubbing *s, const char *name)
{
    struct config_levels levels = config_levels(s->b->config, s->b->image);

    return broker_config_int(&levels, name);
}

static int64_t pass_rate(const struct scrubbing *s)
{
    int64_t rate = read_setting(s, "klamm.scrub.bytes.per.second");

    return s->progress.verifying && rate < VERIFY_BYTES_PER_SECOND ? VERIFY_BYTES_PER_SECOND : rate;
}

static struct pass_item *current_item(const struct scrubbing *s)
{
    return s->pass.n ? (struct pass_item *)(void *)(s->pass.p + s->pass.n) - 1 : NULL;
}

/* The order is random, so that a broker that restarts often still covers every log. */
static void begin_pass(struct scrubbing *s, bool verifying)
{
    struct replicas_walk walk = { 0 };
    struct partition *p;
    uint64_t seed;

    rng_system(&seed, sizeof(seed));
    buf_clear(&s->pass);
    s->task_in_pass = s->owes_pass = false;
    s->pass_bytes = s->progress.bytes_done = s->progress.bytes_total = s->progress.bytes_uncompared = 0;
    while ((p = replicas_next(&s->b->replicas, &walk))) {
        struct pass_item item = { .key = { p->topic->id, p->index } }, *other;

        if (!p->log || log_end_offset(p->log) == log_local_start_offset(p->log))
            continue;
        item.from = log_local_start_offset(p->log);
        item.to = log_end_offset(p->log);
        buf_put(&s->pass, &item, sizeof(item));
        other = current_item(s) - map_hash(seed, &s->pass.n, sizeof(s->pass.n)) % (s->pass.n / sizeof(item));
        *current_item(s) = *other;
        *other = item;
        s->progress.bytes_total += log_size_bytes(p->log);
    }
    s->progress.running = true;
    s->progress.verifying = verifying;
    s->progress.started_ms = clock_wall_ms();
    loop_timer_in(s->b->loop, &s->step, 0);
    replica_status_changed(s->b);
}

static void finish_pass(struct scrubbing *s)
{
    s->progress.running = false;
    s->progress.finished_ms = clock_wall_ms();
    s->progress.bytes_done = s->progress.bytes_total = s->pass_bytes;
    s->progress.passes++;
    s->progress.verifications += s->progress.verifying;
    buf_done(&s->pass);
    if (s->pass_bytes || s->progress.verifying)
        log_event(LOG_INFO, "scrub_finished", "verification=%d bytes=%lld ms=%lld", s->progress.verifying,
                  (long long)s->pass_bytes, (long long)(s->progress.finished_ms - s->progress.started_ms));
    replica_status_changed(s->b);
}

static void on_pass_due(struct loop_timer *t)
{
    struct scrubbing *s = container_of(t, struct scrubbing, next_pass);

    if (s->b->life.state != LIFE_RUNNING) {
        loop_timer_in(s->b->loop, t, FIRST_PASS_MS);
        return;
    }
    s->owes_pass = !s->progress.running;
    scrubbing_configure(s);
    loop_timer_in(s->b->loop, t, read_setting(s, "klamm.scrub.interval.ms"));
}

static void queue_urgent(void *arg, struct log *l)
{
    struct scrubbing *s = arg;
    const struct partition *p = log_owner(l);
    struct partition_key key = { p->topic->id, p->index };

    buf_put(&s->urgent, &key, sizeof(key));
    if (s->phase == IDLE)
        loop_timer_in(s->b->loop, &s->step, 0);
    else if (s->task_is_paced && s->task.segment->trust.urgent)
        scrub_worker_set_rate(s->worker, 0);
    else if (s->task_is_paced && s->phase == CHECKING)
        scrub_worker_cancel(s->worker);
}

static void on_retry_due(struct loop_timer *t)
{
    struct scrubbing *s = container_of(t, struct scrubbing, retry);
    struct replicas_walk walk = { 0 };
    struct partition *p;

    while ((p = replicas_next(&s->b->replicas, &walk)))
        if (p->log)
            log_retry_damaged(p->log);
}

static void end_task(struct scrubbing *s, enum scrub_outcome outcome, err_t e)
{
    const struct scrub_job *job = &s->task.job;

    if (s->task_in_pass && e != ERR_CLOSED && e != ERR_NOMEM) {
        current_item(s)->from = job->segment.next;
        s->pass_bytes += job->segment.size;
        s->progress.bytes_uncompared += job->findings.uncompared_bytes;
    }
    s->progress.repairs += outcome == SCRUB_REPAIRED;
    s->progress.fetched_bytes += outcome == SCRUB_REPAIRED ? job->output.fetched_bytes : 0;
    if (outcome == SCRUB_REPAIRED)
        s->retry_ms = RETRY_MS_MIN;
    if (outcome == SCRUB_NEEDS_RETRY && !s->retry.slot) {
        loop_timer_in(s->b->loop, &s->retry, s->retry_ms);
        s->retry_ms = backoff_next_ms(s->retry_ms, RETRY_MS_MIN, RETRY_MS_MAX);
    }
    scrub_task_end(&s->task);
    s->phase = IDLE;
    s->task_in_pass = false;
    loop_timer_in(s->b->loop, &s->step, e == ERR_NOMEM ? RETRY_MS_MIN : 0);
    replica_status_changed(s->b);
}

static void on_job_ended(void *arg, err_t e)
{
    struct scrubbing *s = arg;
    enum scrub_outcome outcome;

    if (s->phase == CHECKING)
        s->progress.checked_bytes += scrub_worker_bytes(s->worker);
    outcome = s->phase == CHECKING ? scrub_task_checked(&s->task, s->b, e)
                                   : scrub_task_rewritten(&s->task, s->b, e);
    if (outcome != SCRUB_NEEDS_REWRITE) {
        end_task(s, outcome, e);
        return;
    }
    s->phase = SEALING;
    s->task_is_paced = false;
    loop_timer_in(s->b->loop, &s->step, 0);
}

static void start_rewrite(struct scrubbing *s)
{
    err_t e = scrub_task_seal(&s->task, s->b);

    if (e == ERR_BUSY) {
        loop_timer_in(s->b->loop, &s->step, BUSY_MS);
        return;
    }
    s->phase = REWRITING;
    if (!e)
        e = scrub_worker_start(s->worker, scrub_rewrite, &s->task.job, 0);
    if (e)
        on_job_ended(s, e);
}

static void start_check(struct scrubbing *s, struct partition *p, struct segment *segment, bool in_pass)
{
    int64_t rate = in_pass ? pass_rate(s) : segment->trust.reported ? VERIFY_BYTES_PER_SECOND : 0;

    if (!scrub_task_begin(&s->task, s->b, p, segment, s->links)) {
        s->task.job.compares_all |= in_pass && s->progress.verifying;
        if (!scrub_worker_start(s->worker, scrub_check, &s->task.job, rate)) {
            s->phase = CHECKING;
            s->task_in_pass = in_pass;
            s->task_is_paced = in_pass;
            loop_timer_in(s->b->loop, &s->step, WATCH_MS);
            return;
        }
        scrub_task_end(&s->task);
    }
    loop_timer_in(s->b->loop, &s->step, BUSY_MS);
}

static bool start_urgent(struct scrubbing *s)
{
    struct partition_key key;

    for (; s->urgent.n; buf_consume(&s->urgent, sizeof(key))) {
        struct partition *p;
        struct segment *segment;

        memcpy(&key, s->urgent.p, sizeof(key));
        p = scrub_find_partition(s->b, &key);
        segment = p ? log_find_urgent(p->log) : NULL;
        if (segment) {
            start_check(s, p, segment, false);
            return true;
        }
    }
    return false;
}

static bool continue_pass(struct scrubbing *s)
{
    for (int i = 0; s->pass.n && pass_rate(s); i++, s->pass.n -= sizeof(struct pass_item)) {
        const struct pass_item *item = current_item(s);
        struct partition *p = scrub_find_partition(s->b, &item->key);
        struct segment *segment = p && item->from < item->to ? log_find_segment(p->log, item->from) : NULL;

        if (segment)
            start_check(s, p, segment, true);
        else if (i == EMPTY_LOGS_PER_STEP)
            loop_timer_in(s->b->loop, &s->step, 0);
        else
            continue;
        return true;
    }
    if (s->pass.n) { /* the scrub was switched off */
        buf_done(&s->pass);
        s->owes_pass = true;
        s->progress.running = false;
        replica_status_changed(s->b);
    } else if (s->progress.running) {
        finish_pass(s);
    }
    return false;
}

static void on_step(struct loop_timer *t)
{
    struct scrubbing *s = container_of(t, struct scrubbing, step);

    if (s->phase == SEALING)
        start_rewrite(s);
    else if (s->phase == CHECKING && scrub_task_is_obsolete(&s->task, s->b))
        scrub_worker_cancel(s->worker);
    else if (s->phase == CHECKING)
        loop_timer_in(s->b->loop, t, WATCH_MS);
    else if (s->phase == IDLE && !start_urgent(s) && !continue_pass(s))
        scrub_links_close(s->links);
}

void scrubbing_adopt(struct broker *b, struct partition *p)
{
    if (b->scrubbing)
        log_distrust(p->log, queue_urgent, b->scrubbing);
}

void scrubbing_configure(struct scrubbing *s)
{
    if (!s)
        return;
    if (s->owes_pass && read_setting(s, "klamm.scrub.bytes.per.second"))
        begin_pass(s, false);
    if (s->phase != CHECKING || !s->task_in_pass || s->task.segment->trust.urgent)
        return;
    if (pass_rate(s))
        scrub_worker_set_rate(s->worker, pass_rate(s));
    else
        scrub_worker_cancel(s->worker);
}

void scrubbing_verify(struct scrubbing *s)
{
    if (s->phase == CHECKING && s->task_is_paced)
        scrub_worker_cancel(s->worker);
    s->retry_ms = RETRY_MS_MIN;
    begin_pass(s, true);
}

bool scrubbing_is_rewriting(const struct scrubbing *s, const struct partition *p)
{
    return s && s->phase >= SEALING && s->task.key.index == p->index &&
           uuid_eq(&s->task.key.topic_id, &p->topic->id);
}

const struct scrub_progress *scrubbing_progress(const struct scrubbing *s)
{
    return &s->progress;
}

void scrubbing_refresh_progress(struct scrubbing *s)
{
    if (!s->progress.running)
        return;
    s->progress.bytes_done = s->pass_bytes;
    if (s->phase == CHECKING && s->task_in_pass)
        s->progress.bytes_done += scrub_worker_bytes(s->worker);
    if (s->progress.bytes_total < s->progress.bytes_done)
        s->progress.bytes_total = s->progress.bytes_done;
}

struct scrubbing *scrubbing_new(struct broker *b)
{
    struct scrubbing *s = mem_new(struct scrubbing);

    s->b = b;
    s->worker = scrub_worker_new(b->loop, on_job_ended, s);
    s->links = scrub_links_new(b->to_brokers);
    s->step.fire = on_step;
    s->next_pass.fire = on_pass_due;
    s->retry.fire = on_retry_due;
    s->retry_ms = RETRY_MS_MIN;
    loop_timer_in(b->loop, &s->next_pass, FIRST_PASS_MS);
    return s;
}

struct scrubbing *scrubbing_free(struct scrubbing *s)
{
    if (!s)
        return NULL;
    scrub_worker_free(s->worker);
    if (s->phase == REWRITING)
        scrub_discard(&s->task.job);
    scrub_task_end(&s->task);
    scrub_links_free(s->links);
    loop_timer_clear(s->b->loop, &s->step);
    loop_timer_clear(s->b->loop, &s->next_pass);
    loop_timer_clear(s->b->loop, &s->retry);
    buf_done(&s->urgent);
    buf_done(&s->pass);
    mem_free(s);
    return NULL;
}
