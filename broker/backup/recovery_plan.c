#include "broker/backup/recovery_plan.h"

#include <stdlib.h>

#include "api/kafka/batch.h"
#include "broker/metadata/topic_name.h"

enum { EARLIER_POINTS = 12 };

/* A wrong location looks the same, so this takes the operator's consent. */
static err_t explain_empty_store(const struct recovery_plan *plan, const char *thing, struct why *reterr)
{
    return why(reterr, ERR_INVALID,
               "%s has no %s; check the store's location, or else set klamm.recovery.accept.loss=true on "
               "the topic, which can leave it empty",
               plan->location, thing);
}

/* --- the point --- */

static bool add_point(void *arg, struct str name, int64_t bytes)
{
    struct point_entry x = { .bytes = bytes };

    if (bytes >= 0 && point_parse_name(name, &x.name))
        buf_put(arg, &x, sizeof(x));
    return true;
}

static int compare_points(const void *left, const void *right)
{
    const struct point_entry *a = left, *b = right;

    return point_is_newer(&b->name, &a->name) - point_is_newer(&a->name, &b->name);
}

/* Newest first. Unlike point_list, it includes the points that wait for the cleanup. */
static err_t list_points(const struct recovery_plan *plan, struct buf *memory, const struct point_entry **ret,
                         size_t *ret_n, struct why *reterr)
{
    struct remote_key folder = point_print_folder(&plan->place.store_id);
    err_t e = object_list(plan->place.store, &(struct object_listing){ folder.text, NULL, add_point, memory },
                          reterr);

    *ret = (const void *)memory->p;
    *ret_n = e ? 0 : memory->n / sizeof(**ret);
    if (*ret_n)
        qsort(memory->p, *ret_n, sizeof(**ret), compare_points);
    return e;
}

static err_t open_source(struct recovery_plan *plan, const struct point_entry *points, size_t n,
                         struct why *reterr)
{
    struct point_name name;

    for (size_t i = 0; i < n && point_parse_name(str_of(plan->source.point), &name); i++)
        if (point_is_same(&name, &points[i].name))
            return point_open_entry(&plan->place, &points[i], &plan->reader, reterr);
    return why(reterr, ERR_INVALID, "the restore point %s does not exist; delete the topic",
               plan->source.point);
}

static bool keep_highest_pack(void *arg, struct str name, int64_t bytes)
{
    int64_t *highest = arg;
    struct pack_ref ref;

    if (bytes >= 0 && pack_parse_name(name, &ref) && ref.number > *highest)
        *highest = ref.number;
    return true;
}

/* A round stores its packs under the number after the newest point, so they show if that point is gone. */
static err_t find_newest_number(const struct recovery_plan *plan, int64_t *number, struct why *reterr)
{
    struct remote_key folder = pack_print_folder(&plan->place.store_id), after = remote_print_bound(*number);
    int64_t highest = 0;
    err_t e = object_list(plan->place.store,
                          &(struct object_listing){ folder.text, after.text, keep_highest_pack, &highest },
                          reterr);

    if (highest - 1 > *number && highest - 1 > plan->point_base)
        *number = highest - 1;
    return e;
}

/* A restored cluster that has no point of its own continues the one that it was restored from. A point
 * before the newest is used only if the loss is accepted, and while it has more than the objects alone. */
static err_t open_newest(struct recovery_plan *plan, const struct point_entry *points, size_t n,
                         struct why *reterr)
{
    bool accepts_loss = plan->metadata.n > 0;
    int64_t newest, oldest;
    size_t i = 0;
    err_t e;

    while (i < n && points[i].name.number <= plan->point_base &&
           points[i].name.number != plan->restored_number)
        i++;
    if (i == n)
        return accepts_loss ? ERR_NOT_FOUND : explain_empty_store(plan, "restore point", reterr);
    newest = points[i].name.number;
    e = find_newest_number(plan, &newest, reterr);
    if (e)
        return e;
    e = why(reterr, ERR_NOT_FOUND, "the restore point with the number %lld is missing", (long long)newest);
    oldest = newest - (accepts_loss ? EARLIER_POINTS : 0);
    for (; tier_is_damage(e) && i < n && points[i].name.number >= oldest; i++)
        e = point_open_entry(&plan->place, &points[i], &plan->reader, reterr);
    return e;
}

