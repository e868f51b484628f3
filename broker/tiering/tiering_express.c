/* The additions of Express brokers to tiered storage: uploads from the active segment, and replicas that skip
 * what is uploaded. */
#include "broker/tiering/tiering_internal.h"

enum {
    SCAN_MS = 1000,
    SAMPLE_SCANS = 5,
    SKIPPED_OBJECTS_MIN = 4, /* fewer are replicated, so that a quick restart keeps the local records */
};

static bool has_waited(const struct tier_partition *t)
{
    return t->tail_since_ms && tier_now_ms(t->all) - t->tail_since_ms >= t->all->upload_ms;
}

static bool needs_step(const struct tier_partition *t)
{
    int64_t end = t->p->leader ? partition_high_watermark(t->p) : 0;

    return t->uploaded < end && (t->tail_end != end || has_waited(t));
}

static void scan_leaders(struct loop_timer *timer)
{
    struct tiering *all = container_of(timer, struct tiering, scan);
    bool takes_sample = ++all->scans_n % SAMPLE_SCANS == 0;

    list_each_item (t, &all->partitions, struct tier_partition, node) {
        if (takes_sample) {
            t->uploaded_before[1] = t->uploaded_before[0];
            t->uploaded_before[0] = t->uploaded;
        }
        if (needs_step(t))
            tier_schedule(t, 0);
    }
    loop_timer_in(all->b->loop, timer, all->upload_ms < SCAN_MS ? all->upload_ms : SCAN_MS);
}

void tier_start_scans(struct tiering *all)
{
    all->scan.fire = scan_leaders;
    loop_timer_in(all->b->loop, &all->scan, SCAN_MS);
}

void tier_note_restorable(struct tiering *all, int64_t number, int64_t time_ms)
{
    all->restorable_number = number;
    all->restorable_ms = time_ms;
}

bool tier_is_upload_due(struct tier_partition *t, const struct remote_upload *u)
{
    struct tiering *all = t->all;
    struct log *l = t->p->log;

    if (!all->is_express || u->segment.base < t->uploaded || (int64_t)u->span.n >= all->upload_bytes)
        return true;
    if (u->segment.base < t->scrub.reupload_end)
        return true;
    if (!t->tail_since_ms)
        t->tail_since_ms = tier_now_ms(all);
    /* An object cannot grow past the end of its segment, or of its epoch. */
    if (has_waited(t) || u->segment.base < log_find_segment_base(l, u->segment.end) ||
        (!t->is_copy && u->segment.end < partition_high_watermark(t->p) &&
         log_epoch_of(l, u->segment.end) != u->segment.epoch))
        return true;
    t->tail_end = u->segment.end;
    return false;
}

/* Only objects of several seconds ago count, so that a follower is not sent ahead again while it restarts. It
 * compares its own records with the store before it discards them, so skipping fewer would save nothing. */
static bool is_far_behind(const struct tier_partition *t, int64_t offset)
{
    const struct log *log = t->p->log;
    struct lineage l = tier_make_lineage(log);
    int64_t segments, end, left = log_sum_sealed_bytes(log, log_local_start_offset(log), &segments) -
                                  log_sum_sealed_bytes(log, offset, &segments);
    const struct remote_segment *s;

    if (left < SKIPPED_OBJECTS_MIN * t->all->upload_bytes)
        left = SKIPPED_OBJECTS_MIN * t->all->upload_bytes;
    while (left > 0 && offset < t->uploaded_before[1] &&
           (s = catalog_find(&t->core.catalog, l, offset, &end))) {
        left -= s->record_bytes;
        offset = end;
    }
    return left <= 0;
}

/* While the store fails, a follower could not restart its log. An empty one waits for a new leader's listing,
 * unless there is little to replicate. */
bool tier_should_skip(struct tier_partition *t, int64_t offset, int32_t last_epoch)
{
    if (tier_is_failing(t) || tier_has_failed_restart(t, offset))
        return false;
    if (last_epoch >= 0)
        return is_far_behind(t, offset);
    if (!tier_is_current(&t->core, t->led_epoch))
        return offset == log_start_offset(t->p->log) &&
               log_size_bytes(t->p->log) > SKIPPED_OBJECTS_MIN * t->all->upload_bytes;
    return offset < tier_update_uploaded(t);
}

int64_t tiering_limit_compaction(const struct partition *p, int64_t stable)
{
    int64_t uploaded = p->tier ? copy_limit_compaction(&p->tier->copy, tier_find_released(p->tier)) : 0;

    if (!log_config(p->log)->backup_generation)
        return stable;
    if (uploaded < log_start_offset(p->log))
        uploaded = log_start_offset(p->log);
    return uploaded < stable ? uploaded : stable;
}
