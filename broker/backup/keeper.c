#include "broker/backup/keeper.h"

#include "common/clock.h"
#include "common/log.h"

void keeper_done(struct keeper *k)
{
    point_listing_done(&k->listing);
    point_history_done(&k->history);
}

struct point_name keeper_get_newest(const struct keeper *k)
{
    return k->listing.n ? k->listing.v[0].name : (struct point_name){ 0 };
}

void keeper_note_stored(struct keeper *k, const struct point_name *name)
{
    k->own = *name;
    k->keepable = k->may_keep ? *name : (struct point_name){ 0 };
}

static bool is_newest(const struct keeper *k, const struct point_name *name)
{
    struct point_name newest = keeper_get_newest(k);

    return point_is_same(&newest, name);
}

/* The packs of a point that has left the history can lie anywhere. */
static err_t list_history(struct keeper *k, struct why *reterr)
{
    struct point_history loaded;
    err_t e = point_check_fence(&k->place, &k->owner, &k->listing, reterr);

    if (!e)
        e = point_load_history(&k->place, &k->listing, &k->history, &loaded, reterr);
    if (e)
        return e;
    if (!loaded.n || loaded.digest != k->history.digest)
        k->cleaned_pack_number = 0;
    point_adopt_history(&k->history, &loaded);
    return ERR_OK;
}

/* `ret` is NULL if the point is damaged. A new point must be able to replace it. */
static err_t open_newest(const struct keeper *k, struct point_reader **ret, struct why *reterr)
{
    err_t e = point_open_entry(&k->place, &k->listing.v[0], ret, reterr);

    return tier_is_damage(e) ? ERR_OK : e;
}

static err_t keep_point(struct point_reader *r, const char *cause, struct why *reterr)
{
    err_t e = point_keep(r, !cause, clock_wall_ms(), reterr);

    if (!e)
        log_event(cause ? LOG_WARN : LOG_DEBUG, "restore_point_kept", "key=%s reason=\"%s\"",
                  point_print_key(&r->place.store_id, &r->name).text, cause ? cause : "scheduled");
    return e;
}

/* --- before a round --- */

/* An earlier release restores a cluster without a fence. */
static err_t check_successor(struct keeper *k, struct why *reterr)
{
    const struct point_entry *x = &k->listing.v[0];
    OWNED_BUF memory = { 0 };
    OWNED_ARENA a = { 0 };
    struct slice contents;
    struct point point;
    err_t e = point_load(&k->place, &x->name, x->bytes, &memory, &contents, reterr);

    if (e)
        return e == ERR_CORRUPT ? ERR_OK : e;
    if (point_parse(contents, &a, &point) &&
        point.metadata_offset > k->metadata_offset + POINT_OFFSET_MARGIN / 2)
        return why(reterr, ERR_CONFLICT, POINT_SUPERSEDED);
    return ERR_OK;
}

/* If another director has stored a point meanwhile, leaders may have deleted objects of this one. */
static err_t keep_scheduled(struct keeper *k, struct why *reterr)
{
    struct point_reader *r;
    err_t e = open_newest(k, &r, reterr);

    if (!r)
        return e;
    e = keep_point(r, NULL, reterr);
    point_close(r);
    if (!e)
        e = list_history(k, reterr);
    return e || is_newest(k, &k->keepable) ? e : point_delete_keep(&k->place, &k->keepable, reterr);
}

err_t keeper_inspect(struct keeper *k, struct why *reterr)
{
    err_t e = list_history(k, reterr);

    if (e || !k->listing.n)
        return e;
    if (!is_newest(k, &k->own))
        return check_successor(k, reterr);
    if (k->may_keep && is_newest(k, &k->keepable) && !k->listing.v[0].is_kept &&
        schedule_is_due(&k->schedule, &k->history, clock_wall_ms()))
        return keep_scheduled(k, reterr);
    return ERR_OK;
}

/* --- the takeover by a restored cluster --- */

static bool is_inherited(const struct keeper *k)
{
    return k->listing.n && k->listing.v[0].name.number <= k->point_base;
}

bool keeper_must_claim(const struct keeper *k)
{
    return k->point_base && (k->listing.fence_era != k->owner.era || is_inherited(k));
}