static err_t open_reader(struct recovery_plan *plan, struct why *reterr)
{
    const struct point_entry *points;
    OWNED_BUF memory = { 0 };
    size_t n;
    err_t e = plan->is_express ? list_points(plan, &memory, &points, &n, reterr) : ERR_NOT_FOUND;

    if (!e)
        e = plan->uses_source ? open_source(plan, points, n, reterr) : open_newest(plan, points, n, reterr);
    if (!tier_is_damage(e) || plan->uses_source || !plan->metadata.n)
        return e;
    return point_open_metadata(&plan->place, buf_slice(&plan->metadata), &plan->reader, reterr);
}

/* --- positions --- */

static err_t check_source(const struct recovery_plan *plan, const struct recovery_item *item,
                          struct why *reterr)
{
    const struct point_partition *first = point_find_partition(plan->reader, &plan->source.topic_id, 0);

    if (!first)
        return why(reterr, ERR_INVALID, "the restore point %s has no topic with the ID %s",
                   plan->source.point, uuid_print(&plan->source.topic_id).text);
    if (topic_is_internal(str_of(first->topic->name)))
        return why(reterr, ERR_INVALID, "the internal topic %s cannot be restored alone", first->topic->name);
    if (first->topic->partitions_n > plan->partitions_n)
        return why(reterr, ERR_INVALID, "the topic must be created with %d partitions, as %s had",
                   first->topic->partitions_n, first->topic->name);
    if (first->is_tiered != (item->log.config.remote_generation != 0))
        return why(reterr, ERR_INVALID, "the topic must be created %s compaction, as %s was",
                   first->is_tiered ? "without" : "with", first->topic->name);
    return ERR_OK;
}

static err_t find_position(const struct recovery_plan *plan, struct recovery_item *item)
{
    struct download_log *l = &item->log;
    struct point_partition *p =
        point_find_partition(plan->reader, plan->uses_source ? &plan->source.topic_id : &l->topic_id,
                             l->index);
    err_t e = plan->uses_source ? check_source(plan, item, &l->why) : ERR_OK;

    if (!e && p && point_is_restoring(p) && plan->uses_source)
        e = why(&l->why, ERR_INVALID, "%s was itself still being restored at that point", p->topic->name);
    if (e || !p || point_is_restoring(p))
        return e;
    if (!p->source && plan->reader->name.number && !l->accepts_loss)
        return point_explain_gap(plan->reader, p, 0, &l->why);
    e = p->source ? ERR_OK : point_guess_position(plan->reader, p, &l->why);
    if (!e && p->position.leader_epoch >= l->epoch + !p->source)
        e = why(&l->why, ERR_CONFLICT, "the store has its leader epoch %d, which is not below %d",
                p->position.leader_epoch, l->epoch);
    l->stored = p;
    l->position = p->position;
    return e;
}

/* --- the comparison --- */

static err_t extend_reach(void *ctx, struct point_partition *p, const struct pack_extent *x, uint8_t *batches,
                          struct why *reterr)
{
    uintptr_t key = (uintptr_t)p;
    struct recovery_item *item = map_get(ctx, &key, sizeof(key));
    int64_t end = x->end < p->position.end ? x->end : p->position.end;
    struct slice rest = slice_make(batches, x->bytes);
    struct kf_batch b;

    (void)reterr;
    if (!item || x->base > item->stored.end || end <= item->stored.end)
        return ERR_OK;
    item->stored.end = end;
    while (!kf_batch_parse(rest, &b) && b.base_offset < end) {
        item->stored.epoch = b.leader_epoch;
        rest = slice_make(rest.p + b.bytes.n, rest.n - b.bytes.n);
    }
    return ERR_OK;
}

/* A log with records is cut before the download, so its replacement is read first. That also finds the epoch
 * of the last stored record. */
static bool must_read_packs(const struct recovery_item *item)
{
    const struct pack_position *x = &item->log.position;
    struct recovery_reach local = item->replica.reach;

    return !item->log.result && local.end > 0 && x->floor < x->end &&
           (local.end < x->end || local.epoch < x->leader_epoch);
}

