/* compaction_sim - a compacted log under transactions, cleanings and kills (tests/sim/README.md).
 */
#include "tests/sim/compaction.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/kafka/batch.h"
#include "broker/log/log_internal.h"
#include "broker/replica/txn_marker.h"
#include "broker/storage/cleaning.h"
#include "broker/server/producers.h"
#include "common/mem.h"

enum { STEPS = 160, BATCH_RECORDS = 6, RECORDS_SPARE = 64 };

static struct {
    int64_t cleanings, records, kills, deaths, copies, cuts;
} total;

/* --- files: nothing waits for a device, and the process may die before any change --- */

static struct fs_ops ops;
static struct fs files = { &ops };
static int64_t changes_left; /* before it dies; -1: it lives */

static bool dead(void)
{
    if (changes_left > 0)
        changes_left--;
    return !changes_left;
}

static err_t open_file(struct fs *fs, const char *path, int flags, mode_t mode, int *ret_fd)
{
    return (flags & O_CREAT) && dead() ? ERR_IO
                                       : fs_posix()->ops->open(fs, path, flags, mode, ret_fd);
}

static err_t write_file(struct fs *fs, int fd, const struct iovec *v, int count, int64_t offset)
{
    return dead() ? ERR_IO : fs_posix()->ops->pwritev(fs, fd, v, count, offset);
}

static err_t sync_file(struct fs *fs, int fd, bool data_only)
{
    (void)fs, (void)fd, (void)data_only;
    return changes_left ? ERR_OK : ERR_IO;
}

static err_t truncate_file(struct fs *fs, int fd, int64_t size)
{
    return dead() ? ERR_IO : fs_posix()->ops->truncate(fs, fd, size);
}

static err_t rename_file(struct fs *fs, const char *from, const char *to)
{
    return dead() ? ERR_IO : fs_posix()->ops->rename(fs, from, to);
}

static err_t unlink_file(struct fs *fs, const char *path)
{
    return dead() ? ERR_IO : fs_posix()->ops->unlink(fs, path);
}

static void files_init(void)
{
    ops = *fs_posix()->ops;
    ops.open = open_file;
    ops.pwritev = write_file;
    ops.sync = sync_file;
    ops.truncate = truncate_file;
    ops.rename = rename_file;
    ops.unlink = unlink_file;
    changes_left = -1;
}

/* --- the process --- */

static void start(struct compaction *w, bool clean, int64_t log_start)
{
    struct log_open o = { .fs = &files,
                          .dir = w->path,
                          .config = w->config,
                          .clean = clean,
                          .log_start = log_start,
                          .recovery_point = w->recovery_point,
                          .high_watermark = log_start };
    struct why because = { "" };

    SIM_CHECK(&w->s, !log_new(&o, &w->p.log, &because), "the log does not open: %s", because.text);
    log_set_owner(w->p.log, &w->p);
    producers_opened(&w->p);
}

/* Which producers are known that the log still has a batch of. */
static unsigned known(struct compaction *w)
{
    int64_t start = log_start_offset(w->p.log);
    struct producer_view v;
    unsigned all = 0;

    SIM_CHECK(&w->s, !producers_ready(&w->p), "producers cannot be read");
    for (int i = 0; i < w->t.batches_n; i++) {
        int writer = w->t.batches[i].writer;

        if (writer >= 0 && w->t.batches[i].next > start &&
            producer_state_find(&w->p.producers, WRITER_ID + writer, &v))
            all |= 1u << writer;
    }
    return all;
}

static void stop(struct compaction *w, bool clean)
{
    if (clean)
        SIM_CHECK(&w->s, !producers_save(&w->p), "no snapshot");
    SIM_CHECK(&w->s, !log_close(w->p.log, clean), "the log does not close");
    producer_state_done(&w->p.producers);
    w->p = (struct partition){ .topic = &w->topic };
}

