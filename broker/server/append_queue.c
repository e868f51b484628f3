#include "broker/server/append_queue.h"

#include "broker/log/log_write.h"
#include "broker/replica/batch_notes.h"
#include "broker/replica/record_errors.h"
#include "broker/server/batch_checks.h"
#include "broker/server/broker.h"
#include "broker/server/waits.h"
#include "common/invariant.h"
#include "common/limits.h"
#include "common/threads/jobs.h"

enum {
    GROUP_MAX = 32,
    GROUP_BYTES_MAX = 2 * 1024 * 1024, /* unless it is one batch; bounds the wait of partition_finish_write */
    CODEC_COST = 16,                   /* of decompressing a byte, relative to copying it */
    EXPANSION_MAX = 16,
};

enum append_state { APPEND_CHECKING, APPEND_COSTLY, APPEND_CHECKING_COSTLY, APPEND_CHECKED, APPEND_WRITING };

struct queued_append {
    struct list node;
    struct append_queue *queue;   /* NULL: dropped while its check runs */
    struct append_client *client; /* NULL: cancelled */
    enum append_state state;
    int64_t work_ns;
    struct job check;
    struct batch_check *costly;   /* owns the result, if it is set */

    /* The check uses only these. */
    struct stream_input *frame;
    struct slice records;
    struct client_batch_place at;
    struct log_config config;
    struct arena arena;
    struct client_batch batch;
    char topic[TOPIC_NAME_MAX];
};

struct append_queue {
    struct broker *b;
    struct partition *p;
    struct list appends;
    struct loop_task advance;

    struct append_wait blocked;
    struct loop_timer timer;
    int64_t due_ms; /* the end of the first batch's wait for the log; 0: none has begun */

    struct job write_job;
    struct log_write write;
    int group_n;
    int64_t group_bytes;
    struct queued_append *group[GROUP_MAX];
    struct log_client_batch batches[GROUP_MAX];
};

static const struct client_batch *get_checked(const struct queued_append *a)
{
    return a->costly ? batch_check_result(a->costly) : &a->batch;
}

static void free_append(struct queued_append *a)
{
    batch_check_free(a->costly);
    client_batch_done(&a->batch);
    arena_done(&a->arena);
    stream_input_unref(a->frame);
    mem_free(a);
}

/* Returns the client, which may be NULL, for its last call. */
static struct append_client *detach_client(struct queued_append *a)
{
    struct append_client *c = a->client;

    a->client = NULL;
    if (c) {
        c->queued = NULL;
        c->work_ns = a->work_ns;
    }
    return c;
}

/* Not for one that is being written. */
static void drop_append(struct queued_append *a)
{
    list_remove(&a->node);
    a->queue = NULL;
    if (a->state != APPEND_CHECKING || job_withdraw(&a->check))
        free_append(a);
}

static void complete_append(struct append_queue *q, struct queued_append *a, const struct append_result *r)
{
    struct append_client *c = detach_client(a);

    drop_append(a);
    if (c)
        c->done(c, q->p, r);
}

static void schedule_advance(struct append_queue *q)
{
    loop_defer(q->b->loop, &q->advance);
}

/* --- checking --- */

static size_t estimate_check(const struct log_config *config, struct slice records)
{
    bool is_compressed = records.n >= HEAD_BYTES && (be16_get(records.p + HEAD_CRC_FROM) & HEAD_ATTR_CODEC);

    return is_compressed || config->recompress ? records.n * CODEC_COST : records.n / 2;
}

bool append_queue_pays(const struct broker *b, const struct partition *p, struct slice records)
{
    return b->threads.are_forced || records.n >= APPEND_THREAD_BYTES_MIN ||
           estimate_check(&p->topic->config, records) >= APPEND_THREAD_BYTES_MIN;
}

static void run_check(struct job *j)
{
    struct queued_append *a = container_of(j, struct queued_append, check);

    a->batch = client_batch_check(a->records, &a->at);
    a->batch.too_costly |= a->batch.anew.n > EXPANSION_MAX * a->records.n;
    a->batch.too_costly |= a->batch.error == KF_ERR_INVALID_RECORD ||
                           a->batch.error == KF_ERR_INVALID_TIMESTAMP;
    if (a->batch.error || a->batch.too_costly)
        client_batch_done(&a->batch);
}

static void end_costly_check(void *arg)
{
    struct queued_append *a = arg;

    a->work_ns += batch_check_duration_ns(a->costly);
    a->state = APPEND_CHECKED;
    schedule_advance(a->queue);
}

static void end_check(struct job *j)
{
    struct queued_append *a = container_of(j, struct queued_append, check);

    a->work_ns += j->run_ns;
    if (!a->queue) {
        free_append(a);
        return;
    }
    a->state = a->batch.too_costly ? APPEND_COSTLY : APPEND_CHECKED;
    schedule_advance(a->queue);
}

