#include "broker/tier/copy_core.h"

enum { SLACK_BYTES = 1 << 20, SLACK_OBJECTS = 64 };

static int64_t find_valid_end(const struct remote_segment *s, struct lineage l)
{
    int64_t end = s->end < l.end ? s->end : l.end;

    for (uint32_t i = l.epochs->n; i > 0 && l.epochs->entries[i - 1].epoch > s->writer_epoch; i--)
        if (end > l.epochs->entries[i - 1].start)
            end = l.epochs->entries[i - 1].start;
    return end;
}

int64_t copy_find_uploaded(const struct catalog *objects, struct lineage l, int64_t start)
{
    int64_t before;

    do {
        before = start;
        for (size_t i = 0; i < objects->n; i++) {
            const struct remote_segment *s = &objects->v[i];

            if (s->base <= start && start < s->end && start < find_valid_end(s, l))
                start = find_valid_end(s, l);
        }
    } while (start > before);
    return start;
}

static bool is_newer(const struct remote_segment *a, int32_t writer_epoch, int64_t sequence)
{
    return a->writer_epoch != writer_epoch ? a->writer_epoch > writer_epoch : a->max_timestamp > sequence;
}

const struct remote_segment *copy_find_newest(const struct catalog *objects, int64_t offset, int64_t *ret_end)
{
    const struct remote_segment *best = NULL;

    for (size_t i = 0; i < objects->n; i++) {
        const struct remote_segment *s = &objects->v[i];

        if (s->base <= offset && offset < s->end &&
            (!best || is_newer(s, best->writer_epoch, best->max_timestamp)))
            best = s;
    }
    *ret_end = best ? best->end : offset;
    for (size_t i = 0; best && i < objects->n; i++) {
        const struct remote_segment *s = &objects->v[i];

        if (offset < s->base && s->base < *ret_end && is_newer(s, best->writer_epoch, best->max_timestamp))
            *ret_end = s->base;
    }
    return best;
}

/* --- deletion --- */

static bool is_at_least(const struct remote_segment *s, const struct remote_segment *other)
{
    return !other || !is_newer(other, s->writer_epoch, s->max_timestamp);
}

/* How far the pin's objects cover its offsets from `start`, without those that are older than `oldest`. */
static int64_t find_covered_end(const struct catalog *objects, const struct tier_pin *pin,
                                const struct remote_segment *oldest, int64_t start)
{
    int64_t before;

    do {
        before = start;
        for (const struct remote_segment *s = objects->v; s < objects->v + objects->n; s++)
            if (s->base <= start && start < s->end && pin_admits_copy(pin, s) && is_at_least(s, oldest))
                start = s->end;
    } while (start > before);
    return start;
}

/* The oldest object that a kept point uses. NULL if it has a gap, so that any object may help. */
static const struct remote_segment *find_oldest_used(const struct catalog *objects,
                                                     const struct tier_pin *pin)
{
    const struct remote_segment *oldest = NULL;

    for (int64_t at = pin->start; at < pin->floor; at = find_covered_end(objects, pin, oldest, at)) {
        oldest = NULL;
        for (const struct remote_segment *s = objects->v; s < objects->v + objects->n; s++)
            if (s->base <= at && at < s->end && pin_admits_copy(pin, s) && is_at_least(s, oldest))
                oldest = s;
        if (!oldest)
            break;
    }
    return oldest;
}

static void drop_pinned(const struct catalog *objects, const struct tier_pin *pin, struct catalog *candidates)
{
    const struct remote_segment *oldest = find_oldest_used(objects, pin);
    struct catalog others = { 0 };

    for (size_t i = 0; i < candidates->n; i++)
        if (!pin_admits_copy(pin, &candidates->v[i]) || !is_at_least(&candidates->v[i], oldest))
            catalog_push(&others, &candidates->v[i]);
    catalog_replace(candidates, -1, &others);
}

/* Until a point follows the rewrite, the newest one can be kept with the replaced objects. */
static bool precedes_point(const struct copy_core *c, const struct copy_view *more)
{
    return !c->piece_sequence || c->piece_sequence < pin_find_sequence(more->point_number);
}

static bool is_replaced(const struct copy_core *c, const struct tier_view *v, const struct remote_segment *s)
{
    return s->end <= c->pass_end && !is_newer(s, v->leader_epoch, c->pass_sequence - 1);
}

