#include "broker/tier/losses.h"

#include "broker/tier/copy_core.h"

void losses_done(struct losses *l)
{
    catalog_done(&l->damaged);
    catalog_done(&l->gaps);
    catalog_done(&l->vanished);
}

static bool is_same_object(const struct remote_segment *a, const struct remote_segment *b)
{
    return a && a->base == b->base && a->end == b->end && a->nonce == b->nonce;
}

static bool has_object(const struct catalog *c, const struct remote_segment *s)
{
    struct catalog overlapping = { 0 };
    bool is_found = false;

    /* The usual case must not depend on the size of the catalog's widest object. */
    if (is_same_object(catalog_find_epoch(c, s->end - 1, s->epoch), s))
        return true;
    catalog_collect(c, s->end - 1, s->end, s->epoch, &overlapping);
    for (size_t i = 0; i < overlapping.n; i++)
        is_found |= is_same_object(&overlapping.v[i], s);
    catalog_done(&overlapping);
    return is_found;
}

static int64_t find_first_live(const struct loss_view *v, const struct remote_segment *s)
{
    return s->base > v->start ? s->base : v->start;
}

bool losses_is_needed(const struct loss_view *v, const struct remote_segment *s)
{
    int64_t first = find_first_live(v, s), end;

    if (first >= s->end || first >= v->lineage.end)
        return false;
    if (!v->is_copy)
        return epochs_find(v->lineage.epochs, first, &end) == s->epoch;
    for (int64_t at = first; at < s->end; at = end) {
        const struct remote_segment *newest = copy_find_newest(v->objects, at, &end);

        if (!newest || is_same_object(newest, s))
            return newest != NULL;
    }
    return false;
}

bool losses_add_damaged(struct losses *l, const struct remote_segment *s)
{
    if (has_object(&l->damaged, s))
        return false;
    catalog_insert(&l->damaged, s);
    return true;
}

void losses_remove_damaged(struct losses *l, const struct remote_segment *s)
{
    struct remote_segment gone = *s;

    catalog_remove(&l->damaged, &(struct catalog){ .v = &gone, .n = 1 });
}

void losses_prune_damaged(struct losses *l, const struct loss_view *v)
{
    struct catalog kept = { 0 };

    for (const struct remote_segment *s = l->damaged.v; s != l->damaged.v + l->damaged.n; s++)
        if (has_object(v->objects, s) && losses_is_needed(v, s))
            catalog_push(&kept, s);
    catalog_done(&l->damaged);
    l->damaged = kept;
}

static bool is_covered(const struct loss_view *v, const struct catalog *listed,
                       const struct remote_segment *s)
{
    int64_t at = find_first_live(v, s), end;

    while (at < s->end && at < v->lineage.end) {
        if (!(v->is_copy ? copy_find_newest(listed, at, &end) : catalog_find(listed, v->lineage, at, &end)))
            return false;
        at = end;
    }
    return true;
}

const struct remote_segment *losses_compare_listing(struct losses *l, const struct loss_view *v,
                                                    const struct catalog *listed)
{
    size_t known_n = l->vanished.n;
    struct remote_segment last;

    for (size_t i = 0; i < v->objects->n; i++) {
        const struct remote_segment *s = &v->objects->v[i];

        if (!remote_is_marker(s) && !has_object(listed, s) && losses_is_needed(v, s) &&
            !is_covered(v, listed, s))
            catalog_push(&l->vanished, s);
    }
    if (l->vanished.n == known_n)
        return NULL;
    last = l->vanished.v[l->vanished.n - 1];
    catalog_sort(&l->vanished);
    return catalog_find_epoch(&l->vanished, last.end - 1, last.epoch);
}

static bool has_gap(const struct catalog *gaps, const struct remote_segment *gap)
{
    return catalog_find_epoch(gaps, gap->base, 0) && catalog_find_epoch(gaps, gap->end - 1, 0);
}

const struct remote_segment *losses_find_gaps(struct losses *l, const struct loss_view *v)
{
    struct catalog gaps = { 0 };
    const struct remote_segment *first_new = NULL;
    int64_t at = v->start, end;

    while (!v->is_copy && at < v->local_start) {
        struct remote_segment gap = { .base = at };

        if (catalog_find(v->objects, v->lineage, at, &end)) {
            at = end;
            continue;
        }
        (void)catalog_find_next(v->objects, v->lineage, &at, &end);
        gap.end = at < v->local_start ? at : v->local_start;
        catalog_push(&gaps, &gap);
    }
    for (size_t i = gaps.n; i > 0; i--)
        if (!has_gap(&l->gaps, &gaps.v[i - 1]))
            first_new = &gaps.v[i - 1];
    catalog_done(&l->gaps);
    l->gaps = gaps;
    if (!gaps.n)
        catalog_done(&l->vanished);
    return first_new;
}

const struct remote_segment *losses_find_vanished(const struct losses *l, const struct remote_segment *gap)
{
    return catalog_find_latest(&l->vanished, gap->base, INT32_MAX);
}

size_t losses_count_missing(const struct losses *l)
{
    size_t n = 0;

    for (const struct remote_segment *gap = l->gaps.v; gap < l->gaps.v + l->gaps.n; gap++) {
        const struct remote_segment *s;

        for (int64_t at = gap->base; at < gap->end; at = s ? s->end : gap->end) {
            s = catalog_find_latest(&l->vanished, at, INT32_MAX);
            n++;
        }
    }
    return n;
}

bool losses_is_due(const struct remote_segment *s, int64_t period_ms, int64_t from_ms, int64_t to_ms)
{
    int64_t phase_ms = (int64_t)((double)(s->nonce >> 32) / 0x1p32 * (double)period_ms);
    int64_t wait_ms = (phase_ms - from_ms % period_ms) % period_ms;

    return (wait_ms < 0 ? wait_ms + period_ms : wait_ms) < to_ms - from_ms;
}
