/* The faulty object store of tier_sim.c. */
#include "tests/sim/tier.h"

bool store_has_object(const struct world *w, const struct object *o)
{
    return o->added_us <= w->sim.now_us && o->removed_us == INT64_MAX;
}

struct object *store_find_object(struct world *w, const struct remote_segment *s)
{
    for (struct object *o = w->objects; o < w->objects + w->objects_n; o++)
        if (o->name.end == s->end && o->name.nonce == s->nonce && o->name.writer_epoch == s->writer_epoch &&
            store_has_object(w, o))
            return o;
    return NULL;
}

bool store_has_marker(const struct world *w, int64_t offset, int32_t epoch)
{
    for (const struct object *o = w->objects + w->objects_n; o-- > w->objects;)
        if (remote_is_marker(&o->name) && o->name.end > offset && o->name.writer_epoch >= epoch &&
            store_has_object(w, o))
            return true;
    return false;
}

/* T1. Without unclean elections, a marker is no excuse at or above the agreed start. */
void store_check_covers(struct world *w, const struct replica *r)
{
    for (int64_t at = r->start; at < r->local_start; at++) {
        if (w->copies[r->ids[at]][at])
            continue;
        CHECK(w, store_has_marker(w, at, r->ids[at]), "T1: no object has offset %lld of replica %d",
              (long long)at, r->id);
        CHECK(w, w->is_unclean || at < w->agreed_start, "offset %lld was deleted above the agreed start",
              (long long)at);
    }
}

void store_check_point(struct world *w, const struct point *p)
{
    for (int64_t at = p->pin.start; at < p->pin.floor; at++)
        CHECK(w, w->copies[p->ids[at]][at], "T5: no object has offset %lld of point %lld", (long long)at,
              (long long)p->pin.number);
}

static void add_object(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct object *o = ev->object;

    if (store_find_object(w, &o->name))
        return;
    o->added_us = w->sim.now_us;
    for (int64_t at = o->name.base; at < o->name.end; at++)
        w->copies[o->name.epoch][at]++;
    if (remote_is_marker(&o->name))
        w->marked[o->name.writer_epoch] = choose_higher(w->marked[o->name.writer_epoch], o->name.end);
}

static void remove_object(void *ctx, const struct sim_event *ev)
{
    struct world *w = ctx;
    struct object *o = store_find_object(w, &((struct object *)ev->object)->name);

    if (!o)
        return;
    o->removed_us = w->sim.now_us;
    for (int64_t at = o->name.base; !o->is_damaged && at < o->name.end; at++)
        w->copies[o->name.epoch][at]--;
    w->deletions_n++;
    for (int i = 0; i < REPLICAS; i++)
        store_check_covers(w, &w->replicas[i]);
    store_check_point(w, &w->newest);
    for (int i = 0; i < KEPT_POINTS; i++)
        store_check_point(w, &w->kept[i]);
}

/* Every replica must still have to compare the object: nothing protects one that a replica relies on. */
void store_spoil_object(struct world *w, struct object *o)
{
    if (!store_has_object(w, o) || o->is_damaged || remote_is_marker(&o->name))
        return;
    for (const struct replica *r = w->replicas; r < w->replicas + REPLICAS; r++)
        if (r->local_start > o->name.base || r->core.confirmed > o->name.base || r->uploaded > o->name.base ||
            r->high_watermark < o->name.end || r->is_bootstrapping || r->task.action.act == TIER_DISCARD)
            return;
    for (int64_t at = o->name.base; at < o->name.end; at++) {
        w->copies[o->name.epoch][at]--;
        w->is_spoiled[at] = true;
    }
    o->is_damaged = true;
    if (sim_chance(&w->sim, 300))
        o->removed_us = w->sim.now_us;
}

bool store_fails_request(struct world *w)
{
    return !w->is_calm && (w->sim.now_us < w->outage_until_us || sim_chance(&w->sim, w->failure_rate));
}

/* A failed request takes effect at once, later or never. */
static void change_store(struct world *w, bool has_failed, struct sim_event change)
{
    change.ctx = w;
    if (!has_failed || sim_chance(&w->sim, 300))
        change.run(w, &change);
    else if (sim_chance(&w->sim, 500))
        sim_after(&w->sim, sim_between(&w->sim, 1, LATE_STEPS) * STEP_US, change);
}

/* An object that appears or disappears during a listing may be missed. */
void store_list_objects(struct world *w, int64_t after, int64_t begun_us, struct catalog *ret)
{
    for (const struct object *o = w->objects; o < w->objects + w->objects_n; o++) {
        if (o->name.end <= after || o->added_us == INT64_MAX || o->removed_us < begun_us)
            continue;
        if (store_has_object(w, o) ? o->added_us < begun_us || sim_chance(&w->sim, 500)
                                   : !store_find_object(w, &o->name) && sim_chance(&w->sim, 500))
            catalog_push(ret, &o->name);
    }
    catalog_sort(ret);
}

void store_send_changes(struct world *w, const struct task *t, bool has_failed)
{
    if (t->written)
        change_store(w, has_failed, (struct sim_event){ .run = add_object, .object = t->written });
    for (size_t i = 0; t->action.act != TIER_CONFIRM && i < t->objects.n; i++) {
        struct object *o = store_find_object(w, &t->objects.v[i]);

        if (o)
            change_store(w, has_failed, (struct sim_event){ .run = remove_object, .object = o });
    }
}
