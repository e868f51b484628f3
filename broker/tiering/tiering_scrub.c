/* The scrub's reads (tiering_scrub.h): one object at a time, by the schedule or for a verification. */
#include "broker/tiering/tiering_internal.h"

#include "broker/config/topic_config.h"
#include "broker/scrub/progress.h"
#include "broker/server/replica_events.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/metrics/metrics.h"

enum {
    SCANS_PER_PERIOD = 4096,
    SCAN_MS_MIN = 100,
    SCAN_MS_MAX = 15 * 60 * 1000,
    REPEATED_SCANS = 2, /* a new leader repeats what its predecessor may not have read */
    REPAIR_BYTES_PER_SECOND = 8 << 20, /* for known losses, while the schedule is switched off */
    VERIFY_BYTES_PER_SECOND = 128 << 20,
    VERIFY_POLL_MS = 100,
    VERIFY_REPAIR_MS = 30000, /* a verification waits this long for the repairs that it has caused */
    JOB_COST = 1 << 30,
};

struct tier_scrub {
    struct tiering *all;
    struct jobs *pool;
    struct loop_timer scan, next_read, poll;
    struct list queue; /* tier_scrub_state.queued */
    struct tier_quota quota;
    int64_t checked_bytes;
    bool has_failed;
    struct scrub_progress verification;
    int64_t progressed_ms;
    /* The read. */
    struct job job;
    bool is_reading;
    struct uuid topic_id;
    int32_t partition;
    struct remote_place place;
    struct remote_segment object;
    err_t result;
    struct why why;
};

static void apply_rate(struct tier_scrub *s)
{
    int64_t rate = s->all->scrub_rate ? s->all->scrub_rate : REPAIR_BYTES_PER_SECOND;

    if (s->verification.running && rate < VERIFY_BYTES_PER_SECOND)
        rate = VERIFY_BYTES_PER_SECOND;
    tier_set_quota(s->all, &s->quota, rate);
    loop_timer_in(s->all->b->loop, &s->next_read, 0);
}

int64_t tier_find_scrub_pause_ms(struct tiering *all)
{
    const struct tier_quota *q = &all->scrub->quota;

    return tier_is_throttled(all, q) ? (int64_t)q->free_ms - tier_now_ms(all) + 1 : 0;
}

static void count_read(struct tier_scrub *s, int64_t bytes)
{
    tier_charge_quota(s->all, &s->quota, bytes);
    s->checked_bytes += bytes;
    s->progressed_ms = tier_now_ms(s->all);
}

void tier_charge_scrub(struct tiering *all, int64_t read_bytes, int64_t unread_bytes)
{
    struct scrub_progress *v = &all->scrub->verification;

    count_read(all->scrub, read_bytes);
    if (!v->running)
        return;
    v->bytes_done += read_bytes;
    v->bytes_total += read_bytes + unread_bytes;
    v->bytes_uncompared += unread_bytes;
}

/* --- reading --- */

static struct tier_partition *get_queued(struct list *node)
{
    return list_item(node, struct tier_partition, scrub.queued);
}

void tier_queue_read(struct tier_partition *t, const struct remote_segment *object, bool is_urgent)
{
    struct tier_scrub *s = t->all->scrub;

    catalog_push(&t->scrub.unread, object);
    if (t->scrub.verify == TIER_VERIFY_READING)
        s->verification.bytes_total += object->object_bytes;
    if (is_urgent)
        list_remove(&t->scrub.queued);
    if (list_empty(&t->scrub.queued))
        list_push(is_urgent ? s->queue.next : &s->queue, &t->scrub.queued);
    if (!s->next_read.slot)
        loop_timer_in(t->all->b->loop, &s->next_read, 0);
}

/* More may have been queued during the read. */
static void remove_unread(struct tier_partition *t, const struct remote_segment *object)
{
    struct catalog *unread = &t->scrub.unread;

    for (size_t i = unread->n; i > 0; i--) {
        if (unread->v[i - 1].nonce != object->nonce || unread->v[i - 1].end != object->end)
            continue;
        unread->v[i - 1] = unread->v[--unread->n];
        unread->record_bytes -= object->record_bytes;
        break;
    }
    if (unread->n)
        return;
    catalog_done(unread);
    list_remove(&t->scrub.queued);
}

