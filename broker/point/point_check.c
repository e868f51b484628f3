#include "broker/point/point_check.h"

#include <pthread.h>

#include "api/config/config_keys.h"
#include "broker/metadata/topic_name.h"
#include "broker/point/point_workers.h"

struct checked_partition {
    bool is_selected;
    int64_t next;       /* packs hold all records from the floor up to this offset */
    int64_t reach;      /* the same for a partial restore, which skips the ranges in `skipped` */
    struct buf skipped; /* pairs of offsets */
    struct buf gaps;    /* struct point_gap */
    int64_t bytes, oldest_ms;
};

struct check {
    struct point_reader *reader;
    struct checked_partition *partitions; /* parallel to the reader's */
    bool *needs_source;
    struct map *verified;
    pthread_mutex_t lock; /* for `verified` */
};

bool point_scope_has(const struct point_scope *scope, const char *topic)
{
    return topic_is_internal(str_of(topic)) ? !scope->omits_internal
                                            : !scope->topics || config_list_has(scope->topics, topic);
}

static struct checked_partition *find_checked(const struct check *c, const struct point_partition *p)
{
    return &c->partitions[p - c->reader->partitions];
}

static void add_gap(const struct check *c, const struct point_partition *p, int64_t from, int64_t to,
                    const struct why *cause)
{
    struct point_gap gap = { p, from, to, *cause };

    buf_put(&find_checked(c, p)->gaps, &gap, sizeof(gap));
}

/* --- packs --- */

/* NOLINTNEXTLINE(readability-non-const-parameter): the signature is that of point_extent_fn */
static err_t follow_extent(void *ctx, struct point_partition *p, const struct pack_extent *x,
                           uint8_t *batches, struct why *reterr)
{
    struct checked_partition *checked = find_checked(ctx, p);

    (void)batches;
    (void)reterr;
    if (x->base <= checked->next && x->end > checked->next)
        checked->next = x->end;
    if (x->base >= p->position.end || x->end <= checked->reach)
        return ERR_OK;
    if (x->base > checked->reach)
        buf_put(&checked->skipped, (int64_t[]){ checked->reach, x->base }, 2 * sizeof(int64_t));
    checked->reach = x->end;
    return ERR_OK;
}

static err_t check_source(void *ctx, size_t index, struct why *reterr)
{
    struct check *c = ctx;

    return c->needs_source[index]
               ? point_visit_extents(c->reader, &c->reader->sources[index], follow_extent, c, reterr)
               : ERR_OK;
}

static void add_pack_gap(const struct check *c, const struct point_partition *p, int64_t from, int64_t to)
{
    struct why cause;

    (void)point_explain_gap(c->reader, p, from, &cause);
    add_gap(c, p, from, to, &cause);
}

static void add_pack_gaps(const struct check *c, const struct point_partition *p)
{
    const struct checked_partition *checked = find_checked(c, p);
    int64_t range[2];

    for (size_t at = 0; at < checked->skipped.n; at += sizeof(range)) {
        memcpy(range, checked->skipped.p + at, sizeof(range));
        add_pack_gap(c, p, range[0], range[1]);
    }
    if (checked->reach < p->position.end)
        add_pack_gap(c, p, checked->reach, p->position.end);
}

/* --- segment objects --- */

static err_t verify_copy(struct check *c, const struct remote_place *at, const struct remote_segment *s,
                         struct why *reterr)
{
    struct remote_key key = remote_print_key(&at->folder, s);
    bool is_verified;
    err_t e;

    pthread_mutex_lock(&c->lock);
    is_verified = map_get_str(c->verified, str_of(key.text)) != NULL;
    pthread_mutex_unlock(&c->lock);
    e = is_verified ? ERR_OK : remote_verify(at, s, true, reterr);
    if (e || is_verified)
        return e;
    pthread_mutex_lock(&c->lock);
    (void)map_set(c->verified, key.text, strlen(key.text), c->verified);
    pthread_mutex_unlock(&c->lock);
    return ERR_OK;
}

static err_t check_piece(struct check *c, const struct point_partition *p, const struct point_objects *o,
                         const struct point_piece *piece, struct why *reterr)
{
    const struct remote_segment *s = &piece->object;

    if (piece->is_missing)
        return why(reterr, ERR_NOT_FOUND, "%s", o->damage.text);
    if (s->object_bytes < remote_head_bytes(0) + s->record_bytes)
        return why(reterr, ERR_CORRUPT, "the object %s is corrupt: it is truncated",
                   remote_print_key(&o->place.folder, s).text);
    return p->is_tiered ? ERR_OK : verify_copy(c, &o->place, s, reterr);
}

