#include "broker/scrub/audit.h"

#include "broker/log/files/names.h"
#include "broker/log/files/txn_index.h"
#include "broker/replica/producer_snapshot.h"
#include "broker/replica/txn_marker.h"
#include "common/map_values.h"

/* Readers search forward from an offset entry, so a sparse index is only slow. */
enum { FILE_BYTES_MAX = 256 * 1024 * 1024, UNINDEXED_BYTES_MAX = 4 * 1024 * 1024 };

static void report(struct audit *a, const char *problem, bool contradicts)
{
    if (!a->problem)
        a->problem = problem;
    a->contradicts |= contradicts;
}

static err_t note_error(struct audit *a, err_t e)
{
    if (e == ERR_NOMEM || e == ERR_CLOSED)
        a->error = e;
    return e;
}

static err_t read_file(struct audit *a, int64_t base, enum file_kind kind, struct buf *ret)
{
    struct path path = path_of(a->job->dir, base, kind, FILE_LIVE);
    err_t e = note_error(a, fs_read_all(fs_posix(), path.text, FILE_BYTES_MAX, ret));

    if (e)
        buf_clear(ret);
    return e;
}

/* Only the open transactions matter here. */
static bool load_open_transactions(struct audit *a, int64_t base, struct producer_state *ret)
{
    struct producer_state all = { 0 };
    OWNED_BUF file = { 0 };
    struct producer_view view;
    bool is_valid = !read_file(a, base, FILE_SNAPSHOT, &file) &&
                    !producer_snapshot_decode(&all, buf_slice(&file));

    for (size_t at = 0; is_valid && producer_state_next(&all, &at, &view);)
        is_valid = view.last_offset < base && view.txn_first_offset < base;
    for (size_t at = 0; is_valid && producer_state_next(&all, &at, &view);)
        if (view.txn_first_offset >= 0)
            (void)producer_state_add(ret, &view);
    producer_state_done(&all);
    return is_valid;
}

err_t audit_load(struct audit *a, const struct scrub_job *job)
{
    *a = (struct audit){ .job = job, .max_timestamp = -1, .last_time_entry = -1 };
    (void)read_file(a, job->segment.base, FILE_INDEX, &a->offsets);
    (void)read_file(a, job->segment.base, FILE_TIMEINDEX, &a->times);
    (void)read_file(a, job->segment.base, FILE_TXNINDEX, &a->aborted_file);
    a->knows_producers = !job->segment.base || load_open_transactions(a, job->segment.base, &a->producers);
    a->producers.next_offset = job->segment.base;
    if (job->segment.indexes_pending) /* an entry may be half written */
        a->aborted_file.n -= a->aborted_file.n % TXN_ENTRY;
    if (txn_index_check(buf_slice(&a->aborted_file), job->segment.base, NULL)) {
        report(a, "the transaction index is corrupt", false);
        buf_clear(&a->aborted_file);
    }
    return a->error;
}

void audit_done(struct audit *a)
{
    map_free_values(&a->last_markers);
    buf_done(&a->offsets);
    buf_done(&a->times);
    buf_done(&a->aborted_file);
    buf_done(&a->aborted);
    producer_state_done(&a->producers);
    producer_state_done(&a->earlier);
}

static bool parse_marker(const struct scrub_batch *b, struct producer_marker *ret)
{
    return head_is_marker(&b->head) && txn_marker_parse(slice_make(b->bytes, (size_t)b->head.size), ret);
}

static void apply_records(struct producer_state *s, const struct head *h)
{
    if ((h->attributes & HEAD_ATTR_TRANSACTIONAL) && !(h->attributes & HEAD_ATTR_CONTROL) && h->count)
        producer_apply(s, &(struct producer_batch){
            .producer_id = h->producer_id, .epoch = h->producer_epoch, .first_sequence = -1,
            .last_sequence = -1,
            .base_offset = h->base, .last_offset = h->last, .transactional = true,
        });
}

/* Unreadable batches may have held markers, so the transactions before them are forgotten. */
static void replay_segment(struct audit *a, int64_t base, int64_t next)
{
    struct scrub_job job = *a->job;
    struct producer_marker marker;
    struct scrub_reader reader;
    struct scrub_batch b;
    struct producer_txn txn;
    err_t e;

    job.segment = (struct segment_facts){ .base = base, .next = next,
                                          .size = fs_size(path_of(job.dir, base, FILE_LOG, FILE_LIVE).text) };
    e = scrub_reader_open(&reader, &job);
    while (!e && !(e = scrub_reader_next(&reader, &b))) {
        if (reader.skipped)
            producer_state_done(&a->earlier);
        if (parse_marker(&b, &marker)) {
            (void)producer_marker_apply(&a->earlier, &marker, &txn);
            (void)producer_state_last_stable(&a->earlier, marker.offset + 1);
        }
        apply_records(&a->earlier, &b.head);
    }
    if (note_error(a, e) != ERR_AGAIN || reader.skipped || (!job.compacted && reader.next_offset < next))
        producer_state_done(&a->earlier);
    scrub_reader_close(&reader);
}

