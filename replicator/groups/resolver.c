#include "replicator/groups/resolver.h"

#include "common/clock.h"
#include "common/mem.h"
#include "replicator/groups/digests.h"

enum {
    FETCHES_PER_ROUND = 64,
    SCAN_ROUNDS_MAX = 256,
    STALLED_MS = 1500,           /* a running opposite replicator moves sooner, and saves us the scan */
    DELETED_MS = 60 * 60 * 1000, /* a position that is behind for so long belongs to a deleted replicator */
};

enum scan_kind { SCAN_BEFORE_START, SCAN_AFTER_OPPOSITE, SCAN_EPOCH_END };

/* From where the scan started up to `at`, the log has no record that was written on this side. */
struct scan {
    int64_t at;
    bool is_finished;          /* such a record is at `at` */
    int64_t position, seen_ms; /* the opposite position, and since when it has had this value */
    int64_t first_copy_ms;     /* the timestamp of the first record that the scan has passed; 0: none */
    uint64_t round;
};

static void drop_scans(struct resolver *r, uint64_t before_round)
{
    struct map kept = { 0 };
    struct slice key;
    void *value;

    for (size_t at = 0; map_next(&r->scans, &at, &key, &value);)
        if (((struct scan *)value)->round >= before_round)
            map_set(&kept, key.p, key.n, value);
        else
            mem_free(value);
    map_done(&r->scans);
    r->scans = kept;
}

void resolver_done(struct resolver *r)
{
    drop_scans(r, UINT64_MAX);
    opposites_done(&r->opposites);
    r->own = ledger_free(r->own);
}

void resolver_begin_round(struct resolver *r)
{
    r->fetches_left = FETCHES_PER_ROUND;
    if (++r->round % SCAN_ROUNDS_MAX == 0)
        drop_scans(r, r->round - SCAN_ROUNDS_MAX / 2);
}

/* `id` distinguishes the scans of a partition that are in use at the same time. */
static struct scan *get_scan(struct resolver *r, enum scan_kind kind, const struct mapping *m, int64_t id)
{
    OWNED_BUF key = { 0 };
    struct scan *scan;

    buf_put_u8(&key, (uint8_t)kind);
    state_key_encode(&(struct state_key){ STATE_CHUNK, m->topic, m->partition, m->position->lineage, id },
                     &key);
    scan = map_get(&r->scans, key.p, key.n);
    if (!scan) {
        scan = mem_new(struct scan);
        scan->at = -1;
        map_set(&r->scans, key.p, key.n, scan);
    }
    scan->round = r->round;
    return scan;
}

static bool describes_topics(const struct position *p, const struct uuid *source, const struct uuid *target)
{
    return topic_ids_match(&p->source_topic_id, source) && topic_ids_match(&p->target_topic_id, target);
}

err_t resolver_get_runs(const struct resolver *r, const struct replicated_partition *p,
                        struct partition_runs *ret, struct why *reterr)
{
    const struct uuid *source_id = &p->topic->ids[REPLICATOR_SOURCE];
    const struct uuid *target_id = &p->topic->ids[REPLICATOR_TARGET];
    struct str topic = p->topic->names[REPLICATOR_SOURCE];
    struct directions *d = &ret->directions;

    *d = (struct directions){ .reverse = ret->reverse,
                              .translates_back = r->translates_back,
                              .source_start = p->sides[REPLICATOR_SOURCE].offsets[OFFSET_START],
                              .target_start = p->sides[REPLICATOR_TARGET].offsets[OFFSET_START] };
    if (!ledger_get_mapping(r->own, topic, p->index, &d->forward))
        return why(reterr, ERR_AGAIN, "copying of %.*s-%d has not started", PARTITION_ARG(p));
    if (!describes_topics(d->forward.position, source_id, target_id))
        return why(reterr, ERR_AGAIN, "the topic of %.*s-%d was recreated", PARTITION_ARG(p));
    if (d->source_start < 0 || d->target_start < 0)
        return why(reterr, ERR_AGAIN, "%.*s-%d is unavailable at the %s", PARTITION_ARG(p),
                   d->source_start < 0 ? "source" : "target");
    for (size_t i = 0; i < r->opposites.n; i++) {
        struct mapping *m = &ret->reverse[d->reverse_n];

        if (ledger_get_mapping(r->opposites.items[i], topic, p->index, m) &&
            describes_topics(m->position, target_id, source_id))
            d->reverse_n++;
    }
    return ERR_OK;
}

/* Advances the scan towards `until`. It ends at any record unless it `passes_copies`. */
static err_t advance_scan(struct resolver *r, const struct replicated_partition *p, enum replicator_side side,
                          int64_t until, bool passes_copies, struct scan *scan, struct why *reterr)
{
    OWNED_READER reader = { .address = topology_get_address(r->topology, p, side),
                            .peer_cluster_id = r->cluster_ids[REPLICATOR_SIDES - 1 - side],
                            .fetches_left = &r->fetches_left };
    int64_t now_ms = clock_wall_ms();

    for (; !scan->is_finished; scan->at += !scan->is_finished) {
        struct digest found;
        err_t e = digest_reader_find_record(&reader, &scan->at, until, &found, reterr);

        if (e)
            return e == ERR_NOT_FOUND ? ERR_OK : e;
        scan->is_finished = !found.is_from_peer || !passes_copies;
        if (!scan->first_copy_ms)
            scan->first_copy_ms = found.timestamp > 0 && found.timestamp < now_ms ? found.timestamp : now_ms;
    }
    return ERR_OK;
}