/* For the first batch of the queue. Returns whether its check is complete. */
static bool complete_check(struct append_queue *q, struct queued_append *a)
{
    if (a->state == APPEND_COSTLY) {
        a->at.records_named = *a->client->records_named;
        a->state = APPEND_CHECKING_COSTLY;
        a->costly = batch_check_begin(q->b->batch_checks, a->records, &a->at, end_costly_check, a);
    }
    return a->state == APPEND_CHECKED;
}

/* --- writing --- */

/* The state of the partition comes first, because a client's call may send a response. */
static void complete_group(struct append_queue *q, err_t e)
{
    struct append_result results[GROUP_MAX];
    int n = q->group_n;

    for (int i = 0; i < n; i++)
        results[i] = append_record(q->b, q->p, &get_checked(q->group[i])->head, &q->batches[i].ret, e);
    if (!e)
        append_announce(q->b, q->p, (size_t)q->group_bytes);
    q->group_n = 0;
    q->group_bytes = 0;
    for (int i = 0; i < n; i++)
        complete_append(q, q->group[i], &results[i]);
}

static void run_write(struct job *j)
{
    log_write_run(&container_of(j, struct append_queue, write_job)->write);
}

/* The next write begins at the end of the turn, because the caller may be partition_finish_write. */
static void end_write(struct job *j)
{
    struct append_queue *q = container_of(j, struct append_queue, write_job);

    q->p->write = NULL;
    for (int i = 0; i < q->group_n; i++)
        q->group[i]->work_ns += j->run_ns / q->group_n;
    complete_group(q, log_write_end(q->p->log, &q->write));
    schedule_advance(q);
}

static void write_group(struct append_queue *q)
{
    struct partition *p = q->p;
    err_t e = log_write_begin_leader(p->log, q->batches, q->group_n, p->leader_epoch, clock_wall_ms(),
                                     &q->write);

    if (e) {
        complete_group(q, e);
    } else if (q->group_bytes < APPEND_THREAD_BYTES_MIN && !q->b->threads.are_forced) {
        log_write_run(&q->write);
        complete_group(q, log_write_end(p->log, &q->write));
    } else {
        q->write_job.cost = (size_t)q->group_bytes;
        p->write = &q->write_job;
        job_submit(q->b->threads.jobs, p->write);
    }
}

/* --- deciding --- */

static void end_wait(struct append_wait *w, int16_t error)
{
    (void)error; /* the log is checked again */
    schedule_advance(container_of(w, struct append_queue, blocked));
}

static void fire_timer(struct loop_timer *t)
{
    schedule_advance(container_of(t, struct append_queue, timer));
}

/* Returns true while the first batch should wait for its log. After the deadline, no batch waits until the
 * log has accepted one without waiting. */
static bool await_log(struct append_queue *q, int64_t bytes)
{
    int64_t now_ms = loop_now_ms(q->b->loop), wait_ms = APPEND_BLOCKED_MS;

    if (!blocked_wait_begin(q->p, &q->blocked, end_wait)) {
        wait_ms = APPEND_ROLL_WAIT_MS;
        if (!roll_wait_begin(q->p, &q->blocked, bytes, end_wait)) {
            q->due_ms = 0;
            return false;
        }
    }
    if (!q->due_ms)
        q->due_ms = now_ms + wait_ms;
    if (now_ms >= q->due_ms) {
        append_wait_cancel(&q->blocked);
        return false;
    }
    loop_timer_set(q->b->loop, &q->timer, q->due_ms);
    return true;
}

static bool exceeds_limits(const struct append_queue *q, int64_t size)
{
    const struct log_config *config = log_config(q->p->log);

    return size > config->max_message_bytes || size > config->segment_bytes;
}

/* A batch that needs a roll, or that the log would refuse after a change of its limits, is written alone. */
static bool joins_group(const struct append_queue *q, const struct head *h)
{
    if (q->group_n == GROUP_MAX || q->group_bytes + h->size > GROUP_BYTES_MAX ||
        exceeds_limits(q, h->size) || exceeds_limits(q, (int64_t)q->batches[0].n) ||
        q->group_bytes + h->size > log_segment_room(q->p->log))
        return false;
    for (int i = 0; i < q->group_n && h->producer_id >= 0; i++)
        if (get_checked(q->group[i])->head.producer_id == h->producer_id)
            return false;
    return true;
}