/* Reads the segments since the last valid snapshot. A crash or a truncation leaves segments without one. */
static void load_earlier(struct audit *a)
{
    OWNED_MEM char *names = NULL;
    OWNED_MEM int64_t *bases = NULL;
    enum file_state state;
    enum file_kind kind;
    size_t n = 0, first;
    int64_t base;

    a->has_earlier = true;
    if (note_error(a, fs_list(a->job->dir, &names)))
        return;
    for (const char *s = names; *s; s += strlen(s) + 1)
        n++;
    bases = mem_resize_array(NULL, n + 1, sizeof(*bases));
    n = 0;
    for (const char *s = names; *s; s += strlen(s) + 1) /* sorted */
        if (file_name_parse(s, &base, &kind, &state) && kind == FILE_LOG && state == FILE_LIVE &&
            base < a->job->segment.base)
            bases[n++] = base;
    bases[n] = a->job->segment.base;
    for (first = n; first > 0;)
        if (load_open_transactions(a, bases[--first], &a->earlier))
            break;
    for (size_t i = first; !a->error && i < n; i++)
        replay_segment(a, bases[i], bases[i + 1]);
}

/* Whether the marker ends a transaction that began before this segment, which has no snapshot. */
static bool find_earlier_start(struct audit *a, const struct producer_marker *marker,
                               struct producer_txn *ret)
{
    struct producer_view view;

    if (!a->has_earlier)
        load_earlier(a);
    if (!producer_state_find(&a->earlier, marker->producer_id, &view) || view.txn_first_offset < 0)
        return false;
    *ret = (struct producer_txn){ .producer_id = marker->producer_id, .first_offset = view.txn_first_offset,
                                  .last_offset = marker->offset };
    return true;
}

/* An entry may name a later batch than the one at its position: Apache Kafka 3 indexes whole appends. */
static void audit_offset_entries(struct audit *a, const struct scrub_batch *b)
{
    if (a->unindexed_bytes > UNINDEXED_BYTES_MAX + 2 * (int64_t)a->job->index_interval &&
        !a->job->segment.indexes_pending && (a->offsets_at + 1) * OFFSET_ENTRY > a->offsets.n)
        report(a, "the offset index is incomplete", false);
    for (; (a->offsets_at + 1) * OFFSET_ENTRY <= a->offsets.n; a->offsets_at++) {
        const uint8_t *entry = a->offsets.p + a->offsets_at * OFFSET_ENTRY;
        int64_t offset = a->job->segment.base + (int32_t)be32_get(entry);
        int64_t position = (int32_t)be32_get(entry + 4);

        if (position > b->position)
            break;
        if (position < b->position || offset < b->head.last || !position)
            report(a, "the offset index does not match the batches", position > 0);
        a->unindexed_bytes = 0;
    }
    a->unindexed_bytes += b->head.size;
}

static void audit_time_entries(struct audit *a, const struct scrub_batch *b)
{
    if (b->head.max_timestamp > a->max_timestamp)
        a->max_timestamp = b->head.max_timestamp;
    for (; (a->times_at + 1) * TIME_ENTRY <= a->times.n; a->times_at++) {
        const uint8_t *entry = a->times.p + a->times_at * TIME_ENTRY;
        int64_t timestamp = (int64_t)be64_get(entry);

        if (a->job->segment.base + (int32_t)be32_get(entry + 8) > b->head.last)
            break;
        if (timestamp != a->max_timestamp)
            report(a, "the time index does not match the batches", timestamp > 0);
        a->last_time_entry = timestamp;
    }
}

/* Finds the file's entry for the marker at `offset`. Compaction may leave entries whose markers are gone. */
static bool take_aborted_entry(struct audit *a, int64_t offset, struct aborted_txn *ret)
{
    for (; txn_entry_get(buf_slice(&a->aborted_file), a->aborted_at, ret) && ret->last_offset <= offset;
         a->aborted_at++) {
        if (ret->last_offset == offset) {
            a->aborted_at++;
            return true;
        }
        if (!a->job->compacted && a->job->checks_aborted)
            report(a, "the transaction index refers to a transaction marker that does not exist", false);
    }
    return false;
}

