#include "replicator/groups/audit.h"

#include "common/clock.h"
#include "replicator/groups/digests.h"
#include "replicator/groups/spans.h"

#define SOURCE REPLICATOR_SOURCE
#define TARGET REPLICATOR_TARGET

enum { SAMPLE_RECORDS = 100, LONE_KEYS_MAX = 250000, OPPOSITE_PATIENCE_MS = 15000 };

/* A long log has millions of runs, so each mapping remembers its last chunks and spans. */
struct mapping_cache {
    struct mapping stored;
    pthread_mutex_t *lock;
    struct chunk chunks[CHUNK_BY_TARGET + 1];
    struct span spans[REPLICATOR_SIDES];
    struct offset_range valid[REPLICATOR_SIDES]; /* the offsets for which each span is the next */
};

struct walk {
    struct audit *audit;
    const struct audit_step *step;
    struct partition_runs runs;
    struct mapping_cache caches[OPPOSITES_MAX + 1];
    struct digest_reader readers[REPLICATOR_SIDES];
    struct offset_range forgotten[REPLICATOR_SIDES];
    bool is_sample, reads_all;
    int64_t records_left; /* of a sample */
    struct why *reterr;
};

struct audit audit_begin(void)
{
    struct audit a = { .cursors = { { 0, MAPPING_NONE }, { 0, MAPPING_NONE } }, .last_skipped = -1 };

    for (int i = 0; i < AUDIT_FAULTS; i++)
        a.faults[i] = -1;
    return a;
}

void audit_done(struct audit *a)
{
    map_done(&a->lone_keys);
}

int64_t audit_count_remaining(const struct audit *a, const struct replicated_partition *p)
{
    int64_t n = 0;

    for (int side = 0; side < REPLICATOR_SIDES; side++)
        n += max_i64(a->goals[side] - max_i64(a->cursors[side].offset, p->sides[side].offsets[OFFSET_START]),
                     0);
    return n;
}

int64_t audit_find_foreign(const struct audit *a)
{
    return max_i64(a->faults[FAULT_FOREIGN], max_i64(a->faults[FAULT_DUPLICATE], a->faults[FAULT_ORPHAN]));
}

static void note_fault(struct audit *a, enum audit_fault fault, int64_t offset)
{
    if (a->faults[fault] < 0)
        a->faults[fault] = offset;
}

static err_t find_cached_chunk(const struct mapping *m, enum chunk_search search, int64_t offset,
                               struct chunk *ret)
{
    struct mapping_cache *cache = m->ctx;
    struct chunk *c = &cache->chunks[search];
    err_t e;

    if (search == CHUNK_BY_SOURCE ? c->source_from <= offset && offset < c->source_to
                                  : c->target_from <= offset && offset < c->target_end) {
        *ret = *c;
        return ERR_OK;
    }
    pthread_mutex_lock(cache->lock);
    e = cache->stored.find_chunk(&cache->stored, search, offset, ret);
    pthread_mutex_unlock(cache->lock);
    if (!e)
        *c = *ret;
    return e;
}

static err_t explain_runs(const struct walk *w, err_t e)
{
    if (!e)
        return ERR_OK;
    return why(w->reterr, ERR_AGAIN, "the runs of %.*s-%d are not available",
               PARTITION_ARG(w->step->partition));
}

static err_t begin_walk(struct walk *w)
{
    const struct audit_step *s = w->step;
    struct directions *d = &w->runs.directions;
    err_t e = resolver_get_runs(s->resolver, s->partition, &w->runs, w->reterr);

    if (e)
        return e;
    if (s->mode == AUDIT_OWN_RECORDS)
        d->reverse_n = 0;
    else if (d->forward.position->history.compacted_end > d->target_start)
        w->reads_all = true;
    for (size_t i = 0; i <= d->reverse_n; i++) {
        struct mapping *m = i ? &w->runs.reverse[i - 1] : &d->forward;

        w->caches[i] = (struct mapping_cache){ .stored = *m, .lock = s->ledger_lock };
        m->find_chunk = find_cached_chunk;
        m->ctx = &w->caches[i];
    }
    for (enum replicator_side side = 0; !e && side < REPLICATOR_SIDES; side++) {
        w->readers[side].address = topology_get_address(s->resolver->topology, s->partition, side);
        w->readers[side].address.session = s->sessions[side];
        w->readers[side].peer_cluster_id = s->resolver->cluster_ids[REPLICATOR_SIDES - 1 - side];
        e = explain_runs(w, span_find_forgotten(d, side, &w->forgotten[side]));
    }
    return e;
}

