#include "broker/tiering/tiering_figures.h"

#include "broker/log/restore.h"
#include "broker/tiering/tiering_internal.h"
#include "common/clock.h"

/* The size of the segment that contains `offset` and of all later ones, including the active segment. */
static int64_t sum_bytes_from(const struct log *l, int64_t offset)
{
    int64_t segments, below = log_sum_sealed_bytes(l, log_local_start_offset(l), &segments);

    below -= log_sum_sealed_bytes(l, offset, &segments);
    return log_size_bytes(l) - below;
}

/* The size of the records from `offset` on. The share of a segment is estimated from the offsets, because
 * finding the exact position would read the index. */
static int64_t estimate_bytes_from(const struct log *l, int64_t offset)
{
    const struct segment *s = offset < log_end_offset(l) ? log_find_segment(l, offset) : NULL;

    if (!s)
        return 0;
    if (offset <= s->base)
        return sum_bytes_from(l, offset);
    return sum_bytes_from(l, offset) -
           (int64_t)((double)s->size * (double)(offset - s->base) / (double)(s->next - s->base));
}

/* An Express leader keeps a short tail in packs on purpose, so that tail is stored and is not a lag. */
static void add_express_tail(const struct tier_partition *t, int64_t uploaded, struct upload_figures *f)
{
    int64_t tail = estimate_bytes_from(t->p->log, uploaded), unpacked = tail;

    if (t->backup.packed_end > uploaded)
        unpacked = estimate_bytes_from(t->p->log, t->backup.packed_end);
    if (unpacked < tail)
        f->remote_bytes += tail - unpacked;
    f->lag_bytes += tail > 2 * t->all->upload_bytes ? tail : unpacked;
}

static bool is_listed(const struct partition *p)
{
    return p->log && p->leads && p->tier && tier_is_current(&p->tier->core, p->leader_epoch);
}

static void add_partition(struct tier_partition *t, struct upload_figures *f)
{
    const struct log *l = t->p->log;
    int64_t uploaded, held, segments;

    f->failing += tier_is_failing(t);
    f->has_unlisted |= t->p->leads && !is_listed(t->p);
    if (!l)
        return;
    if (t->p->leads)
        f->remote_bytes += t->core.catalog.record_bytes;
    if (log_config(l)->remote_copy_disabled)
        return;
    uploaded = tier_update_uploaded(t);
    if (t->p->leads && t->all->is_express)
        add_express_tail(t, uploaded, f);
    else if (t->p->leads)
        f->lag_bytes += log_sum_sealed_bytes(l, uploaded, &segments);
    held = t->backoff[LANE_CONFIRM].pause_ms ? log_size_bytes(l) : sum_bytes_from(l, tier_find_released(t));
    f->held_bytes += held;
    if (!t->is_copy)
        f->releasable_bytes += log_size_bytes(l) - held;
}

int64_t tiering_measure_remote(const struct partition *p)
{
    struct upload_figures f = { 0 };

    if (!log_is_tiered(p->log) && !log_config(p->log)->backup_generation)
        return 0;
    if (!is_listed(p))
        return -1;
    add_partition(p->tier, &f);
    return f.remote_bytes;
}

int64_t tiering_measure_total(const struct partition *p)
{
    const struct log *l = p->log;
    int64_t start = log_start_offset(l), local_start = log_local_start_offset(l);

    if (start >= local_start)
        return log_size_bytes(l);
    if (!is_listed(p))
        return -1;
    return log_size_bytes(l) +
           catalog_estimate_bytes(&p->tier->core.catalog, tier_make_lineage(l), start, local_start);
}

struct upload_figures tiering_measure_uploads(const struct broker *b)
{
    struct tiering *all = b->tiering;
    struct upload_figures f = { .is_known = all != NULL };
    int64_t now_ms = clock_wall_ms();

    if (!all)
        return f;
    list_each(node, &all->partitions)
        add_partition(list_item(node, struct tier_partition, node), &f);
    if (f.failing) {
        f.failure = all->upload_failure;
    } else if (all->pack_failure.text[0]) {
        f.failing = 1;
        f.failure = all->pack_failure;
    } else if (all->check_failure.text[0]) {
        f.failing = 1;
        f.failure = all->check_failure;
    }
    f.awaits_store =
        all->is_express ? !all->restorable_number : tier_uses_store(all) && !all->has_reached_store;
    f.restore_failure = all->restore_failure;
    f.has_restore_point = all->restorable_number != 0;
    if (f.has_restore_point && now_ms > all->restorable_ms)
        f.restore_point_age_ms = now_ms - all->restorable_ms;
    return f;
}