static void run_read(struct job *j)
{
    struct tier_scrub *s = container_of(j, struct tier_scrub, job);

    s->result = remote_verify(&s->place, &s->object, true, &s->why);
}

static bool has_verdict(err_t e)
{
    return !e || tier_is_damage(e) || e == ERR_UNSUPPORTED;
}

/* An object that the broker may not read is skipped until the next period. After an outage it is tried
 * again, but a verification does not wait for that. */
static void apply_read(struct tier_scrub *s, struct tier_partition *t)
{
    bool is_verified = t->scrub.verify == TIER_VERIFY_READING;

    if (!has_verdict(s->result) && s->result != ERR_FORBIDDEN) {
        list_each(node, &s->all->partitions)
            tier_abandon_verification(list_item(node, struct tier_partition, node));
        return;
    }
    if (is_verified && has_verdict(s->result))
        s->verification.bytes_done += s->object.object_bytes;
    else if (is_verified)
        s->verification.bytes_uncompared += s->object.object_bytes;
    remove_unread(t, &s->object);
    if (!s->result && t->scrub.losses.damaged.n) {
        losses_remove_damaged(&t->scrub.losses, &s->object);
        tier_schedule(t, 0);
    }
    tier_note_read(t, &s->object, s->result, &s->why);
}

static void end_read(struct job *j)
{
    struct tier_scrub *s = container_of(j, struct tier_scrub, job);
    struct broker *b = s->all->b;
    bool has_failed = !has_verdict(s->result);
    struct partition *p;

    s->is_reading = false;
    if (s->all->is_stopping)
        return;
    if (has_failed && !s->has_failed)
        log_event(LOG_ERROR, "remote_scrub_failed", "error=%s reason=\"%s\"", err_name(s->result),
                  s->why.text);
    s->has_failed = has_failed;
    if (!has_failed && s->result != ERR_NOT_FOUND)
        count_read(s, s->object.object_bytes);
    p = topic_partition(replicas_topic_by_id(&b->replicas, &s->topic_id), s->partition);
    if (p && p->tier && strcmp(p->tier->place.folder.text, s->place.folder.text) == 0)
        apply_read(s, p->tier);
    loop_timer_in(b->loop, &s->next_read,
                  has_failed && !s->verification.running ? s->all->check_interval_ms : 0);
}

static void begin_read(struct loop_timer *timer)
{
    struct tier_scrub *s = container_of(timer, struct tier_scrub, next_read);
    int64_t pause_ms = tier_find_scrub_pause_ms(s->all);
    struct tier_partition *t;

    if (s->is_reading || list_empty(&s->queue))
        return;
    if (pause_ms) {
        loop_timer_in(s->all->b->loop, timer, pause_ms);
        return;
    }
    t = get_queued(s->queue.next);
    list_remove(&t->scrub.queued);
    list_push(&s->queue, &t->scrub.queued);
    s->topic_id = t->p->topic->id;
    s->partition = t->p->index;
    s->place = t->place;
    s->object = t->scrub.unread.v[t->scrub.unread.n - 1];
    s->is_reading = true;
    s->job = (struct job){ .run = run_read, .done = end_read, .cost = JOB_COST };
    job_submit(s->pool, &s->job);
}

/* --- the schedule --- */

static int64_t find_scan_ms(const struct tiering *all)
{
    int64_t ms = all->scrub_period_ms / SCANS_PER_PERIOD;

    return ms < SCAN_MS_MIN ? SCAN_MS_MIN : ms < SCAN_MS_MAX ? ms : SCAN_MS_MAX;
}

/* A partition that is behind queues nothing new, so its next batch covers a longer time. */
static void queue_due_objects(struct tier_partition *t, int64_t now_ms)
{
    struct tier_scrub_state *state = &t->scrub;
    struct loss_view v;

    if (!t->p->log || t->led_epoch < 0 || !t->all->scrub_rate) {
        state->due_ms = 0;
        return;
    }
    if (!state->due_ms || state->due_ms > now_ms)
        state->due_ms = now_ms - (REPEATED_SCANS + 1) * find_scan_ms(t->all);
    if (state->unread.n || !tier_is_current(&t->core, t->led_epoch))
        return;
    v = tier_make_loss_view(t);
    for (size_t i = 0; i < v.objects->n; i++)
        if (losses_is_due(&v.objects->v[i], t->all->scrub_period_ms, state->due_ms, now_ms) &&
            losses_is_needed(&v, &v.objects->v[i]))
            tier_queue_read(t, &v.objects->v[i], false);
    state->due_ms = now_ms;
}

