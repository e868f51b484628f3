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

void copy_collect_replaced(const struct copy_core *c, const struct catalog *objects,
                           const struct tier_view *v, const struct copy_view *more, struct catalog *ret)
{
    for (size_t i = 0; i < objects->n && ret->n < TIER_DELETE_MAX; i++) {
        const struct remote_segment *s = &objects->v[i];
        bool is_replaced = s->end <= c->pass_end && !is_newer(s, v->leader_epoch, c->pass_sequence - 1);

        if (s->writer_epoch <= v->leader_epoch && (s->end <= more->restorable_start || is_replaced))
            catalog_push(ret, s);
    }
}

void copy_note_stored(struct copy_core *c, const struct remote_segment *s)
{
    if (c->pass_end < c->pass_goal && s->base == c->pass_end && s->max_timestamp >= c->pass_sequence) {
        c->pass_end = s->end;
        c->settled_n++;
    }
}

/* Both limits keep the cost of rewriting proportional to what was uploaded since the last rewrite. A longer
 * history can leave objects above `uploaded`, which no rewrite would remove. */
static bool is_bloated(const struct copy_core *c, const struct catalog *objects, const struct tier_view *v,
                       int64_t uploaded)
{
    int64_t bytes = 0;
    size_t n = 0;

    while (n < objects->n && objects->v[n].end <= uploaded)
        bytes += objects->v[n++].record_bytes;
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
    if (c->pass_end >= c->pass_goal && more->restorable_start == v->start && v->start < uploaded &&
        is_bloated(c, objects, v, uploaded))
        *c = (struct copy_core){ c->sequence, c->sequence + 1, v->start, uploaded, 0 };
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
    if (!tier_is_current(objects, v->leader_epoch) || v->now_ms - objects->listed_ms >= TIER_RELIST_MS)
        return list;
    if (v->may_delete && has_replaced(c, &objects->catalog, v, more))
        return (struct tier_action){ .act = TIER_DELETE };
    if (!v->may_upload)
        return idle;
    uploaded = copy_find_uploaded(&objects->catalog, v->lineage, v->start);
    if (v->may_delete && advance_pass(c, &objects->catalog, v, more, uploaded))
        return make_upload(c, v, c->pass_end, c->pass_goal);
    return uploaded < v->sealed_end ? make_upload(c, v, uploaded, v->sealed_end) : idle;
}