static void end_walk(struct walk *w)
{
    digest_reader_done(&w->readers[SOURCE]);
    digest_reader_done(&w->readers[TARGET]);
}

#define OWNED_WALK __attribute__((cleanup(end_walk))) struct walk

static err_t find_next_span(struct walk *w, enum replicator_side side, int64_t offset, struct span *ret)
{
    *ret = (struct span){ { INT64_MAX, INT64_MAX }, 0, MAPPING_NONE };
    for (int i = 0; i <= (int)w->runs.directions.reverse_n; i++) {
        struct mapping_cache *cache = &w->caches[i];
        struct span *s = &cache->spans[side];

        if (!range_overlaps(cache->valid[side], offset, offset + 1)) {
            err_t e = span_find(&w->runs.directions, i, side, offset, s);

            if (e)
                return explain_runs(w, e);
            cache->valid[side] = (struct offset_range){ offset, s->at[side] + s->length };
        }
        if (s->at[side] < ret->at[side])
            *ret = *s;
    }
    span_trim(ret, side, offset);
    return ERR_OK;
}

static err_t check_budget(const struct walk *w)
{
    bool is_spent = w->is_sample ? w->records_left <= 0 : clock_mono_ms() >= w->step->deadline_ms;

    return is_spent ? ERR_BUSY : ERR_OK;
}

/* Returns false if the rest of the gap would show nothing new. */
static bool judge_source_record(struct walk *w, const struct digest *d)
{
    const struct position *p = w->runs.directions.forward.position;
    struct audit *a = w->audit;

    if (d->offset < p->first_offset) {
        note_fault(a, FAULT_UNSTARTED, d->offset);
        return false;
    }
    if (!d->is_from_peer && d->offset > a->last_skipped) {
        a->last_skipped = d->offset;
        a->skipped++;
    }
    if (!d->is_from_peer && a->skipped <= p->history.skipped_offsets)
        return true;
    note_fault(a, d->is_from_peer ? FAULT_LEFT_OUT : FAULT_UNCOPIED, d->offset);
    return false;
}

static err_t judge_target_record(struct walk *w, const struct digest *d)
{
    const struct directions *runs = &w->runs.directions;
    struct audit *a = w->audit;

    if (d->is_from_peer && range_overlaps(w->forgotten[TARGET], d->offset, d->end))
        return ERR_OK;
    if (runs->reverse_n && d->offset >= directions_get_opposite_position(runs)) {
        a->waiting_since_ms = a->waiting_since_ms ? a->waiting_since_ms : clock_mono_ms();
        if (clock_mono_ms() - a->waiting_since_ms < OPPOSITE_PATIENCE_MS)
            return why(w->reterr, ERR_AGAIN, "the opposite replicator has not copied offset %lld of %.*s-%d",
                       (long long)d->offset, PARTITION_ARG(w->step->partition));
    }
    if (d->offset < runs->forward.position->history.earlier_end)
        note_fault(a, FAULT_ORPHAN, d->offset);
    else
        note_fault(a, d->is_from_peer ? FAULT_DUPLICATE : FAULT_FOREIGN, d->offset);
    return ERR_OK;
}

/* Whether the offsets between the run before the cursor and `next` can hold no record. */
static bool is_gap_empty(const struct walk *w, enum replicator_side side, const struct audit_cursor *c,
                         const struct span *next)
{
    const struct position_history *h;
    int64_t to = next->at[side];

    if (w->reads_all || c->last_mapping == MAPPING_NONE || !next->length)
        return false;
    h = &directions_get_mapping(&w->runs.directions, c->last_mapping)->position->history;
    if (side == mapping_get_written_side(c->last_mapping))
        return to == c->offset + 1 && !range_overlaps(h->intruded, c->offset, to);
    return next->mapping == c->last_mapping && !range_overlaps(h->left_out, c->offset, to);
}