/* Records the marker, and returns the offset of the producer's previous one in this segment, or -1. */
static int64_t exchange_last_marker(struct audit *a, const struct producer_marker *marker)
{
    int64_t *last = map_get(&a->last_markers, &marker->producer_id, sizeof(marker->producer_id));
    int64_t previous = last ? *last : -1;

    if (!last) {
        last = mem_new(int64_t);
        map_set(&a->last_markers, &marker->producer_id, sizeof(marker->producer_id), last);
    }
    *last = marker->offset;
    return previous;
}

/* The transaction may have begun earlier than its first known batch: compaction removes batches, and the
 * snapshot that describes earlier segments may be wrong. */
static bool agrees_with_data(const struct audit *a, const struct aborted_txn *stored,
                             const struct producer_txn *txn)
{
    if (stored->last_stable_offset > txn->last_stable_offset && !a->job->compacted && a->knows_producers)
        return false;
    return stored->first_offset == txn->first_offset ||
           (stored->first_offset < txn->first_offset &&
            (a->job->compacted || stored->first_offset < a->job->segment.base));
}

static void audit_marker(struct audit *a, const struct producer_marker *marker)
{
    struct aborted_txn stored, entry;
    struct producer_txn txn;
    bool has_data = producer_marker_apply(&a->producers, marker, &txn);
    bool is_stored = take_aborted_entry(a, marker->offset, &stored);
    int64_t previous_marker = exchange_last_marker(a, marker);
    bool is_valid = is_stored && !marker->commit && stored.producer_id == marker->producer_id &&
                    stored.first_offset > previous_marker &&
                    (!has_data || agrees_with_data(a, &stored, &txn));

    (void)producer_state_last_stable(&a->producers, marker->offset + 1); /* frees ended transactions */
    if (!is_valid && !marker->commit && previous_marker < 0 && !a->knows_producers)
        has_data |= find_earlier_start(a, marker, &txn);
    if (a->job->checks_aborted && !is_valid && (is_stored || (has_data && !marker->commit)))
        report(a, "the transaction index does not match the transaction markers", false);
    if (is_valid) {
        txn_entry_put(&a->aborted, &stored);
    } else if (has_data && !marker->commit) {
        /* A last stable offset that is too low only makes readers look at more entries. */
        entry = (struct aborted_txn){ txn.producer_id, txn.first_offset, txn.last_offset,
                                      a->knows_producers ? txn.last_stable_offset : 0 };
        txn_entry_put(&a->aborted, &entry);
    }
}

static void audit_transaction(struct audit *a, const struct scrub_batch *b)
{
    struct producer_marker marker;

    if (parse_marker(b, &marker))
        audit_marker(a, &marker);
    apply_records(&a->producers, &b->head);
}

void audit_batch(struct audit *a, const struct scrub_batch *b)
{
    audit_offset_entries(a, b);
    audit_time_entries(a, b);
    audit_transaction(a, b);
}

/* The files of an active segment may already have entries for later appends. */
void audit_finish(struct audit *a)
{
    const struct segment_facts *segment = &a->job->segment;
    struct aborted_txn unused;

    (void)take_aborted_entry(a, segment->next - 1, &unused);
    if (segment->indexes_pending) {
        if (a->max_timestamp != segment->max_timestamp)
            report(a, "the time index is missing the segment's largest timestamp", false);
        return;
    }
    if (a->offsets_at * OFFSET_ENTRY != a->offsets.n || a->times_at * TIME_ENTRY != a->times.n)
        report(a, "an index has entries beyond the last batch",
               (a->offsets_at + 1) * OFFSET_ENTRY <= a->offsets.n ||
               (a->times_at + 1) * TIME_ENTRY <= a->times.n);
    if (a->last_time_entry != a->max_timestamp)
        report(a, "the time index is missing the segment's largest timestamp", false);
    if (a->job->checks_aborted && a->aborted_at * TXN_ENTRY != a->aborted_file.n)
        report(a, "the transaction index has entries beyond the last batch", false);
}

int64_t audit_open_since(const struct audit *a)
{
    struct producer_view view;
    int64_t oldest = -1;

    for (size_t at = 0; producer_state_next(&a->producers, &at, &view);)
        if (view.txn_first_offset >= 0 && (oldest < 0 || view.txn_first_offset < oldest))
            oldest = view.txn_first_offset;
    return oldest;
}