static err_t check_objects(struct check *c, const struct point_partition *p, struct why *reterr)
{
    struct checked_partition *checked = find_checked(c, p);
    struct point_objects o;
    err_t e = point_select_objects(c->reader, p, &o, reterr);

    for (size_t i = 0; !e && i < o.pieces_n; i++) {
        const struct point_piece *piece = &o.pieces[i];

        e = check_piece(c, p, &o, piece, reterr);
        if (tier_is_damage(e)) {
            add_gap(c, p, piece->from, piece->to, reterr);
            e = ERR_OK;
            continue;
        }
        checked->bytes += piece->object.object_bytes;
        /* A copy's name has a sequence number in place of the timestamp. */
        if (p->is_tiered && piece->object.max_timestamp < checked->oldest_ms)
            checked->oldest_ms = piece->object.max_timestamp;
    }
    if (!e && o.damage.text[0] && !checked->gaps.n)
        add_gap(c, p, o.start, p->position.floor, &o.damage);
    point_objects_done(&o);
    return e;
}

static err_t check_partition(void *ctx, size_t index, struct why *reterr)
{
    struct check *c = ctx;
    struct point_partition *p = &c->reader->partitions[index];
    const struct checked_partition *checked = &c->partitions[index];
    err_t e;

    if (!checked->is_selected)
        return ERR_OK;
    e = p->source ? ERR_OK : point_guess_position(c->reader, p, reterr);
    if (!e)
        e = check_objects(c, p, reterr);
    if (!p->source)
        add_pack_gap(c, p, p->position.end, -1);
    else if (checked->next < p->position.end)
        add_pack_gaps(c, p);
    return e;
}

/* --- the whole point --- */

static void select_partitions(struct check *c, const struct point_scope *scope)
{
    const struct point_reader *r = c->reader;

    for (size_t i = 0; i < r->partitions_n; i++) {
        const struct point_partition *p = &r->partitions[i];
        bool is_selected =
            p->index ? c->partitions[i - 1].is_selected : point_scope_has(scope, p->topic->name);

        c->partitions[i] = (struct checked_partition){ .is_selected = is_selected, .next = p->position.floor,
                                                       .reach = p->position.floor,
                                                       .oldest_ms = r->name.time_ms };
        if (is_selected && p->source && p->position.floor < p->position.end)
            c->needs_source[p->source - r->sources] = true;
    }
}

static void collect_verdict(const struct check *c, struct point_verdict *ret)
{
    const struct point_reader *r = c->reader;
    struct buf gaps = { 0 };

    ret->bytes = r->point.metadata.bytes;
    ret->oldest_ms = r->name.time_ms;
    for (uint32_t i = 0; i < r->point.packs_n; i++)
        for (uint32_t k = 0; k < r->sources[i].packs_n; k++)
            ret->bytes += r->sources[i].packs[k].bytes;
    for (struct checked_partition *p = c->partitions; p < c->partitions + r->partitions_n; p++) {
        if (p->gaps.n)
            buf_put(&gaps, p->gaps.p, p->gaps.n);
        buf_done(&p->gaps);
        buf_done(&p->skipped);
        ret->bytes += p->bytes;
        ret->oldest_ms = p->oldest_ms < ret->oldest_ms ? p->oldest_ms : ret->oldest_ms;
    }
    ret->gaps_n = gaps.n / sizeof(*ret->gaps);
    ret->gaps = mem_resize_array(NULL, ret->gaps_n + 1, sizeof(*ret->gaps));
    if (gaps.n)
        memcpy(ret->gaps, gaps.p, gaps.n);
    buf_done(&gaps);
}

err_t point_check(struct point_reader *r, const struct point_scope *scope, struct map *verified,
                  struct point_verdict *ret, struct why *reterr)
{
    struct check c = { .reader = r, .verified = verified, .lock = PTHREAD_MUTEX_INITIALIZER };
    err_t e = point_load_positions(r, reterr);

    *ret = (struct point_verdict){ 0 };
    if (e)
        return e;
    c.partitions = arena_array(&r->arena, r->partitions_n + 1, sizeof(*c.partitions));
    c.needs_source = arena_array(&r->arena, (size_t)r->point.packs_n + 1, sizeof(*c.needs_source));
    select_partitions(&c, scope);
    e = point_run_workers(POINT_THREADS, r->point.packs_n, check_source, &c, reterr);
    if (!e)
        e = point_run_workers(POINT_THREADS, r->partitions_n, check_partition, &c, reterr);
    collect_verdict(&c, ret);
    return e;
}

void point_verdict_done(struct point_verdict *v)
{
    mem_free(v->gaps);
    *v = (struct point_verdict){ 0 };
}