static void restart(struct compaction *w, bool clean)
{
    bool broken = log_broken(w->p.log) || !changes_left;
    int64_t high = log_high_watermark(w->p.log), begin = log_start_offset(w->p.log);
    unsigned before = broken ? 0 : known(w);

    SIM_TRACE(&w->s, "%s", clean ? "stops and starts" : "is killed and starts");
    stop(w, clean);
    changes_left = -1;
    if (clean)
        w->recovery_point = w->t.end;
    else
        w->first_dirty = w->saved_dirty;
    start(w, clean, begin);
    log_set_high_watermark(w->p.log, high);
    SIM_CHECK(&w->s, (known(w) & before) == before, "of producers %x only %x are known", before,
              known(w));
    total.kills++;
}

/* --- what is written --- */

static void append(struct compaction *w, const struct buf *b)
{
    SIM_CHECK(&w->s, !log_append_as_is(w->p.log, b->p, b->n), "cannot append");
    producers_followed(&w->p, b->p, b->n);
}

static void put(struct compaction *w, int writer, bool transactional)
{
    const struct written_writer *t = writer < 0 ? NULL : &w->t.writers[writer];
    int n = (int)sim_between(&w->s, 1, BATCH_RECORDS);
    int codec = sim_chance(&w->s, 200) ? (int)sim_between(&w->s, 0, KF_CODECS - 1) : 0;
    struct kf_batch_builder b;
    OWNED_BUF bytes = { 0 };
    OWNED_ARENA a = { 0 };

    SIM_TRACE(&w->s, "%lld: %d records of %d%s", (long long)w->t.end, n, writer,
              transactional ? ", transactional" : "");
    kf_batch_begin(&b, &bytes, w->t.end, 0,
                   (int16_t)(codec | (transactional ? KF_ATTR_TRANSACTIONAL : 0)));
    if (t)
        kf_batch_producer(&b, WRITER_ID + writer, t->epoch, t->next_sequence);
    for (int i = 0; i < n; i++) {
        int16_t key = (int16_t)sim_between(&w->s, 0, w->keys - 1);
        bool tombstone = sim_chance(&w->s, 200) && !(w->is_group && transactional);
        struct group_record r = compaction_record(w, &a, key, w->t.end, tombstone);

        kf_batch_put(&b, compaction_now_ms(w), r.key, r.value, NULL, 0);
        written_record(&w->t, writer, transactional, key, tombstone);
    }
    SIM_CHECK(&w->s, !kf_batch_end(&b), "no batch");
    written_batch(&w->t, writer);
    append(w, &bytes);
    total.records += n;
}

/* With transactions of version 2 the epoch goes up. */
static void mark(struct compaction *w, int writer)
{
    const struct written_txn *t = written_decided(&w->t, writer);
    struct producer_marker m = { .producer_id = WRITER_ID + writer,
                                 .commit = t ? t->commit : sim_chance(&w->s, 500),
                                 .epoch =
                                     (int16_t)(w->t.writers[writer].epoch + sim_chance(&w->s, 300)),
                                 .timestamp = compaction_now_ms(w) };
    OWNED_BUF bytes = { 0 };

    SIM_TRACE(&w->s, "%lld: %s of %d", (long long)w->t.end, m.commit ? "commit" : "abort", writer);
    txn_marker_put(&m, &bytes);
    kf_batch_set_base_offset(bytes.p, w->t.end);
    written_marker(&w->t, writer, m.commit, m.epoch);
    append(w, &bytes);
}

/* Transactions take long, so that many are open side by side. */
static void write_something(struct compaction *w)
{
    int writer = (int)sim_between(&w->s, -2, WRITERS - 1);

    if (w->t.end > RECORDS_MAX - RECORDS_SPARE)
        return;
    if (writer < 0)
        put(w, -1, false);
    else if (written_decided(&w->t, writer) ||
             (w->t.writers[writer].txn >= 0 && sim_chance(&w->s, w->ends)))
        mark(w, writer);
    else
        put(w, writer, writer > 0); /* the first one is idempotent only */
}

