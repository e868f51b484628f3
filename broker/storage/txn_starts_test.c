/* Whatever a start finds, the indexes of aborted transactions tell what the log does. Each way to end
 * and to start is tried at random upon the others; then every record that lies in the log is looked at
 * as a reader of committed records would. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <unistd.h>

#include "api/kafka/batch.h"
#include "broker/log/aborted.h"
#include "broker/log/clean/clean.h"
#include "broker/log/files/names.h"
#include "broker/log/files/scan.h"
#include "broker/replica/txn_marker.h"
#include "broker/storage/cleaning.h"
#include "broker/server/producers.h"
#include "common/rng.h"
#include "tests/lib/fault_fs.h"

enum { PRODUCERS = 4, BATCHES_MAX = 4000, STEPS = 60, SEGMENT = 1500, KEYS = 30 };
enum { DATA, ABORT, COMMIT };

/* What was written at an offset: one offset a batch. */
struct written {
    int8_t producer, kind;
};

struct replica {
    char *path;
    struct topic topic;
    struct partition p;
    struct fault_fs f;
    struct rng rng;
    struct written all[BATCHES_MAX];
    int64_t end;
    int64_t point; /* the recovery point as its checkpoint has it */
    int64_t high_watermark;
};

static bool chance(struct replica *r, uint64_t percent)
{
    return rng_below(&r->rng, 100) < percent;
}

static err_t lowered(void *arg, struct log *l, int64_t recovery_point)
{
    struct replica *r = arg;

    (void)l;
    r->point = recovery_point;
    return ERR_OK;
}

/* --- what is written --- */

static bool is_open(const struct replica *r, int producer)
{
    for (int64_t i = r->end - 1; i >= 0; i--)
        if (r->all[i].producer == producer)
            return r->all[i].kind == DATA;
    return false;
}

static void put_data(struct buf *b, int64_t offset, int producer)
{
    uint8_t key = (uint8_t)(offset * 7 % KEYS), value[20] = { 0 };
    struct kf_batch_builder batch;

    kf_batch_begin(&batch, b, offset, 0, KF_ATTR_TRANSACTIONAL);
    kf_batch_producer(&batch, producer, 0, 0);
    kf_batch_put(&batch, 1000, slice_make(&key, 1), slice_make(value, sizeof(value)), NULL, 0);
    assert_ok(kf_batch_end(&batch));
}

static void put_marker(struct buf *b, int64_t offset, int producer, bool commit)
{
    struct producer_marker m = { .producer_id = producer, .commit = commit, .coordinator_epoch = 1,
                                 .timestamp = 1000 };

    txn_marker_put(&m, b);
    be64_put(b->p, (uint64_t)offset);
}

static void put_batch(const struct replica *r, int64_t offset, struct buf *b)
{
    const struct written *w = &r->all[offset];

    if (w->kind == DATA)
        put_data(b, offset, w->producer);
    else
        put_marker(b, offset, w->producer, w->kind == COMMIT);
}

static void write_one(struct replica *r)
{
    int producer = (int)rng_below(&r->rng, PRODUCERS);
    int kind = !is_open(r, producer) || chance(r, 60) ? DATA : chance(r, 60) ? ABORT : COMMIT;
    OWNED_BUF b = { 0 };

    if (r->end == BATCHES_MAX)
        return;
    r->all[r->end] = (struct written){ (int8_t)producer, (int8_t)kind };
    put_batch(r, r->end, &b);
    assert_ok(log_append_as_is(r->p.log, b.p, b.n));
    producers_followed(&r->p, b.p, b.n);
    r->end++;
}

/* --- what a reader makes of it --- */

static bool was_aborted(const struct replica *r, int64_t offset)
{
    for (int64_t i = offset; i < r->end; i++)
        if (r->all[i].producer == r->all[offset].producer && r->all[i].kind != DATA)
            return r->all[i].kind == ABORT;
    return false;
}

static bool is_hidden(const struct replica *r, struct slice entries, int64_t offset)
{
    struct aborted_txn t;

    for (size_t i = 0; txn_entry_get(entries, i, &t); i++)
        if (t.producer_id == r->all[offset].producer && t.first_offset <= offset &&
            offset <= t.last_offset)
            return true;
    return false;
}

/* The next batch at `at` or above; false when there is none below `limit`. */
static bool next_batch(struct replica *r, int64_t at, int64_t limit, struct head *ret)
{
    uint8_t bytes[HEAD_BYTES];
    struct log_span span;
    bool any;

    assert_ok(log_read(r->p.log, at, 1, limit, true, &span));
    any = span.n > 0;
    if (any) {
        assert_int_equal(pread(span.fd, bytes, sizeof(bytes), span.position), sizeof(bytes));
        assert_true(head_parse(bytes, ret));
    }
    log_span_done(&span);
    return any;
}

