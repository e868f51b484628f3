/* Uploads one range of a log: as the leader, or to replace an object. */
#include "broker/tiering/tiering_internal.h"

#include "broker/config/topic_config.h"
#include "broker/log/aborted.h"
#include "broker/log/trust.h"
#include "broker/server/directories_failure.h"
#include "broker/server/replica_events.h"
#include "common/log.h"
#include "common/rng.h"

enum { BUSY_RETRY_MS = 200, THROTTLE_RETRY_MS_MAX = 1000 };

struct upload_task {
    struct tier_task task;
    struct remote_upload upload;
    bool needs_predecessor; /* for the producers at the upload's base */
    struct remote_segment predecessor;
    struct why lost_producers; /* not empty: the predecessor is damaged */
};

/* The producers only let a new replica recognize a retried batch, so damage must not stop the uploads. */
static err_t load_producers(struct upload_task *u)
{
    struct remote_state before = { 0 };
    err_t e = remote_load_state(&u->task.t->place, &u->predecessor, u->upload.segment.base, &before,
                                &u->task.why);

    producer_state_move(&u->upload.state.producers, &before.producers);
    remote_state_done(&before);
    if (!tier_is_damage(e))
        return e;
    u->lost_producers = u->task.why;
    return ERR_OK;
}

static void run_upload(struct job *j)
{
    struct upload_task *u = container_of(j, struct upload_task, task.job);

    u->task.result = tier_permit_write(&u->task.permit, &u->task.why);
    if (!u->task.result && u->needs_predecessor)
        u->task.result = load_producers(u);
    if (!u->task.result)
        u->task.result = remote_upload(&u->task.t->place, &u->upload, &u->task.why);
}

static void free_upload(struct upload_task *u)
{
    log_span_done(&u->upload.span);
    buf_done(&u->upload.aborted);
    remote_state_done(&u->upload.state);
    mem_free(u);
}

void tier_report_read_error(struct broker *b, struct partition *p, int64_t offset, err_t e)
{
    if (offset >= log_local_start_offset(p->log) && offset < log_end_offset(p->log))
        (void)directories_read_error(b, p, offset, e == ERR_CORRUPT ? log_suspect(p->log, offset) : e);
}

static void apply_upload(struct tier_partition *t, struct upload_task *u)
{
    const struct remote_segment *s = &u->upload.segment;

    if (u->upload.has_transactions && u->upload.may_lack_aborted) {
        log_note_transactions(t->p->log, u->upload.order.next);
        return;
    }
    tier_count(t, TRAFFIC_REMOTE_COPIES, 1);
    if (u->task.result) {
        tier_count(t, TRAFFIC_REMOTE_COPIES_FAILED, 1);
        if (u->upload.has_source_failed)
            tier_report_read_error(t->all->b, t->p, u->upload.order.next, u->task.result);
        return;
    }
    if (u->lost_producers.text[0])
        log_event(LOG_WARN, "remote_producers_lost", "topic=%s partition=%d reason=\"%s\"", t->p->topic->name,
                  t->p->index, u->lost_producers.text);
    log_event(LOG_DEBUG, "remote_segment_uploaded", "topic=%s partition=%d key=%s", t->p->topic->name,
              t->p->index, remote_print_key(&t->place.folder, s).text);
    if (!t->core.rejected.n && (u->task.lane == LANE_CONFIRM || s->base < t->core.expected_end))
        replica_status_event(t->all->b, t->p, REPLICA_REPAIRED,
                             "no object held the offsets %lld to %lld, so they were uploaded again",
                             (long long)s->base, (long long)s->end - 1);
    tier_count(t, TRAFFIC_REMOTE_COPY_BYTES, s->record_bytes);
    tier_note_stored(&t->core, s);
    t->tail_since_ms = 0;
    if (t->is_copy) {
        if (s->writer_epoch == t->led_epoch)
            copy_note_stored(&t->copy, s);
        return;
    }
    producer_state_move(&t->producers, &u->upload.state.producers);
    t->producers.next_offset = s->end;
    t->producers_epoch = s->epoch;
}