static void scan_partitions(struct loop_timer *timer)
{
    struct tier_scrub *s = container_of(timer, struct tier_scrub, scan);
    int64_t now_ms = clock_wall_ms();

    list_each(node, &s->all->partitions)
        queue_due_objects(list_item(node, struct tier_partition, node), now_ms);
    loop_timer_in(s->all->b->loop, timer, find_scan_ms(s->all));
}

/* --- a verification --- */

static int64_t sum_unread_bytes(const struct tier_partition *t)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < t->scrub.unread.n; i++)
        bytes += t->scrub.unread.v[i].object_bytes;
    return bytes;
}

void tier_queue_verification(struct tier_partition *t)
{
    struct loss_view v = tier_make_loss_view(t);

    catalog_done(&t->scrub.unread);
    list_remove(&t->scrub.queued);
    t->scrub.verify = TIER_VERIFY_READING;
    for (size_t i = v.objects->n; i > 0; i--)
        if (losses_is_needed(&v, &v.objects->v[i - 1]))
            tier_queue_read(t, &v.objects->v[i - 1], false);
}

void tier_abandon_verification(struct tier_partition *t)
{
    struct scrub_progress *v = &t->all->scrub->verification;

    if (t->scrub.verify == TIER_NOT_VERIFYING)
        return;
    if (t->scrub.verify == TIER_VERIFY_LISTING) /* without a listing, even an empty catalog proves nothing */
        v->bytes_uncompared += t->core.catalog.record_bytes + 1;
    else
        v->bytes_uncompared += sum_unread_bytes(t);
    t->scrub.verify = TIER_NOT_VERIFYING;
    catalog_done(&t->scrub.unread);
    list_remove(&t->scrub.queued);
}

static bool is_repairing(const struct tier_partition *t)
{
    return t->core.wants_all || t->scrub.is_listed || t->scrub.has_new_damage || t->scrub.reupload_end ||
           (!t->dispute.is_kept && t->core.rejected.n) ||
           (t->scrub.losses.damaged.n && !t->dispute.is_kept &&
            t->scrub.losses.damaged.v[t->scrub.losses.damaged.n - 1].base >=
                log_local_start_offset(t->p->log));
}

static bool is_verifying(struct tier_partition *t, bool awaits_repairs)
{
    if (!t->p->log || log_broken(t->p->log) ||
        (t->scrub.verify == TIER_VERIFY_LISTING && t->backoff[LANE_LIST].pause_ms))
        tier_abandon_verification(t);
    if (t->scrub.verify == TIER_NOT_VERIFYING)
        return false;
    return t->scrub.verify == TIER_VERIFY_LISTING || t->scrub.unread.n || (awaits_repairs && is_repairing(t));
}

static void poll_verification(struct loop_timer *timer)
{
    struct tier_scrub *s = container_of(timer, struct tier_scrub, poll);
    struct tiering *all = s->all;
    bool awaits_repairs = tier_now_ms(all) - s->progressed_ms < VERIFY_REPAIR_MS, is_running = false;

    list_each(node, &all->partitions)
        is_running |= is_verifying(list_item(node, struct tier_partition, node), awaits_repairs);
    for (int i = 0; i < TIER_SCRUB_BACKUPS; i++)
        is_running |= all->backup_scrubs[i].is_verifying;
    if (is_running || (awaits_repairs && all->backup_scrubs[TIER_SCRUB_PACKS].lost_n)) {
        loop_timer_in(all->b->loop, timer, VERIFY_POLL_MS);
        return;
    }
    list_each(node, &all->partitions)
        list_item(node, struct tier_partition, node)->scrub.verify = TIER_NOT_VERIFYING;
    s->verification.running = false;
    s->verification.finished_ms = clock_wall_ms();
    apply_rate(s);
    replica_status_changed(all->b);
}

