/* Keeps an Express broker from changing a folder that another cluster has taken over, and from deleting what
 * a kept restore point needs.
 *
 * A deletion is decided with the history that the broker has loaded. Its job lists the points first, and
 * gives up if that history is outdated. */
#include "broker/tiering/tiering_internal.h"

#include <stdatomic.h>

#include "broker/config/tiering_config.h"
#include "broker/server/replica_events.h"
#include "common/clock.h"
#include "common/log.h"

/* An upload of a superseded cluster does no harm, because its successor has other epochs and generations. */
enum { WRITE_LEASE_MS = 10000 };

struct tier_guard {
    struct tiering *all;
    _Atomic int64_t leased_until_ms;
    struct point_history history;
    bool is_outdated, is_loading;
    /* The job. */
    struct job job;
    struct point_place place;
    struct point_history loaded;
    err_t result, last_result;
    struct why why;
};

struct tier_guard *tier_guard_new(struct tiering *all)
{
    struct tier_guard *g = all->is_express ? mem_new(struct tier_guard) : NULL;

    if (g)
        g->all = all;
    return g;
}

void tier_guard_free(struct tier_guard *g)
{
    if (g)
        point_history_done(&g->history);
    mem_free(g);
}

/* --- permits --- */

struct tier_permit tier_make_permit(const struct tiering *all)
{
    const struct image *image = all->b->image;
    struct tier_permit p = { .place = { all->store, all->has_key ? all->key : NULL } };

    if (!all->guard || !tiering_find_store_id(image, &p.place.store_id))
        return p;
    p.guard = all->guard;
    p.kept_digest = all->guard->history.digest;
    p.owner = (struct point_owner){ .era = tiering_find_generation_base(image) / POINT_OFFSET_MARGIN,
                                    .source_number = tiering_find_restored_point(image),
                                    .cluster_id = all->b->cluster_id };
    (void)tiering_find_owner_id(image, &p.owner.id);
    return p;
}

static err_t check_store(const struct tier_permit *p, uint64_t *ret_digest, struct why *reterr)
{
    int64_t begun_ms = clock_mono_ms();
    struct point_listing l = { 0 };
    err_t e = point_check_fence(&p->place, &p->owner, &l, reterr);

    atomic_store(&p->guard->leased_until_ms, e ? 0 : begun_ms + WRITE_LEASE_MS);
    *ret_digest = l.kept_digest;
    point_listing_done(&l);
    return e;
}

err_t tier_permit_write(const struct tier_permit *p, struct why *reterr)
{
    uint64_t digest;

    if (!p->guard || clock_mono_ms() < atomic_load(&p->guard->leased_until_ms))
        return ERR_OK;
    return check_store(p, &digest, reterr);
}

err_t tier_permit_deletion(const struct tier_permit *p, struct why *reterr)
{
    uint64_t digest = p->kept_digest;
    err_t e = p->guard ? check_store(p, &digest, reterr) : ERR_OK;

    return e || digest == p->kept_digest ? e : why(reterr, ERR_STALE, "other restore points are kept now");
}

/* --- the history --- */

static void load_history(struct job *j)
{
    struct tier_guard *g = container_of(j, struct tier_guard, job);
    struct point_listing l = { 0 };

    g->result = point_scan(&g->place, &l, &g->why);
    if (!g->result)
        g->result = point_load_history(&g->place, &l, &g->history, &g->loaded, &g->why);
    point_listing_done(&l);
}

static void end_loading(struct job *j)
{
    struct tier_guard *g = container_of(j, struct tier_guard, job);
    bool has_changed = g->is_outdated || g->loaded.digest != g->history.digest;

    g->is_loading = false;
    if (g->result && !g->last_result && !g->all->is_stopping)
        log_event(LOG_ERROR, "restore_history_unreadable", "error=%s reason=\"%s\"", err_name(g->result),
                  g->why.text);
    g->last_result = g->result;
    if (g->result)
        return;
    point_adopt_history(&g->history, &g->loaded);
    g->is_outdated = false;
    if (has_changed && !g->all->is_stopping)
        tier_sweep_soon(g->all->sweep);
}

void tier_review_history(struct tiering *all)
{
    struct tier_guard *g = all->guard;

    if (!g || g->is_loading || (!g->is_outdated && !g->history.n))
        return;
    g->is_loading = true;
    g->place = tier_make_permit(all).place;
    g->job = (struct job){ .run = load_history, .done = end_loading };
    tier_submit_job(all, POOL_LEADER, &g->job);
}

void tier_reload_history(struct tiering *all)
{
    all->guard->is_outdated = true;
    tier_review_history(all);
}

const struct point_history *tier_get_history(const struct tiering *all)
{
    static const struct point_history none;

    return !all->guard ? &none : all->guard->is_outdated ? NULL : &all->guard->history;
}

void tier_update_pins(struct tier_partition *t)
{
    const struct point_history *h = tier_get_history(t->all);

    if (!h || h->digest == t->pins_digest)
        return;
    t->pins = mem_resize_array(t->pins, h->n + 1, sizeof(*t->pins));
    t->pins_digest = h->digest;
    t->pins_n = 0;
    for (size_t i = 0; i < h->n; i++)
        if (point_find_pin(h->v[i], &t->p->topic->id, t->generation, t->p->index, &t->pins[t->pins_n]))
            t->pins_n++;
}

/* --- the takeover --- */

static void report_gap(struct tier_partition *t)
{
    const struct log *l = t->p->log;
    int64_t gap = catalog_find_gap(&t->core.catalog, tier_make_lineage(l), log_start_offset(l));
    int64_t next = gap, end;

    if (gap >= log_local_start_offset(l))
        return;
    if (!catalog_find_next(&t->core.catalog, tier_make_lineage(l), &next, &end) ||
        next > log_local_start_offset(l))
        next = log_local_start_offset(l);
    replica_status_event(t->all->b, t->p, REPLICA_OBJECT_LOST,
                         "the objects with the offsets %lld to %lld were deleted after this cluster was "
                         "formatted, probably by the cluster from which it was restored",
                         (long long)gap, (long long)next - 1);
}

void tier_check_takeover(struct tier_partition *t)
{
    if (!tier_may_change_store(t->all)) {
        t->takeover = TAKEOVER_AWAITS_POINT;
    } else if (t->led_epoch < 0) {
        t->takeover = TAKEOVER_NONE;
    } else if (t->takeover == TAKEOVER_AWAITS_POINT) {
        t->takeover = TAKEOVER_AWAITS_LISTING;
        t->core.wants_all = true;
    } else if (t->takeover == TAKEOVER_AWAITS_LISTING && !t->core.wants_all && !t->is_history_pending) {
        t->takeover = TAKEOVER_NONE;
        report_gap(t);
    }
}