static void replicate(struct compaction *w)
{
    int64_t high = log_high_watermark(w->p.log);
    int i = (int)sim_between(&w->s, 0, w->t.batches_n);

    if (sim_chance(&w->s, 700))
        high = w->t.end;
    else if (i < w->t.batches_n && w->t.batches[i].next > high)
        high = w->t.batches[i].next;
    log_set_high_watermark(w->p.log, high);
    if (sim_chance(&w->s, 200)) {
        SIM_CHECK(&w->s, !log_sync(w->p.log), "cannot sync");
        w->recovery_point = log_recovery_point(w->p.log);
    }
}

static void pass_time(struct compaction *w)
{
    w->s.now_us += sim_between(&w->s, 1, sim_chance(&w->s, 100) ? 2000 : 100) * 1000;
}

/* A new leader does not have what was not replicated. */
static void truncate_log(struct compaction *w)
{
    int64_t high = log_high_watermark(w->p.log), end = w->t.end;
    int i = w->t.batches_n;

    while (i && w->t.batches[i - 1].next >= high && sim_chance(&w->s, 800))
        end = w->t.batches[--i].next;
    if (end >= w->t.end)
        return;
    SIM_TRACE(&w->s, "is cut to %lld", (long long)end);
    SIM_CHECK(&w->s, !log_truncate(w->p.log, end), "cannot truncate");
    written_cut(&w->t, end);
    producers_truncated(&w->p);
    if (w->recovery_point > end)
        w->recovery_point = end;
    if (w->first_dirty > end)
        w->first_dirty = w->saved_dirty = end;
    total.cuts++;
}

static void delete_records(struct compaction *w)
{
    int64_t start = log_start_offset(w->p.log), high = log_high_watermark(w->p.log);
    int64_t to = sim_between(&w->s, start, start + (high - start) / 4);

    SIM_TRACE(&w->s, "begins at %lld", (long long)to);
    SIM_CHECK(&w->s, !log_raise_start(w->p.log, to), "cannot delete");
}

/* --- a move to another directory --- */

static void open_copy(struct compaction *w, struct partition *copy)
{
    struct log_open o = {
        .fs = &files, .dir = w->other_path, .config = w->config, .log_start = -1
    };
    struct why because = { "" };

    *copy = (struct partition){ .topic = &w->topic };
    SIM_CHECK(&w->s, !log_new(&o, &copy->log, &because), "the copy does not open: %s",
              because.text);
    log_set_owner(copy->log, copy);
    producers_opened(copy);
}

/* The log may begin inside its first batch, and so does then the copy. */
static err_t put_copied(struct partition *copy, const uint8_t *p, size_t n)
{
    err_t e = log_append_as_is(copy->log, p, n);
    struct head h;

    if (e != ERR_OUT_OF_RANGE || !head_parse(p, &h) || h.base > log_end_offset(copy->log))
        return e;
    e = log_restart_at(copy->log, h.base);
    return e ? e : log_append_as_is(copy->log, p, n);
}

static void copy_batches(struct compaction *w, struct partition *copy, int64_t end)
{
    int64_t start = log_start_offset(w->p.log), at;

    if (log_end_offset(copy->log) < start)
        SIM_CHECK(&w->s, !log_restart_at(copy->log, start), "the copy does not begin anew");
    producers_truncated(copy);
    while ((at = log_end_offset(copy->log)) < end) {
        OWNED_BUF bytes = { 0 };
        struct log_span s;

        SIM_CHECK(&w->s, !log_read(w->p.log, at, 1, w->t.end, true, &s) && s.n,
                  "cannot read at %lld", (long long)at);
        SIM_CHECK(&w->s, !fs_pread(&files, s.fd, buf_reserve(&bytes, s.n), s.n, s.position),
                  "cannot read the file at %lld", (long long)at);
        SIM_CHECK(&w->s, !put_copied(copy, bytes.p, s.n), "the copy takes nothing at %lld",
                  (long long)at);
        producers_followed(copy, bytes.p, s.n);
        log_span_done(&s);
    }
}