/* Lowers `*to` to where the rules for a gap change. Returns false if the offsets up to there need no run. */
static bool limit_gap(const struct walk *w, enum replicator_side side, int64_t from, int64_t *to)
{
    const struct directions *d = &w->runs.directions;
    const struct replicator_spec *spec = w->step->spec;
    struct offset_range forgotten = w->forgotten[side];

    if (side == SOURCE && from < d->forward.position->first_offset)
        *to = min_i64(*to, d->forward.position->first_offset);
    /* The old cluster has its own history from before the move. */
    for (size_t i = 0; side == TARGET && spec->is_way_back && i < d->reverse_n; i++)
        if (from < d->reverse[i].position->first_offset) {
            *to = min_i64(*to, d->reverse[i].position->first_offset);
            return false;
        }
    if (from >= forgotten.to || (w->step->mode == AUDIT_OWN_RECORDS && spec->has_identical_names))
        return true;
    *to = min_i64(*to, from < forgotten.from ? forgotten.from : forgotten.to);
    return from < forgotten.from;
}

static err_t read_gap(struct walk *w, enum replicator_side side, int64_t *offset, int64_t to)
{
    bool continues = limit_gap(w, side, *offset, &to);

    while (continues) {
        struct digest d;
        err_t e = digest_reader_find_record(&w->readers[side], offset, to, &d, w->reterr);

        if (e == ERR_NOT_FOUND)
            break;
        if (!e && side == TARGET)
            e = judge_target_record(w, &d);
        if (e)
            return e;
        continues = side == TARGET ? audit_find_foreign(w->audit) < 0 : judge_source_record(w, &d);
        *offset = d.end;
        w->records_left--;
        if (continues && check_budget(w))
            return ERR_BUSY;
    }
    *offset = to;
    return ERR_OK;
}

/* Moves the cursor to the next shared records before `until`, and returns them; a length of 0 at `until`. */
static err_t reach_span(struct walk *w, enum replicator_side side, struct audit_cursor *c, int64_t until,
                        struct span *ret)
{
    if (c->offset < w->step->partition->sides[side].offsets[OFFSET_START])
        *c = (struct audit_cursor){ w->step->partition->sides[side].offsets[OFFSET_START], MAPPING_NONE };
    for (;;) {
        err_t e;

        if (side == TARGET && audit_find_foreign(w->audit) >= 0)
            c->offset = max_i64(c->offset, until);
        *ret = (struct span){ .mapping = MAPPING_NONE };
        if (c->offset >= until)
            return ERR_OK;
        e = find_next_span(w, side, c->offset, ret);
        if (e || ret->at[side] == c->offset) {
            ret->length = min_i64(ret->length, until - c->offset);
            return e;
        }
        if (is_gap_empty(w, side, c, ret))
            c->offset = min_i64(ret->at[side], until);
        else
            e = read_gap(w, side, &c->offset, min_i64(ret->at[side], until));
        c->last_mapping = MAPPING_NONE;
        if (e)
            return e;
    }
}

static err_t walk_target(struct walk *w, int64_t until)
{
    struct audit_cursor *c = &w->audit->cursors[TARGET];
    /* A transaction that was open there can commit before it is read, with runs that are not known yet. */
    int64_t stable = w->step->partition->sides[TARGET].offsets[OFFSET_STABLE];
    struct span s;
    err_t e;

    while (!(e = reach_span(w, TARGET, c, min_i64(until, stable), &s)) && s.length) {
        *c = (struct audit_cursor){ c->offset + s.length, s.mapping };
        w->audit->waiting_since_ms = 0;
        if (check_budget(w))
            return ERR_BUSY;
    }
    if (!e && c->offset < until)
        return why(w->reterr, ERR_AGAIN, "%.*s-%d has an open transaction at offset %lld at the target",
                   PARTITION_ARG(w->step->partition), (long long)stable);
    return e;
}