err_t keeper_claim(struct keeper *k, struct why *reterr)
{
    struct point_reader *r = NULL;
    err_t e;

    if (uuid_eq(&k->owner.id, &(struct uuid){ 0 }))
        return why(reterr, ERR_UNSUPPORTED, "the active controller must be upgraded");
    e = point_claim_folder(&k->place, &k->owner, &k->listing, reterr);
    if (!e && is_inherited(k) &&
        (k->is_restored_partly || k->listing.v[0].name.number != k->owner.source_number))
        e = open_newest(k, &r, reterr);
    if (r)
        e = keep_point(r, "it has records that this cluster has not restored", reterr);
    point_close(r);
    return e;
}

/* --- points that move backwards --- */

static bool has_records(const struct point_partition *p)
{
    return p->source && p->position.start < p->position.end;
}

/* Subtracts from `left_n` the previous point's partitions with records that the pack has too. */
static err_t compare_pack(const struct point_reader *previous, const struct pack_ref *ref, size_t *left_n,
                          struct regression *ret, struct why *reterr)
{
    OWNED_BUF memory = { 0 };
    OWNED_ARENA a = { 0 };
    struct slice contents;
    struct pack pack;
    err_t e = point_load_pack(&previous->place, ref, &memory, &contents, reterr);

    if (e || !pack_parse(contents, &a, &pack))
        return tier_is_damage(e) ? ERR_OK : e;
    for (const struct pack_position *x = pack.positions; x < pack.positions + pack.positions_n; x++) {
        const struct point_partition *p = point_find_partition(previous, &x->topic_id, x->partition);

        *left_n -= p && has_records(p);
        if (p && p->source && x->end < p->position.end && !ret->partitions_n++)
            (void)why(&ret->first, ERR_OK, "the end of partition %s-%d has moved back from %lld to %lld",
                      p->topic->name, p->index, (long long)p->position.end, (long long)x->end);
    }
    return ERR_OK;
}

err_t keeper_compare(struct keeper *k, const struct point *next, struct regression *ret, struct why *reterr)
{
    struct point_reader *previous = NULL;
    err_t e = k->listing.n && !is_inherited(k) ? open_newest(k, &previous, reterr) : ERR_OK;
    size_t deleted_n = 0;

    *ret = (struct regression){ 0 };
    for (size_t i = 0; previous && i < previous->partitions_n; i++)
        deleted_n += has_records(&previous->partitions[i]);
    for (uint32_t i = 0; previous && !e && i < next->packs_n; i++)
        e = compare_pack(previous, &next->packs[i], &deleted_n, ret, reterr);
    if (!e && ret->partitions_n && k->may_keep) {
        e = keep_point(previous, ret->first.text, reterr);
        ret->is_kept = !e;
    } else if (!e && deleted_n && k->may_keep && schedule_has_room(&k->schedule, &k->history)) {
        e = keep_point(previous, NULL, reterr);
    }
    point_close(previous);
    return e;
}

/* --- the cleanup --- */

static err_t expire_points(struct keeper *k, struct why *reterr)
{
    int64_t now_ms = clock_wall_ms();
    bool has_expired = false;
    err_t e = ERR_OK;

    for (size_t i = k->history.n; !e && i > 0; i--) {
        if (!schedule_has_expired(&k->schedule, &k->history, i - 1, k->own.number, now_ms))
            continue;
        has_expired = true;
        e = point_delete_keep(&k->place, &k->history.v[i - 1]->name, reterr);
    }
    return e || !has_expired ? e : list_history(k, reterr);
}

err_t keeper_clean(struct keeper *k, int64_t point_number, int64_t pack_number, struct why *reterr)
{
    struct point_cleanup c = { .point_number = point_number, .pack_number = pack_number,
                               .spares_point = point_history_has_point,
                               .spares_pack = point_history_needs_pack, .ctx = &k->history };
    err_t e = list_history(k, reterr);

    if (e || !is_newest(k, &k->own))
        return e;
    e = expire_points(k, reterr);
    c.first_pack_number = k->cleaned_pack_number;
    if (!e)
        e = point_delete_older(&k->place, &c, reterr);
    if (!e)
        k->cleaned_pack_number = pack_number;
    return e;
}