static void check(struct replica *r, const char *after)
{
    OWNED_BUF found = { 0 };
    int64_t stable;
    struct head h = { 0 };

    assert_int_equal(log_end_offset(r->p.log), r->end);
    log_set_high_watermark(r->p.log, r->end);
    assert_ok(producers_last_stable(&r->p, &stable));
    assert_ok(log_aborted(r->p.log, 0, stable, &found));
    for (int64_t i = 0; i < stable && next_batch(r, i, stable, &h); i = h.last + 1)
        if (r->all[h.base].kind == DATA && h.count &&
            is_hidden(r, buf_slice(&found), h.base) != was_aborted(r, h.base))
            fail_msg("after %s: the record at %lld of %lld was %s", after, (long long)h.base,
                     (long long)r->end,
                     was_aborted(r, h.base) ? "aborted, and is read" : "committed, and is not");
}

/* --- ends and starts --- */

static void start(struct replica *r, bool clean)
{
    struct log_open o = { .fs = &r->f.fs, .config = log_config_default(), .log_start = -1,
                          .dir = r->path, .clean = clean, .recovery_point = r->point,
                          .lowered = lowered, .arg = r };
    struct why because = { "" };

    o.config.segment_bytes = SEGMENT;
    o.config.compact = true;
    if (log_new(&o, &r->p.log, &because))
        fail_msg("%s", because.text);
    log_set_owner(r->p.log, &r->p);
    producers_opened(&r->p);
}

static void end_process(struct replica *r, bool clean)
{
    if (clean)
        assert_ok(producers_save(&r->p));
    if (r->p.log)
        (void)log_close(r->p.log, clean);
    producer_state_done(&r->p.producers);
    r->p = (struct partition){ .topic = &r->topic };
    r->f.fail_at = 0;
    r->f.failed = false;
}

static void stop_clean(struct replica *r)
{
    end_process(r, true);
    r->point = r->end;
    start(r, true);
}

static void is_killed(struct replica *r)
{
    end_process(r, false);
    start(r, false);
}

static void syncs(struct replica *r)
{
    assert_ok(log_sync(r->p.log));
    r->point = log_recovery_point(r->p.log);
}

/* The flusher may take the recovery point to the end before anybody asks for the producers. */
static void is_killed_as_it_starts(struct replica *r)
{
    is_killed(r);
    if (chance(r, 50))
        syncs(r);
    r->f.fail_at = r->f.calls + 1 + (int)rng_below(&r->rng, 30);
    (void)producers_ready(&r->p);
    is_killed(r);
}

static void is_truncated(struct replica *r)
{
    int64_t most = r->end - log_start_offset(r->p.log);

    r->end -= (int64_t)rng_below(&r->rng, (uint64_t)(most < 40 ? most : 40) + 1);
    assert_ok(log_truncate(r->p.log, r->end));
    producers_truncated(&r->p);
}

static struct path file_of(const struct replica *r, int64_t base, enum file_kind kind)
{
    return path_of(r->path, base, kind, FILE_LIVE);
}

/* Calls `fn` for each live file of this kind that begins at `from` or above. */
static void each_file(struct replica *r, enum file_kind wanted, int64_t from,
                      void (*fn)(struct replica *r, int64_t base))
{
    OWNED_MEM char *names = NULL;
    enum file_state state;
    enum file_kind kind;
    int64_t base;

    assert_ok(fs_list(r->path, &names));
    for (const char *s = names; *s; s += strlen(s) + 1)
        if (file_name_parse(s, &base, &kind, &state) && kind == wanted && base >= from)
            fn(r, base);
}

static void drop_snapshot(struct replica *r, int64_t base)
{
    if (chance(r, 50))
        assert_int_equal(unlink(file_of(r, base, FILE_SNAPSHOT).text), 0);
}

static void loses_snapshots(struct replica *r)
{
    end_process(r, false);
    each_file(r, FILE_SNAPSHOT, 0, drop_snapshot);
    start(r, false);
}

static void drop_indexes(struct replica *r, int64_t base)
{
    if (chance(r, 70))
        return;
    (void)unlink(file_of(r, base, FILE_INDEX).text);
    (void)unlink(file_of(r, base, FILE_TIMEINDEX).text);
    (void)unlink(file_of(r, base, FILE_TXNINDEX).text);
}

/* Somebody has removed them, to have them made anew. */
static void loses_indexes(struct replica *r)
{
    bool clean = chance(r, 50);

    end_process(r, clean);
    r->point = clean ? r->end : r->point;
    each_file(r, FILE_LOG, 0, drop_indexes);
    start(r, clean);
}