static void end_upload(struct job *j)
{
    struct upload_task *u = container_of(j, struct upload_task, task.job);
    struct tier_partition *t = u->task.t;

    if (tier_end_task(&u->task))
        apply_upload(t, u);
    free_upload(u);
}

static err_t read_range(struct log *l, struct remote_upload *u)
{
    err_t e = log_read_for_copy(l, u->segment.base, REMOTE_OBJECT_BYTES, u->segment.end, &u->span, &u->order);

    u->may_lack_aborted = !u->is_copy && !log_knows_transactions(&u->span);
    buf_clear(&u->aborted);
    if (!e && u->span.n && !u->is_copy && log_has_aborted(l, u->segment.base))
        e = log_aborted(l, u->segment.base, log_span_upper(l, &u->span, u->segment.end), &u->aborted);
    if (e)
        log_span_done(&u->span);
    return e;
}

static void choose_producers(struct tier_partition *t, struct upload_task *u)
{
    struct lineage l = tier_make_lineage(t->p->log);
    int64_t base = u->upload.segment.base, end;
    const struct remote_segment *predecessor = catalog_find(&t->core.catalog, l, base - 1, &end);

    if (t->producers.next_offset == base && epochs_of(l.epochs, base - 1) == t->producers_epoch) {
        producer_state_move(&u->upload.state.producers, &t->producers);
    } else if (predecessor) {
        u->needs_predecessor = true;
        u->predecessor = *predecessor;
    }
    t->producers.next_offset = -1;
}

static bool await_turn(struct tier_partition *t)
{
    struct tiering *all = t->all;
    double wait_ms = all->copy_quota.free_ms - (double)tier_now_ms(all) + 1;

    if (tier_is_throttled(all, &all->copy_quota)) {
        tier_schedule(t, wait_ms < THROTTLE_RETRY_MS_MAX ? (int64_t)wait_ms : THROTTLE_RETRY_MS_MAX);
        return true;
    }
    return tier_await_thread(t);
}

void tier_begin_upload(struct tier_partition *t, const struct tier_action *action)
{
    const struct remote_segment *range = &action->segment;
    struct broker *b = t->all->b;
    struct config_levels levels = config_levels(b->config, b->image);
    struct upload_task *u;
    err_t e;

    if (await_turn(t))
        return;
    u = mem_new(struct upload_task);
    u->upload.segment = *range;
    u->upload.is_copy = t->is_copy;
    do {
        preload_look(&t->absent);
        e = read_range(t->p->log, &u->upload);
    } while (!preload_looked(b->preload, &t->absent, &e));
    if (e) {
        free_upload(u);
        if (e == ERR_BUSY)
            tier_schedule(t, BUSY_RETRY_MS);
        else
            tier_report_read_error(t->all->b, t->p, range->base, e);
        return;
    }
    t->absent.misses = 0;
    if (action->act == TIER_UPLOAD && !tier_is_upload_due(t, &u->upload)) {
        free_upload(u);
        return;
    }
    rng_system(&u->upload.segment.nonce, sizeof(u->upload.segment.nonce));
    if (!t->is_copy) {
        epochs_prepend(&u->upload.state.epochs, log_epochs(t->p->log), range->end);
        choose_producers(t, u);
    }
    u->upload.now_ms = age_now_ms(&b->age);
    u->upload.producer_expiration_ms = broker_config_int(&levels, "producer.id.expiration.ms");
    u->task = (struct tier_task){ .job = { .run = run_upload, .done = end_upload },
                                  .lane = action->act == TIER_UPLOAD ? LANE_UPLOAD : LANE_CONFIRM };
    tier_charge_quota(t->all, &t->all->copy_quota, (int64_t)u->upload.span.n);
    tier_begin_task(t, POOL_UPLOAD, &u->task);
}