static err_t measure_stored(struct recovery_plan *plan, struct why *reterr)
{
    struct map wanted = { 0 }; /* items by their partition's address, and the addresses of their sources */
    err_t e = ERR_OK;

    for (struct recovery_item *item = plan->items; item < plan->items + plan->items_n; item++) {
        const struct pack_position *x = &item->log.position;
        uintptr_t keys[] = { (uintptr_t)item->log.stored, 0 };

        item->stored = (struct recovery_reach){ x->end, x->end ? x->floor_epoch : -1 };
        if (!must_read_packs(item))
            continue;
        item->stored.end = x->floor;
        keys[1] = (uintptr_t)item->log.stored->source;
        for (size_t i = 0; i < ARRAY_LEN(keys); i++)
            (void)map_set(&wanted, &keys[i], sizeof(keys[i]), item);
    }
    for (uint32_t i = 0; !e && i < plan->reader->point.packs_n; i++) {
        uintptr_t key = (uintptr_t)&plan->reader->sources[i];

        if (map_get(&wanted, &key, sizeof(key)))
            e = point_visit_extents(plan->reader, &plan->reader->sources[i], extend_reach, &wanted, reterr);
    }
    map_done(&wanted);
    return e;
}

static err_t ask_consent(const struct recovery_plan *plan, struct download_log *l)
{
    if (!l->position.end)
        return explain_empty_store(plan, "object of this partition, and no replica has its records", &l->why);
    return why(&l->why, ERR_INVALID,
               "no replica has its records, and the object store has only those below offset %lld; to give "
               "up the rest, set klamm.recovery.accept.loss=true on the topic",
               (long long)l->position.end);
}

static enum recovery_verdict judge_item(const struct recovery_plan *plan, struct recovery_item *item)
{
    struct download_log *l = &item->log;
    const struct pack_position *x = &l->position;
    int64_t end = item->replica.reach.end > x->end ? item->replica.reach.end : x->end;

    if (l->result)
        return RECOVERY_FAILED;
    if (!plan->uses_source && item->has_source && !l->stored)
        return RECOVERY_USE_SOURCE;
    if (item->stored.end < x->end && item->replica.reach.end < x->end && !l->accepts_loss) {
        l->result = point_explain_gap(plan->reader, l->stored, item->stored.end, &l->why);
        return RECOVERY_FAILED;
    }
    if (l->stored && !l->stored->is_tiered && !l->stored->source) /* a copy's names have no record's epoch */
        item->stored.epoch = -1;
    if (!plan->is_express && item->replica.reach.epoch > item->stored.epoch) /* after an unclean election */
        item->stored.end = 0;
    if (!recovery_needs_download(&item->replica, item->stored))
        return RECOVERY_KEEP;
    /* A replica that has records would have led without consent too, and with fewer. */
    if (!plan->is_express && !l->accepts_loss && !item->allows_unclean &&
        (item->replica.was_emptied || !item->replica.reach.end)) {
        l->result = ask_consent(plan, l);
        return RECOVERY_FAILED;
    }
    if (!item->is_restoring && !topic_is_internal(str_of(l->topic)))
        l->resume_offset = recovery_choose_resume_offset(
            end, plan->uses_source ? plan->source.epoch : x->leader_epoch, l->epoch);
    return RECOVERY_DOWNLOAD;
}

void recovery_make_plan(struct recovery_plan *plan)
{
    struct recovery_item *end = plan->items + plan->items_n;
    struct why reason;
    err_t e;

    for (struct recovery_item *item = plan->items; item < end; item++)
        item->replica.unfinished_epoch = download_find_unfinished(item->path);
    e = open_reader(plan, &reason);
    for (struct recovery_item *item = plan->items; !e && item < end; item++) {
        item->log.result = find_position(plan, item);
        if (item->log.result == ERR_UNREACHABLE || item->log.result == ERR_TIMEOUT)
            e = why(&reason, item->log.result, "%s", item->log.why.text);
    }
    if (!e)
        e = measure_stored(plan, &reason);
    for (struct recovery_item *item = plan->items; item < end; item++) {
        if (e)
            item->log.result = why(&item->log.why, e, "%s", reason.text);
        item->verdict = judge_item(plan, item);
    }
}