/* A group before the start of the copy misses nothing if only markers, aborted records and records that the
 * target already has lie in between. */
static err_t check_before_start(struct resolver *r, const struct replicated_partition *p,
                                const struct directions *d, struct resolution *ret, struct why *reterr)
{
    int64_t first_offset = d->forward.position->first_offset;
    struct scan *scan = get_scan(r, SCAN_BEFORE_START, &d->forward, ret->source);
    struct translation at_start;
    err_t e;

    if (scan->at < 0)
        scan->at = ret->source;
    e = advance_scan(r, p, REPLICATOR_SOURCE, first_offset, d->reverse_n > 0, scan, reterr);
    if (e || scan->is_finished)
        return e;
    e = translate_offset(d, first_offset, &at_start);
    if (!e)
        ret->translation.accuracy = translation_is_usable(at_start) ? at_start.accuracy : TRANSLATION_EXACT;
    return e;
}

static const struct mapping *find_furthest_opposite(const struct directions *d)
{
    const struct mapping *m = d->reverse;

    while (m->position->open.source_to != directions_get_opposite_position(d))
        m++;
    return m;
}

static bool is_opposite_deleted(const struct mapping *opposite, const struct scan *scan)
{
    int64_t limit_ms = clock_wall_ms() - DELETED_MS;

    return !scan->is_finished && scan->first_copy_ms && scan->first_copy_ms < limit_ms &&
           ledger_get_position_ms(opposite) < limit_ms;
}

/* An opposite replicator that has stopped does not move over our copies, so we do. Returns its state topic
 * if a record at the target is waiting for it. */
static const char *pass_own_copies(struct resolver *r, const struct replicated_partition *p,
                                   struct directions *d)
{
    const struct mapping *opposite = find_furthest_opposite(d);
    struct scan *scan = get_scan(r, SCAN_AFTER_OPPOSITE, &d->forward, 0);
    int64_t position = opposite->position->open.source_to, now_ms = clock_mono_ms();

    if (scan->at < 0 || scan->position != position)
        *scan = (struct scan){ .at = position, .position = position, .seen_ms = now_ms, .round = r->round };
    if (scan->at < d->target_start) {
        scan->at = d->target_start;
        scan->is_finished = false;
    }
    /* After an error, the offset stays where it is safe. */
    if (now_ms - scan->seen_ms >= STALLED_MS && !is_opposite_deleted(opposite, scan))
        (void)advance_scan(r, p, REPLICATOR_TARGET, d->forward.position->open.target_end, true, scan, NULL);
    d->uncopied_from = is_opposite_deleted(opposite, scan) ? OPPOSITE_DELETED : scan->at;
    return scan->is_finished ? ((const struct ledger *)opposite->ctx)->topic : NULL;
}

/* After a truncation, a consumer continues where the epoch of its offset now ends. */
static err_t undo_truncation(struct resolver *r, const struct replicated_partition *p,
                             const struct mapping *m, int32_t leader_epoch, int64_t *offset,
                             struct why *reterr)
{
    struct partition_address address = topology_get_address(r->topology, p, REPLICATOR_SOURCE);
    struct scan *scan = get_scan(r, SCAN_EPOCH_END, m, leader_epoch);
    err_t e =
        scan->is_finished ? ERR_OK : partition_find_epoch_end(&address, leader_epoch, &scan->at, reterr);

    scan->is_finished = !e;
    if (!e && scan->at >= 0 && scan->at < *offset)
        *offset = scan->at;
    return e;
}

static err_t translate_source(const struct replicated_partition *p, const struct directions *d,
                              struct resolution *ret, struct why *reterr)
{
    err_t e = translate_offset(d, ret->source, &ret->translation);

    if (e)
        return why(reterr, e, "the runs of %.*s-%d at offset %lld are not available", PARTITION_ARG(p),
                   (long long)ret->source);
    return ERR_OK;
}

err_t resolver_translate(struct resolver *r, const struct replicated_partition *p, int64_t offset,
                         int32_t leader_epoch, struct resolution *ret, struct why *reterr)
{
    struct partition_runs runs;
    struct directions *d = &runs.directions;
    err_t e = resolver_get_runs(r, p, &runs, reterr);

    if (e)
        return e;
    if (d->forward.position->lineage && leader_epoch >= 0 && leader_epoch < d->forward.position->leader_epoch)
        e = undo_truncation(r, p, &d->forward, leader_epoch, &offset, reterr);
    *ret = (struct resolution){ .source = offset > d->source_start ? offset : d->source_start,
                                .is_two_way = d->reverse_n > 0 };
    if (!e)
        e = translate_source(p, d, ret, reterr);
    if (!e && d->reverse_n &&
        (ret->translation.accuracy == TRANSLATION_HELD ||
         ret->translation.accuracy == TRANSLATION_UNCOPIED)) {
        ret->stalled_topic = pass_own_copies(r, p, d);
        e = translate_source(p, d, ret, reterr);
    }
    if (!e && ret->translation.accuracy == TRANSLATION_UNCOPIED)
        e = check_before_start(r, p, d, ret, reterr);
    if (ret->translation.accuracy != TRANSLATION_HELD)
        ret->stalled_topic = NULL;
    return e;
}