void copy_collect_replaced(const struct copy_core *c, const struct catalog *objects,
                           const struct tier_view *v, const struct copy_view *more, struct catalog *ret)
{
    struct catalog found = { 0 };

    for (size_t i = 0; i < objects->n; i++) {
        const struct remote_segment *s = &objects->v[i];

        if (s->writer_epoch <= v->leader_epoch &&
            (s->end <= v->restorable_start || (is_replaced(c, v, s) && precedes_point(c, more))))
            catalog_push(&found, s);
    }
    for (size_t i = 0; found.n && i < v->pins_n; i++)
        drop_pinned(objects, &v->pins[i], &found);
    for (size_t i = 0; i < found.n && i < TIER_DELETE_MAX; i++)
        catalog_push(ret, &found.v[i]);
    catalog_done(&found);
}

/* --- uploads --- */

void copy_note_stored(struct copy_core *c, const struct remote_segment *s)
{
    if (c->pass_end < c->pass_goal && s->base == c->pass_end && s->max_timestamp >= c->pass_sequence) {
        c->pass_end = s->end;
        c->piece_sequence = s->max_timestamp;
        c->settled_n++;
    }
}

/* Both limits keep the cost of rewriting proportional to what was uploaded since the last rewrite. A longer
 * history can leave objects above `uploaded`, which no rewrite would remove. Neither would it remove those
 * that only kept points need. */
static bool is_bloated(const struct copy_core *c, const struct catalog *objects, const struct tier_view *v,
                       int64_t uploaded)
{
    int64_t bytes = 0;
    size_t n = 0;

    for (size_t i = 0; i < objects->n && objects->v[i].end <= uploaded; i++) {
        if (objects->v[i].end <= v->start || is_replaced(c, v, &objects->v[i]))
            continue;
        bytes += objects->v[i].record_bytes;
        n++;
    }
    return bytes > 2 * v->local_bytes + SLACK_BYTES ||
           n > 2 * c->settled_n + (size_t)(v->local_bytes / SLACK_BYTES) + SLACK_OBJECTS;
}

/* Whether the next piece of a rewrite is to be uploaded. */
static bool advance_pass(struct copy_core *c, const struct catalog *objects, const struct tier_view *v,
                         const struct copy_view *more, int64_t uploaded)
{
    int64_t compactable = uploaded < more->active_base ? uploaded : more->active_base;

    if (c->pass_end < v->start) /* a gap would separate the next piece from the restore point's start */
        c->pass_goal = c->pass_end;
    if (compactable > more->restorable_stable)
        return false;
    if (c->pass_end >= c->pass_goal && v->restorable_start == v->start && v->start < uploaded &&
        precedes_point(c, more) && (c->needs_rewrite || is_bloated(c, objects, v, uploaded)))
        *c = (struct copy_core){ .sequence = c->sequence, .pass_sequence = c->sequence + 1,
                                 .pass_end = v->start, .pass_goal = uploaded };
    return c->pass_end < c->pass_goal;
}

static struct tier_action make_upload(struct copy_core *c, const struct tier_view *v, int64_t base,
                                      int64_t end)
{
    struct remote_segment s = { .base = base, .end = end, .max_timestamp = ++c->sequence,
                                .epoch = v->leader_epoch, .writer_epoch = v->leader_epoch };

    return (struct tier_action){ TIER_UPLOAD, 0, s };
}

static bool has_replaced(const struct copy_core *c, const struct catalog *objects, const struct tier_view *v,
                         const struct copy_view *more)
{
    struct catalog replaced = { 0 };
    bool has_any;

    copy_collect_replaced(c, objects, v, more, &replaced);
    has_any = replaced.n > 0;
    catalog_done(&replaced);
    return has_any;
}

struct tier_action copy_decide(struct copy_core *c, struct tier_core *objects, const struct tier_view *v,
                               const struct copy_view *more)
{
    const struct tier_action list = { .act = TIER_LIST, .offset = TIER_LIST_ALL }, idle = { 0 };
    int64_t uploaded;

    if (!v->leads)
        return objects->is_poll_due && v->awaited_end ? list : idle;
    if (objects->wants_all || !tier_is_current(objects, v->leader_epoch) ||
        v->now_ms - objects->listed_ms >= TIER_RELIST_MS)
        return list;
    if (v->may_delete && has_replaced(c, &objects->catalog, v, more))
        return (struct tier_action){ .act = TIER_DELETE };
    if (!v->may_upload)
        return idle;
    if (c->sequence < pin_find_sequence(more->point_number))
        c->sequence = pin_find_sequence(more->point_number);
    uploaded = copy_find_uploaded(&objects->catalog, v->lineage, v->start);
    if (v->may_delete && advance_pass(c, &objects->catalog, v, more, uploaded))
        return make_upload(c, v, c->pass_end, c->pass_goal);
    return uploaded < v->sealed_end ? make_upload(c, v, uploaded, v->sealed_end) : idle;
}