/* As broker/storage/moving.c does it. */
static void take_copy(struct compaction *w, struct partition *copy)
{
    const char *path = w->path;

    SIM_CHECK(&w->s, !producers_ready(copy), "producers of the copy cannot be read");
    SIM_CHECK(&w->s, !log_raise_start(copy->log, log_start_offset(w->p.log)), "cannot delete");
    log_set_high_watermark(copy->log, log_high_watermark(w->p.log));
    SIM_CHECK(&w->s, !log_close(w->p.log, false), "the log does not close");
    (void)fs_remove_tree(fs_posix(), path);
    if (!w->p.producers_ready)
        producer_state_move(&w->p.producers, &copy->producers);
    producer_state_done(&copy->producers);
    w->p.log = copy->log;
    w->p.producers_ready = true;
    w->p.producers_files = copy->producers_files;
    log_set_owner(w->p.log, &w->p);
    w->path = w->other_path;
    w->other_path = path;
    w->recovery_point = 0;
    total.copies++;
}

/* Some of it is copied, or all, and then the copy takes its place. What is left from the last time
 * may be of a log that was cleaned or cut since. */
static void move_replica(struct compaction *w)
{
    int64_t end = sim_chance(&w->s, 500) ? w->t.end
                                         : sim_between(&w->s, log_start_offset(w->p.log), w->t.end);
    struct partition copy;

    SIM_TRACE(&w->s, "is copied up to %lld", (long long)end);
    open_copy(w, &copy);
    if (!log_is_copy(w->p.log, copy.log)) {
        SIM_CHECK(&w->s, !log_restart_at(copy.log, log_start_offset(w->p.log)),
                  "the copy does not begin anew");
        producers_truncated(&copy);
    }
    copy_batches(w, &copy, end);
    if (end == w->t.end) {
        take_copy(w, &copy);
        return;
    }
    SIM_CHECK(&w->s, !log_close(copy.log, false), "the copy does not close");
    producer_state_done(&copy.producers);
}

/* --- what happens beside a cleaning, too --- */

static void act(struct compaction *w)
{
    int64_t what = sim_between(&w->s, 0, 99);

    if (what < 60)
        write_something(w);
    else if (what < 75)
        replicate(w);
    else if (what < 96)
        compaction_reader_step(w);
    else if (what < 98)
        truncate_log(w);
    else if (w->config.delete_)
        delete_records(w);
}

/* --- cleaning --- */

static err_t begin_cleaning(struct compaction *w, struct clean **ret)
{
    OWNED_MEM struct clean_producer *producers = NULL;
    struct clean_options o = { .now_ms = compaction_now_ms(w), .map_bytes_max = w->map_bytes_max };
    struct clean_state state;
    int64_t stable;

    SIM_CHECK(&w->s, !producers_last_stable(&w->p, &stable), "producers cannot be read");
    state = log_clean_state(w->p.log, w->first_dirty, stable, o.now_ms);
    if (w->first_dirty >= 0)
        w->first_dirty = state.first_dirty;
    o.producers = producers = cleaning_producers(&w->p, &o.producers_n);
    SIM_TRACE(&w->s, "cleaning [%lld, %lld), stable %lld", (long long)state.first_dirty,
              (long long)state.limit, (long long)stable);
    if (state.first_dirty >= state.limit)
        return ERR_AGAIN;
    w->touched = w->touched > state.limit ? w->touched : state.limit;
    return log_clean_begin(w->p.log, &state, &o, ret);
}

static void clean(struct compaction *w)
{
    bool dies = sim_chance(&w->s, 100);
    struct clean_result r;
    struct clean *c;
    err_t e;

    if (begin_cleaning(w, &c))
        return;
    while (sim_chance(&w->s, 400))
        act(w);
    e = log_clean_run(c);
    while (sim_chance(&w->s, 400))
        act(w);
    if (dies)
        changes_left = sim_between(&w->s, 1, 20);
    e = log_clean_end(w->p.log, c, e, &r);
    changes_left = changes_left ? -1 : 0;
    SIM_TRACE(&w->s, "cleaned up to %lld: %s", (long long)r.first_dirty, err_name(e));
    SIM_CHECK(&w->s, !e || e == ERR_STALE || e == ERR_NOT_FOUND || dies, "cleaning ends with %s",
              err_name(e));
    if (!e) {
        w->first_dirty = r.first_dirty;
        if (!dies)
            w->saved_dirty = r.first_dirty;
    }
    if (dies) {
        restart(w, false);
        total.deaths++;
    } else if (!e) {
        compaction_check_clean(w);
    }
    compaction_check(w);
    total.cleanings += !e;
}