/* Adds `a` to the group, or completes it. */
static void decide_append(struct append_queue *q, struct queued_append *a)
{
    const struct client_batch *batch = get_checked(a);
    struct append_client *c = detach_client(a);
    struct append_result result;
    uint64_t ticket = 0;

    if (!c->admit(c, q->p, batch, &ticket)) {
        drop_append(a);
        return;
    }
    a->client = c;
    c->queued = a;
    if (!append_decide(q->b, q->p, &batch->head, c->wants_all, ticket, &c->arrival, &result)) {
        complete_append(q, a, &result);
        return;
    }
    list_remove(&a->node);
    a->state = APPEND_WRITING;
    q->group[q->group_n] = a;
    q->batches[q->group_n++] = (struct log_client_batch){ .p = (uint8_t *)(uintptr_t)batch->bytes.p,
                                                          .n = batch->bytes.n };
    q->group_bytes += (int64_t)batch->bytes.n;
}

static void gather_group(struct append_queue *q)
{
    while (!list_empty(&q->appends)) {
        struct queued_append *a = list_item(q->appends.next, struct queued_append, node);
        const struct client_batch *batch;

        if (!complete_check(q, a))
            return;
        batch = get_checked(a);
        if (!batch->error && (q->group_n ? !joins_group(q, &batch->head) : await_log(q, batch->head.size)))
            return;
        decide_append(q, a);
    }
}

static void stop_waiting(struct append_queue *q)
{
    append_wait_cancel(&q->blocked);
    loop_timer_clear(q->b->loop, &q->timer);
}

static void free_queue(struct append_queue *q)
{
    INVARIANT(list_empty(&q->appends) && !q->group_n);
    stop_waiting(q);
    loop_undefer(q->b->loop, &q->advance);
    q->p->appends = NULL;
    mem_free(q);
}

static void advance_queue(struct loop_task *t)
{
    struct append_queue *q = container_of(t, struct append_queue, advance);

    while (!q->p->write) {
        stop_waiting(q);
        gather_group(q);
        if (!q->group_n)
            break;
        write_group(q);
    }
    if (!q->p->write && list_empty(&q->appends))
        free_queue(q);
}

/* --- the clients' calls --- */

static struct append_queue *create_queue(struct broker *b, struct partition *p)
{
    struct append_queue *q = mem_new(struct append_queue);

    q->b = b;
    q->p = p;
    q->advance.run = advance_queue;
    q->timer.fire = fire_timer;
    q->write_job = (struct job){ .run = run_write, .done = end_write,
                                 .patience_ms = PARTITION_WRITE_PATIENCE_MS };
    list_init(&q->appends);
    list_init(&q->blocked.by_partition);
    return q;
}

static struct slice copy_records(struct arena *a, struct slice records)
{
    return records.n ? slice_make(memcpy(arena_alloc(a, records.n), records.p, records.n), records.n)
                     : slice_make(NULL, 0);
}

void append_queue_add(struct broker *b, struct partition *p, struct slice records, struct stream_input *frame,
                      const struct client_batch_place *at, struct append_client *c)
{
    struct queued_append *a = mem_new(struct queued_append);
    size_t name_n = at->topic.n < sizeof(a->topic) ? at->topic.n : sizeof(a->topic);

    INVARIANT(p->leader && p->log);
    if (!p->appends)
        p->appends = create_queue(b, p);
    a->queue = p->appends;
    a->client = c;
    c->queued = a;
    list_push(&a->queue->appends, &a->node);
    a->frame = frame;
    a->records = frame ? records : copy_records(&a->arena, records);
    a->config = *at->config;
    a->at = *at;
    a->at.topic = str_make(memcpy(a->topic, at->topic.p, name_n), name_n);
    a->at.config = &a->config;
    a->at.arena = &a->arena;
    a->at.records_named = RECORD_ERRORS_MAX;
    a->check = (struct job){ .run = run_check, .done = end_check,
                             .cost = estimate_check(at->config, records) };
    a->at.summary = frame && !at->config->recompress ? batch_notes_find(&frame->notes, records) : NULL;
    if (!a->at.summary && append_queue_pays(b, p, records)) {
        job_submit(b->threads.jobs, &a->check);
    } else {
        run_check(&a->check);
        end_check(&a->check);
    }
}

void append_queue_cancel(struct append_client *c)
{
    struct queued_append *a = c->queued;

    if (!a)
        return;
    (void)detach_client(a);
    if (a->state == APPEND_WRITING)
        return;
    schedule_advance(a->queue);
    drop_append(a);
}

void append_queue_stop(struct partition *p, int16_t error)
{
    struct append_queue *q = p->appends;
    struct append_result result = append_refuse(error, NULL);

    partition_finish_write(p);
    if (!q)
        return;
    while (!list_empty(&q->appends))
        complete_append(q, list_item(q->appends.next, struct queued_append, node), &result);
    free_queue(q);
}