void tiering_verify(struct broker *b)
{
    struct tiering *all = b->tiering;

    if (!all)
        return;
    all->scrub->verification = (struct scrub_progress){ .running = true };
    all->scrub->progressed_ms = tier_now_ms(all);
    list_each_item (t, &all->partitions, struct tier_partition, node) {
        if (t->led_epoch < 0 || !t->p->log)
            continue;
        t->scrub.verify = TIER_VERIFY_LISTING;
        tier_relist(t);
    }
    for (int i = 0; i < TIER_SCRUB_BACKUPS; i++)
        all->backup_scrubs[i].is_verifying = all->is_express;
    apply_rate(all->scrub);
    loop_timer_in(b->loop, &all->scrub->poll, 0);
}

void tiering_add_verification(const struct broker *b, struct scrub_progress *total)
{
    const struct scrub_progress *own = b->tiering ? &b->tiering->scrub->verification : NULL;

    if (!own)
        return;
    total->running |= own->running;
    total->bytes_done += own->bytes_done;
    total->bytes_total += own->bytes_total;
    total->bytes_uncompared += own->bytes_uncompared;
    if (total->finished_ms < own->finished_ms)
        total->finished_ms = own->finished_ms;
}

/* --- reports --- */

int64_t tiering_count_lost_backups(const struct broker *b, struct why *ret_first)
{
    int64_t n = 0;

    for (int i = 0; b->tiering && i < TIER_SCRUB_BACKUPS; i++) {
        const struct tier_backup_scrub *part = &b->tiering->backup_scrubs[i];

        if (part->lost_n && !n)
            *ret_first = part->reason;
        n += part->lost_n;
    }
    return n;
}

void tier_put_scrub_metrics(const struct tiering *all, struct metrics *m)
{
    struct why ignored;
    int64_t lost_n = tiering_count_lost_backups(all->b, &ignored), queued_bytes = 0;

    list_each_item (t, &all->partitions, const struct tier_partition, node) {
        lost_n += tiering_count_lost_objects(t->p, &ignored);
        queued_bytes += t->scrub.unread.record_bytes;
    }
    metrics_single(m, "klamm_remote_lost_objects", "gauge",
                   "Objects that are missing or damaged, and not replaced yet", (double)lost_n);
    metrics_single(m, "klamm_remote_scrub_checked_bytes_total", "counter",
                   "Bytes of objects that the scrub has read", (double)all->scrub->checked_bytes);
    metrics_single(m, "klamm_remote_scrub_queued_bytes", "gauge",
                   "Bytes of objects that are waiting to be scrubbed", (double)queued_bytes);
}

void tier_scrub_configure(struct tier_scrub *s)
{
    struct tiering *all = s->all;
    struct config_levels l = config_levels(all->b->config, all->b->image);
    int64_t period_ms = broker_config_int(&l, "klamm.remote.scrub.interval.ms");
    int64_t check_ms = broker_config_int(&l, "klamm.remote.scrub.check.interval.ms");

    if (period_ms != all->scrub_period_ms)
        loop_timer_in(all->b->loop, &s->scan, SCAN_MS_MIN);
    if (check_ms != all->check_interval_ms)
        tier_check_soon(all->check);
    all->scrub_period_ms = period_ms;
    all->check_interval_ms = check_ms;
    all->scrub_rate = broker_config_int(&l, "klamm.remote.scrub.bytes.per.second");
    apply_rate(s);
}

struct tier_scrub *tier_scrub_new(struct tiering *all)
{
    struct tier_scrub *s = mem_new(struct tier_scrub);

    s->all = all;
    s->pool = jobs_new(all->b->loop, "klamm-reread");
    s->scan.fire = scan_partitions;
    s->next_read.fire = begin_read;
    s->poll.fire = poll_verification;
    s->quota.bytes_per_second = REPAIR_BYTES_PER_SECOND;
    list_init(&s->queue);
    all->check_interval_ms = config_int(all->b->config, "klamm.remote.scrub.check.interval.ms");
    return s;
}

void tier_scrub_free(struct tier_scrub *s)
{
    struct loop *loop = s->all->b->loop;

    jobs_free(s->pool);
    loop_timer_clear(loop, &s->scan);
    loop_timer_clear(loop, &s->next_read);
    loop_timer_clear(loop, &s->poll);
    mem_free(s);
}