/* Compaction may remove a record on one side first, if it is a tombstone or its key has a later record. */
static void note_lone_record(struct walk *w, enum replicator_side side, const struct digest *d)
{
    const struct log_settings *logs = w->step->partition->topic->logs;
    struct audit *a = w->audit;

    if (side == SOURCE && d->is_tombstone)
        a->tombstones_removed_end = max_i64(a->tombstones_removed_end, d->end);
    if (side == SOURCE && !(logs[SOURCE].is_compacted && logs[TARGET].is_compacted))
        note_fault(a, FAULT_REMOVED, d->offset);
    else if (w->is_sample)
        return;
    else if (d->is_tombstone)
        map_remove(&a->lone_keys, &d->key, sizeof(d->key));
    else if (a->lone_keys.n < LONE_KEYS_MAX)
        map_set(&a->lone_keys, &d->key, sizeof(d->key), (void *)(uintptr_t)(2 * (d->offset + 1) + side));
    else
        a->has_too_many_keys = true;
}

void audit_judge_keys(struct audit *a)
{
    struct slice key;
    void *value;

    for (size_t at = 0; map_next(&a->lone_keys, &at, &key, &value);)
        note_fault(a, (uintptr_t)value % 2 == SOURCE ? FAULT_REMOVED : FAULT_STALE_KEY,
                   (int64_t)((uintptr_t)value / 2) - 1);
}

static void compare_twins(struct walk *w, struct digest twins[REPLICATOR_SIDES], const struct span *s)
{
    enum replicator_side copy = mapping_get_written_side(s->mapping);
    struct audit *a = w->audit;
    const char *difference = "transaction outcome";

    /* A topic that clients return to, or whose source has the same type, is meant to set its timestamps. */
    if (twins[copy].is_append_time &&
        (w->runs.directions.reverse_n || w->step->spec->is_way_back || twins[SOURCE].is_append_time)) {
        a->has_new_timestamps |= copy == TARGET;
        twins[TARGET].timestamp = twins[SOURCE].timestamp;
    }
    if (twins[SOURCE].is_record && twins[TARGET].is_record)
        difference = digest_find_difference(&twins[SOURCE], &twins[TARGET]);
    if (difference && a->faults[FAULT_DIFFERENT] < 0) {
        a->faults[FAULT_DIFFERENT] = s->at[SOURCE];
        a->difference = difference;
    }
    if (!w->is_sample && a->lone_keys.n)
        map_remove(&a->lone_keys, &twins[SOURCE].key, sizeof(twins[SOURCE].key));
    a->sampled += w->is_sample;
    a->compared += !w->is_sample;
}

/* Compares the first record that either side has in the span, and trims the span past it. */
static err_t compare_next(struct walk *w, struct span *s)
{
    struct digest twins[REPLICATOR_SIDES] = { 0 };
    int64_t distances[REPLICATOR_SIDES];
    enum replicator_side first;

    for (int side = 0; side < REPLICATOR_SIDES; side++) {
        int64_t offset = s->at[side];
        err_t e = digest_reader_find(&w->readers[side], &offset, offset + s->length, &twins[side], w->reterr);

        if (e && e != ERR_NOT_FOUND)
            return e;
        distances[side] = offset - s->at[side];
    }
    first = distances[SOURCE] <= distances[TARGET] ? SOURCE : TARGET;
    span_trim(s, SOURCE, s->at[SOURCE] + distances[first]);
    if (!s->length)
        return ERR_OK;
    if (distances[SOURCE] == distances[TARGET] || !twins[first].is_record)
        compare_twins(w, twins, s);
    else
        note_lone_record(w, first, &twins[first]);
    w->records_left--;
    span_trim(s, SOURCE, s->at[SOURCE] + 1);
    return ERR_OK;
}

/* After an error, `*offset` is where the source's cursor continues. */
static err_t compare_span(struct walk *w, struct span s, int64_t *offset)
{
    const int64_t *target = w->step->partition->sides[TARGET].offsets;
    err_t e = ERR_OK;

    span_trim(&s, TARGET, target[OFFSET_START]);
    if (s.at[TARGET] + s.length > target[OFFSET_END]) {
        s.length = max_i64(target[OFFSET_END] - s.at[TARGET], 0);
        note_fault(w->audit, FAULT_CUT_OFF, s.at[SOURCE] + s.length);
    }
    if (!w->reads_all)
        return ERR_OK;
    /* The target's gaps are examined on the way, so that its log is read only once. */
    if (!w->is_sample)
        e = walk_target(w, min_i64(s.at[TARGET], w->audit->goals[TARGET]));
    while (!e && s.length && !(e = compare_next(w, &s)))
        e = check_budget(w);
    *offset = s.at[SOURCE];
    return e;
}

