#include "broker/fetcher/fetcher_internal.h"

#include "broker/log/flusher.h"
#include "broker/log/files/head.h"
#include "broker/server/append_queue.h"
#include "broker/server/directories_failure.h"
#include "broker/server/flushing.h"
#include "broker/server/housekeeping.h"
#include "broker/storage/moving.h"
#include "broker/server/producers.h"
#include "broker/server/throttling.h"
#include "broker/server/writeback.h"
#include "common/clock.h"
#include "common/log.h"

enum { LARGE_RESPONSE_BYTES = 64 * 1024 };

typedef struct kf_fetch_response_partition_data partition_in;

/* One partition's records, while an I/O thread verifies and writes them. */
struct fetched_write {
    struct job job;
    struct log_write write;
    struct fetcher_partition *f;
    struct stream_input *response; /* holds in.records */
    partition_in in;               /* the records and offsets only */
};

/* Batches of an epoch that this replica has not heard of yet are not taken: the leader that
 * wrote them may not be the one it follows (KAFKA-18723). */
static size_t known_part(const struct partition *p, struct slice records)
{
    struct head h;
    size_t at = 0;

    while (records.n - at >= HEAD_BYTES && head_parse(records.p + at, &h)) {
        if (h.epoch > p->leader_epoch)
            return at;
        if (h.size > (int64_t)(records.n - at))
            break;
        at += (size_t)h.size;
    }
    return records.n;
}

static void take(struct fetcher_partition *f, const partition_in *in);

/* The next fetch goes on behind them. */
static void first_files_made(struct append_wait *w, int16_t error)
{
    struct fetcher_partition *f = container_of(w, struct fetcher_partition, made);
    partition_in in = { .records = buf_slice(&f->first), .high_watermark = f->first_high_watermark,
                        .log_start_offset = f->first_start };

    if (!error)
        take(f, &in);
    buf_done(&f->first);
}

/* After DeleteRecords the leader's log begins inside a batch, and so did what an empty replica
 * asked for: its log begins with that batch then. Were the batch asked for again, from where the log begins
 * then, the leader would refuse: it is kept until the log's files are made. */
static err_t append_whole(struct partition *p, struct slice records)
{
    struct follower_log l = partition_log(p);
    err_t e = log_append_as_is(p->log, records.p, records.n);
    struct head h;

    if (e != ERR_OUT_OF_RANGE || records.n < HEAD_BYTES || !head_parse(records.p, &h) ||
        !follower_begins_inside(&l, h.base, h.last))
        return e;
    e = log_restart_at(p->log, h.base);
    moving_truncated(p, h.base);
    if (e)
        return e;
    if (!blocked_wait_begin(p, &p->fetched->made, first_files_made))
        return log_append_as_is(p->log, records.p, records.n);
    buf_clear(&p->fetched->first);
    buf_put(&p->fetched->first, records.p, records.n);
    return ERR_BUSY;
}

static err_t record_append(struct broker *b, struct partition *p, struct slice records, err_t e)
{
    if (e) {
        house_refused(b->house, e);
        directories_suspect(b, p, e);
        return e;
    }
    producers_followed(p, records.p, records.n);
    house_appended(b->house, records.n);
    return ERR_OK;
}

static err_t append(struct broker *b, struct partition *p, struct slice records)
{
    records.n = known_part(p, records);
    if (!records.n)
        return ERR_OK;
    log_wake(p->log);
    return record_append(b, p, records, append_whole(p, records));
}

static void raise(struct broker *b, struct partition *p, const partition_in *in)
{
    struct follower_log l = partition_log(p);
    int64_t high_watermark = follower_high_watermark(&l, in->high_watermark), start;

    if (high_watermark > l.high_watermark) {
        log_set_high_watermark(p->log, high_watermark);
        partition_exposed(p);
        l.high_watermark = high_watermark;
        house_appended(b->house, 0);
    }
    start = follower_start(&l, in->log_start_offset);
    if (start > l.start && !log_raise_start(p->log, start))
        partition_touched(p);
}

/* The log takes records (`e` is OK), or it does not. */
static void note_refused(struct fetcher_partition *f, err_t e)
{
    const struct partition *p = f->partition;

    if (e == f->refused)
        return;
    f->refused = e;
    log_event(e ? LOG_ERROR : LOG_INFO, e ? "records_not_replicated" : "records_replicated_again",
              "topic=%s partition=%d offset=%lld error=%s", p->topic->name, p->index,
              (long long)log_end_offset(p->log), err_name(e));
}

