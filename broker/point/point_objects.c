/* Selects the segment objects that hold a partition's records below the floor of a restore point. */
#include "broker/point/point_reader.h"

#include "broker/tier/copy_core.h"

/* `s` is NULL if no object holds the records. */
static void add_piece(struct point_objects *o, const struct point_partition *p,
                      const struct remote_segment *s, int64_t from, int64_t to)
{
    if (!(o->pieces_n & (o->pieces_n + 1)))
        o->pieces = mem_resize_array(o->pieces, 2 * o->pieces_n + 1, sizeof(*o->pieces));
    o->pieces[o->pieces_n++] = (struct point_piece){ from, to, !s, s ? *s : (struct remote_segment){ 0 } };
    if (!s && !o->damage.text[0])
        (void)why(&o->damage, ERR_NOT_FOUND, "no object under %s holds the offsets %lld to %lld of %s-%d",
                  o->place.folder.text, (long long)from, (long long)to - 1, p->topic->name, p->index);
}

static int64_t find_next_base(const struct catalog *objects, int64_t offset, int64_t limit)
{
    for (size_t i = 0; i < objects->n; i++)
        if (objects->v[i].base > offset && objects->v[i].base < limit)
            limit = objects->v[i].base;
    return limit;
}

static void select_copy(struct point_objects *o, const struct point_partition *p,
                        const struct catalog *objects)
{
    int64_t floor = p->position.floor, end;

    for (int64_t at = o->start; at < floor; at = end) {
        const struct remote_segment *s = copy_find_newest(objects, at, &end);

        end = !s ? find_next_base(objects, at, floor) : end < floor ? end : floor;
        add_piece(o, p, s, at, end);
    }
}

/* The end of the last object below `offset` that the cluster can have written before the point. */
static int64_t find_previous_end(const struct catalog *objects, int64_t offset, int32_t epoch)
{
    for (size_t i = objects->n; i > 0; i--) {
        const struct remote_segment *s = &objects->v[i - 1];

        if (s->end < offset && s->epoch <= epoch && !remote_is_marker(s))
            return s->end;
    }
    return 0;
}

/* The leader epochs come from the last readable object. `ret_end` is where it ends. */
static err_t load_lineage(struct point_objects *o, const struct pack_position *x,
                          const struct catalog *objects, int64_t *ret_end, struct why *reterr)
{
    for (*ret_end = x->floor; *ret_end > o->start;
         *ret_end = find_previous_end(objects, *ret_end, x->floor_epoch)) {
        const struct remote_segment *s = *ret_end == x->floor
                                             ? catalog_find_epoch(objects, *ret_end - 1, x->floor_epoch)
                                             : catalog_find_latest(objects, *ret_end - 1, x->floor_epoch);
        struct why reason;
        err_t e;

        if (!s)
            continue;
        e = remote_load_state(&o->place, s, *ret_end, &o->state, &reason);
        if (!tier_is_damage(e))
            return e ? why(reterr, e, "%s", reason.text) : ERR_OK;
        if (!o->damage.text[0])
            o->damage = reason;
    }
    *ret_end = o->start;
    return ERR_OK;
}

/* Retention and DeleteRecords can have deleted objects since a point that is not kept. A marker precedes
 * that. */
static int64_t apply_markers(const struct catalog *objects, const struct pack_position *x)
{
    int64_t start = x->start;

    for (size_t i = 0; i < objects->n; i++)
        if (remote_is_marker(&objects->v[i]) && objects->v[i].end > start &&
            objects->v[i].writer_epoch >= x->floor_epoch &&
            !tier_is_inherited(&objects->v[i], x->leader_epoch))
            start = objects->v[i].end;
    return start < x->floor ? start : x->floor;
}

static err_t select_tiered(struct point_objects *o, const struct point_partition *p,
                           const struct catalog *objects, struct why *reterr)
{
    struct lineage l = { &o->state.epochs, 0 };
    int64_t at = o->start, end;
    err_t e;

    e = load_lineage(o, &p->position, objects, &l.end, reterr);
    while (!e && at < p->position.floor) {
        int64_t from = at;
        const struct remote_segment *s = catalog_find_next(objects, l, &from, &end);

        if (!s || from > at)
            add_piece(o, p, NULL, at, s ? from : p->position.floor);
        if (!s)
            break;
        add_piece(o, p, s, from, end);
        at = end;
    }
    return e;
}

static void drop_later_objects(struct catalog *objects, int64_t number, const struct pack_position *x)
{
    struct tier_pin pin = { number, x->start, x->floor, x->leader_epoch };
    struct catalog earlier = { 0 };

    for (size_t i = 0; i < objects->n; i++)
        if (pin_admits_copy(&pin, &objects->v[i]))
            catalog_push(&earlier, &objects->v[i]);
    catalog_replace(objects, -1, &earlier);
}

err_t point_select_objects(const struct point_reader *r, const struct point_partition *p,
                           struct point_objects *ret, struct why *reterr)
{
    struct catalog objects = { 0 };
    err_t e;

    *ret = (struct point_objects){ .place = point_find_place(r, p), .start = p->position.start };
    if (ret->start == p->position.floor)
        return ERR_OK;
    e = remote_list(&ret->place, ret->start, &objects, reterr);
    if (p->is_tiered && !r->is_kept)
        ret->start = apply_markers(&objects, &p->position);
    if (!p->is_tiered && r->is_kept)
        drop_later_objects(&objects, r->name.number, &p->position);
    if (!e && p->is_tiered)
        e = select_tiered(ret, p, &objects, reterr);
    else if (!e)
        select_copy(ret, p, &objects);
    catalog_done(&objects);
    return e;
}

void point_objects_done(struct point_objects *o)
{
    mem_free(o->pieces);
    remote_state_done(&o->state);
    *o = (struct point_objects){ 0 };
}