/* --- a life --- */

static void pick_config(struct compaction *w)
{
    static const int64_t few[] = { 3, 8, 30, KEYS_MAX };

    w->keys = (int)few[sim_between(&w->s, 0, 3)];
    w->map_bytes_max = sim_chance(&w->s, 500) ? 1 : 1 << 16; /* 60 keys at least */
    w->ends = (int)sim_between(&w->s, 200, 900);
    w->config = log_config_default();
    w->config.segment_bytes = sim_between(&w->s, 300, 1500);
    w->config.index_interval_bytes = 200;
    w->config.compact = true;
    w->is_group = sim_chance(&w->s, 300);
    w->config.delete_ = !w->is_group && sim_chance(&w->s, 400);
    w->config.retention_ms = w->config.retention_bytes = -1;
    w->config.delete_retention_ms = sim_between(&w->s, 50, sim_chance(&w->s, 500) ? 400 : 2000);
    w->config.min_compaction_lag_ms = sim_chance(&w->s, 200) ? sim_between(&w->s, 1, 500) : 0;
}

static void step(struct compaction *w)
{
    pass_time(w);
    act(w);
    if (sim_chance(&w->s, 150))
        clean(w);
    if (sim_chance(&w->s, 20))
        move_replica(w);
    if (sim_chance(&w->s, 20))
        restart(w, sim_chance(&w->s, 300));
}

static char path[64], dirs[2][72]; /* of the log, and of a copy of it */

static void remove_files(void)
{
    for (int i = 0; i < 2; i++)
        (void)fs_remove_tree(fs_posix(), dirs[i]);
}

/* In memory if there is room. What a seed with its trace has left stays for who looks. */
static void make_path(bool verbose)
{
    const char *dir = access("/dev/shm", W_OK) ? "/tmp" : "/dev/shm";

    if (path[0])
        return;
    snprintf(path, sizeof(path), "%s/klamm-compaction-%d", dir, (int)getpid());
    for (int i = 0; i < 2; i++)
        snprintf(dirs[i], sizeof(dirs[i]), "%s-%d", path, i);
    if (!verbose)
        (void)atexit(remove_files);
}

static void begin(struct compaction *w, uint64_t seed, bool verbose)
{
    make_path(verbose);
    remove_files();
    memset(w, 0, sizeof(*w));
    sim_init(&w->s, seed, verbose);
    w->s.now_us = 1000000;
    w->path = dirs[0];
    w->other_path = dirs[1];
    w->first_dirty = w->saved_dirty = -1;
    w->p.topic = &w->topic;
    pick_config(w);
    written_init(&w->t);
    start(w, false, -1);
    compaction_reader_reset(w);
}

static uint64_t run(uint64_t seed, bool verbose)
{
    static struct compaction w;

    files_init();
    begin(&w, seed, verbose);
    for (int i = 0; i < STEPS; i++)
        step(&w);
    compaction_check(&w);
    sim_mix(&w.s, (uint64_t)w.t.end ^ (uint64_t)w.first_dirty << 32);
    stop(&w, false);
    remove_files();
    sim_done(&w.s);
    return w.s.hash;
}

static void totals(void)
{
    printf("  %lld records, %lld cleanings, %lld starts, %lld of them after a death in a cleaning, "
           "%lld cuts, %lld moves\n",
           (long long)total.records, (long long)total.cleanings, (long long)total.kills,
           (long long)total.deaths, (long long)total.cuts, (long long)total.copies);
}

int main(int argc, char **argv)
{
    return sim_main(argc, argv, "compaction_sim", run, totals);
}