static void damage_index(struct replica *r, int64_t base)
{
    if (chance(r, 50))
        assert_int_equal(truncate(file_of(r, base, FILE_TXNINDEX).text, TXN_ENTRY / 2), 0);
}

/* Where the segments begin that were flushed last or later: their small files may not have been. */
static int live_segments(const struct replica *r, int64_t *ret)
{
    OWNED_MEM char *names = NULL;
    enum file_state state;
    enum file_kind kind;
    int64_t base;
    int n = 0;

    assert_ok(fs_list(r->path, &names));
    for (const char *s = names; *s; s += strlen(s) + 1) {
        if (!file_name_parse(s, &base, &kind, &state) || kind != FILE_LOG)
            continue;
        n = base < r->point ? 0 : n;
        ret[n++] = base;
    }
    return n;
}

/* One of the segments above the recovery point has lost its batches. */
static void loses_power(struct replica *r)
{
    int64_t bases[BATCHES_MAX];
    int n, lost;

    end_process(r, false);
    n = live_segments(r, bases);
    each_file(r, FILE_TXNINDEX, bases[0], damage_index);
    lost = (int)rng_below(&r->rng, (uint64_t)n);
    if (bases[lost] >= r->point) {
        assert_int_equal(truncate(file_of(r, bases[lost], FILE_LOG).text, 0), 0);
        r->end = bases[lost];
    }
    start(r, false);
}

/* Another directory gets the same batches, and the replica lives there. */
static void moves(struct replica *r)
{
    end_process(r, false);
    assert_ok(fs_remove_tree(fs_posix(), r->path));
    r->point = 0;
    start(r, false);
    for (int64_t i = 0; i < r->end; i++) {
        OWNED_BUF b = { 0 };

        put_batch(r, i, &b);
        assert_ok(log_append_as_is(r->p.log, b.p, b.n));
        producers_followed(&r->p, b.p, b.n);
    }
}

static void is_cleaned(struct replica *r)
{
    struct clean_options o = { .now_ms = 1000000, .map_bytes_max = 1 << 16 };
    OWNED_MEM struct clean_producer *producers = NULL;
    struct clean_state state;
    struct clean_result ret;
    struct clean *c;
    int64_t stable;

    log_set_high_watermark(r->p.log, r->end);
    assert_ok(producers_last_stable(&r->p, &stable));
    state = log_clean_state(r->p.log, -1, stable, o.now_ms);
    o.producers = producers = cleaning_producers(&r->p, &o.producers_n);
    if (!log_clean_begin(r->p.log, &state, &o, &c))
        assert_ok(log_clean_end(r->p.log, c, log_clean_run(c), &ret));
}

static const struct {
    const char *name;
    void (*run)(struct replica *r);
} ways[] = {
    { "a clean stop", stop_clean },
    { "a kill", is_killed },
    { "a kill during the start", is_killed_as_it_starts },
    { "a truncation", is_truncated },
    { "lost snapshots", loses_snapshots },
    { "lost indexes", loses_indexes },
    { "a power cut", loses_power },
    { "a move", moves },
    { "a flush", syncs },
    { "a cleaning", is_cleaned },
};

static void live(struct replica *r, uint64_t seed)
{
    rng_seed(&r->rng, seed);
    r->end = r->point = 0;
    start(r, false);
    for (int i = 0; i < STEPS; i++) {
        size_t way = rng_below(&r->rng, ARRAY_LEN(ways));

        for (uint64_t n = rng_below(&r->rng, 40); n; n--)
            write_one(r);
        ways[way].run(r);
        if (chance(r, 70))
            check(r, ways[way].name);
    }
    end_process(r, false);
    assert_ok(fs_remove_tree(fs_posix(), r->path));
}

static void indexes_of_aborted_transactions_tell_what_the_log_does(void **state)
{
    const char *seeds = getenv("KLAMM_SEEDS");
    struct replica *r = mem_new(struct replica);
    int n = seeds ? (int)strtol(seeds, NULL, 10) : 10;
    OWNED_MEM char *top = test_dir();

    (void)state;
    r->path = mem_printf("%s/t-0", top);
    fault_fs_init(&r->f);
    r->f.dead = true;
    for (int seed = 1; seed <= n; seed++) {
        print_message("seed %d\n", seed);
        live(r, (uint64_t)seed);
    }
    fault_fs_done(&r->f);
    mem_free(r->path);
    mem_free(r);
}

TEST_MAIN(TEST(indexes_of_aborted_transactions_tell_what_the_log_does))