static err_t walk_source(struct walk *w, struct audit_cursor *c)
{
    struct span s;
    err_t e;

    while (!(e = reach_span(w, SOURCE, c, w->audit->goals[SOURCE], &s)) && s.length) {
        e = compare_span(w, s, &c->offset);
        if (e)
            return e;
        *c = (struct audit_cursor){ s.at[SOURCE] + s.length, s.mapping };
        if (check_budget(w))
            return ERR_BUSY;
    }
    return e;
}

err_t audit_advance(struct audit *a, const struct audit_step *s, struct why *reterr)
{
    OWNED_WALK w = { .audit = a, .step = s, .reads_all = s->mode == AUDIT_FULL, .reterr = reterr };
    err_t e = begin_walk(&w);

    if (!e)
        e = walk_source(&w, &a->cursors[SOURCE]);
    if (!a->lone_keys.n)
        map_done(&a->lone_keys);
    return e ? e : walk_target(&w, a->goals[TARGET]);
}

/* Each side deletes whole segments, so the target can be the first to delete a record that is past the
 * source's retention too. */
static err_t compare_log_starts(struct walk *w)
{
    const struct directions *d = &w->runs.directions;
    int64_t retention_ms = w->step->partition->topic->logs[SOURCE].retention_ms, offset = d->source_start;
    struct digest original;
    struct span s;
    err_t e = explain_runs(w, span_find(d, MAPPING_FORWARD, SOURCE, offset, &s));

    if (e || s.at[TARGET] >= d->target_start)
        return e;
    if (retention_ms >= 0 && retention_ms < clock_wall_ms())
        e = partition_find_timestamp(&w->readers[SOURCE].address, clock_wall_ms() - retention_ms, &offset,
                                     w->reterr);
    while (!e && offset >= 0) {
        e = explain_runs(w, span_find(d, MAPPING_FORWARD, SOURCE, max_i64(offset, d->source_start), &s));
        if (e || s.at[TARGET] >= d->target_start)
            return e;
        offset = s.at[SOURCE];
        e = digest_reader_find_record(&w->readers[SOURCE], &offset,
                                      offset + min_i64(s.length, d->target_start - s.at[TARGET]), &original,
                                      w->reterr);
        if (!e)
            note_fault(w->audit, FAULT_EXPIRED, offset);
        if (e != ERR_NOT_FOUND)
            return e;
        e = ERR_OK;
    }
    return e;
}

/* Starts at `*offset`, and advances it. */
static err_t compare_sample(struct walk *w, int64_t *offset, int64_t records)
{
    struct audit_cursor c = { *offset, MAPPING_NONE };
    err_t e;

    w->records_left = records;
    e = walk_source(w, &c);
    *offset = c.offset;
    return e == ERR_BUSY ? ERR_OK : e;
}

err_t audit_sample(struct audit *a, const struct audit_step *s, const int64_t *offsets, size_t n,
                   struct why *reterr)
{
    OWNED_WALK w = { .audit = a, .step = s, .is_sample = true, .reads_all = true, .reterr = reterr };
    int64_t offset = 0, ends[3] = { 0, 0, a->goals[SOURCE] };
    err_t e = begin_walk(&w);

    if (e)
        return e;
    a->sampled = 0;
    a->faults[FAULT_EXPIRED] = -1;
    ends[1] = min_i64(w.runs.directions.forward.position->open.source_end, a->goals[SOURCE]);
    e = compare_log_starts(&w);
    /* The first records reveal a recreated topic even if the cluster has no topic ids. */
    for (size_t i = 0; !e && i < ARRAY_LEN(ends); i++) {
        offset = max_i64(offset, ends[i] - SAMPLE_RECORDS);
        e = compare_sample(&w, &offset, SAMPLE_RECORDS);
    }
    for (size_t i = 0; !e && i < n; i++) {
        offset = offsets[i];
        e = compare_sample(&w, &offset, 1);
    }
    return e;
}