/* After the append, which has ended with `e`; the log ended at `end` before. The partition is named in the
 * next request when the leader is to hear of it: a new end, a new start. */
static void continue_fetching(struct fetcher_partition *f, const partition_in *in, int64_t end, err_t e)
{
    struct broker *b = f->peer->all->b;
    struct partition *p = f->partition;
    int64_t start = log_start_offset(p->log);
    int64_t rest_ms, slow_ms;

    if (e == ERR_BUSY) { /* its files are being made or cut */
        f->first_high_watermark = in->high_watermark;
        f->first_start = in->log_start_offset;
        partition_fetch(f);
        return;
    }
    if (in->records.n)
        note_refused(f, e);
    if (e) {
        partition_carry_out(f, follower_not_appended(e));
        return;
    }
    f->pause_ms = 0;
    list_remove(&f->missed);
    raise(b, p, in);
    p->joining = joining_after_response(p->joining, log_end_offset(p->log), in->high_watermark);
    rest_ms = throttling_received(b, p, (int64_t)in->records.n, log_end_offset(p->log) < in->high_watermark);
    slow_ms = writeback_of_follower(b, &f->clear_ms, (int64_t)in->records.n);
    if (rest_ms || slow_ms)
        partition_rest(f, slow_ms > rest_ms ? slow_ms : rest_ms);
    else if (log_end_offset(p->log) != end || log_start_offset(p->log) != start)
        partition_fetch(f);
}

/* Records, or the high watermark and the log start alone. */
static void take(struct fetcher_partition *f, const partition_in *in)
{
    int64_t end = log_end_offset(f->partition->log);
    err_t e = in->records.n ? append(f->peer->all->b, f->partition, in->records) : ERR_OK;

    continue_fetching(f, in, end, e);
}

static void run_write(struct job *j)
{
    log_write_run(&container_of(j, struct fetched_write, job)->write);
}

static void end_write(struct job *j)
{
    struct fetched_write *w = container_of(j, struct fetched_write, job);
    struct fetcher_peer *peer = w->f->peer;
    struct partition *p = w->f->partition;
    int64_t end = log_end_offset(p->log);

    p->write = NULL;
    continue_fetching(w->f, &w->in, end,
                      record_append(peer->all->b, p, w->in.records, log_write_end(p->log, &w->write)));
    stream_input_unref(w->response);
    mem_free(w);
    if (!--peer->writing_n)
        peer_wake(peer);
}

/* Returns false if the records are to be appended inline. */
static bool begin_write(struct fetcher_partition *f, const partition_in *in)
{
    struct stream_input *response = kf_channel_shared_input(f->peer->channel);
    struct broker *b = f->peer->all->b;
    struct partition *p = f->partition;
    struct fetched_write *w;
    struct log_write write;

    if (!response || in->records.n < (b->threads.are_forced ? 1 : APPEND_THREAD_BYTES_MIN) ||
        log_last_epoch(p->log) > p->leader_epoch)
        return false;
    log_wake(p->log);
    if (!log_write_begin_follower(p->log, in->records.p, in->records.n, &write))
        return false;
    w = mem_new(struct fetched_write);
    w->job = (struct job){ .run = run_write, .done = end_write, .cost = in->records.n,
                           .patience_ms = PARTITION_WRITE_PATIENCE_MS };
    w->write = write;
    w->f = f;
    w->response = stream_input_ref(response);
    w->in = (partition_in){ .records = in->records, .high_watermark = in->high_watermark,
                            .log_start_offset = in->log_start_offset };
    list_remove(&f->missed); /* this response has the leader's current offsets */
    f->peer->writing_n++;
    p->write = &w->job;
    job_submit(b->threads.jobs, p->write);
    if (response->n >= LARGE_RESPONSE_BYTES || b->threads.are_forced)
        fetchers_note_load(f->peer->all);
    return true;
}

/* True if the records would take the active segment past segment.bytes because the next file does not exist
 * yet. They are dropped, and fetched again when it does. */
static bool await_roll(struct fetcher_partition *f, const partition_in *in)
{
    int64_t now_ms = loop_now_ms(f->peer->all->b->loop);

    if (!in->records.n)
        return false;
    if (!log_roll_pending(f->partition->log, (int64_t)in->records.n)) {
        f->roll_due_ms = 0;
        return false;
    }
    if (!f->roll_due_ms)
        f->roll_due_ms = now_ms + APPEND_ROLL_WAIT_MS;
    if (now_ms >= f->roll_due_ms)
        return false;
    partition_rest(f, f->roll_due_ms - now_ms);
    f->awaits_roll = true;
    return true;
}

static void take_partition(struct fetcher_partition *f, const partition_in *in)
{
    struct follower_log l = partition_log(f->partition);
    struct follower_answer a = { .error = in->error_code, .diverging_epoch = in->diverging_epoch.epoch,
                                 .diverging_end = in->diverging_epoch.end_offset,
                                 .leader_start = in->log_start_offset };
    struct follower_step s;

    if (a.diverging_epoch >= 0)
        log_end_offset_for_epoch(f->partition->log, a.diverging_epoch, &a.local_epoch, &a.local_end);
    s = follower_answer(&l, &a);
    if (s.act == FOLLOWER_TAKE) {
        if (!await_roll(f, in) && !begin_write(f, in))
            take(f, in);
        return;
    }
    f->leader_start = in->log_start_offset;
    log_event(LOG_INFO, "fetch_refused", "topic=%s partition=%d leader=%d error=%s diverging=%d",
              f->partition->topic->name, f->partition->index, f->peer->broker_id,
              kf_error_name(in->error_code), a.diverging_epoch);
    partition_carry_out(f, s);
}

/* An answer to what was asked before the replica's offset or role changed is no answer. */
static bool is_heard(const struct fetcher_partition *f)
{
    const struct partition *q = f->partition;

    /* A later request, not answered yet, names it anew: this answer may be to what it had before. */
    if (f->state != FETCHER_ACTIVE || !f->in_session || f->told_by > f->peer->answered)
        return false;
    return f->told_epoch == q->leader_epoch && f->told_offset == log_end_offset(q->log);
}

static void note_missed(struct fetcher_partition *f, const partition_in *in)
{
    const struct log *l = f->partition->log;

    if (list_empty(&f->missed) &&
        (in->high_watermark > log_high_watermark(l) || in->log_start_offset > log_start_offset(l)))
        list_push(&f->peer->missed, &f->missed);
}

static void take_all(struct fetcher_peer *p, const struct kf_fetch_response *m)
{
    for (int32_t i = 0; i < m->responses_n; i++) {
        const struct topic *t = replicas_topic_by_id(&p->all->b->replicas, &m->responses[i].topic_id);

        for (int32_t k = 0; k < m->responses[i].partitions_n; k++) {
            const partition_in *in = &m->responses[i].partitions[k];
            struct partition *q = topic_partition(t, in->partition_index);

            /* Includes records that are dropped and fetched again, which the leader also counts twice. */
            p->all->b->traffic.count[TRAFFIC_REPLICATION_IN] += in->records.n;
            if (!q || !q->fetched || q->fetched->peer != p)
                continue;
            partition_finish_write(q);
            if (is_heard(q->fetched))
                take_partition(q->fetched, in);
            else
                note_missed(q->fetched, in);
        }
    }
}

/* Kafka's leaders tell a high watermark once in a session. Whoever missed it, and has no word of it in the
 * answer to its next question, would wait for it until somebody writes. */
static bool is_told_no_more(struct fetcher_peer *p)
{
    list_each_item (f, &p->missed, const struct fetcher_partition, missed)
        if (f->state == FETCHER_ACTIVE && f->in_session && list_empty(&f->changed) &&
            f->told_by <= p->answered)
            return true;
    return false;
}

/* The leader makes a session or none; without one every request is a full one. */
static void take_session(struct fetcher_peer *p, int32_t id)
{
    if (p->session_id == id && id)
        return;
    if (!id) {
        peer_restart_session(p);
        return;
    }
    p->session_id = id;
    p->session_epoch = 1;
}

void peer_answered(void *ctx, err_t e, const void *msg, int16_t version)
{
    const struct kf_fetch_response *m = msg;
    struct fetcher_peer *p = ctx;

    (void)version;
    if (e)
        return; /* the channel goes down, which is where it is dealt with */
    p->open--;
    if (m->error_code) {
        log_event(LOG_INFO, "fetch_session_lost", "broker=%d error=%s", p->broker_id,
                  kf_error_name(m->error_code));
        peer_restart_session(p);
    } else {
        p->pause_ms = 0;
        take_all(p, m);
        take_session(p, m->session_id);
        if (!p->open && is_told_no_more(p))
            peer_restart_session(p);
    }
    p->answered++;
    peer_wake(p);
}
