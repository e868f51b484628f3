#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "broker/log/log_internal.h"
#include "common/endian.h"
#include "tests/lib/batches.h"
#include "tests/lib/wait.h"

enum { FILES = 128, LOGS = 100, VALUE = 1000, SEGMENT = 4096, PROC_BYTES_MAX = 1 << 24 };

/* Counts descriptors, and can pretend that none is left or that files cannot be mapped. */
struct counting_fs {
    struct fs fs;
    struct fs_ops ops;
    atomic_int open, peak;
    atomic_bool exhausted, unmappable;
};

struct logs {
    char *dir;
    struct counting_fs counting;
    struct loop *loop;
    struct file_cache *cache;
    struct flusher *flusher;
    struct log *log[LOGS];
    int n;
    err_t error; /* the last one that the flusher reported */
};

static atomic_bool writeback_has_failed;

/* Stands in for the kernel, which reports the failure only to the mapping's open file. */
int msync(void *address, size_t n, int flags)
{
    if (!atomic_load(&writeback_has_failed))
        return (int)syscall(SYS_msync, address, n, flags);
    errno = EIO;
    return -1;
}

/* A file that is open for writing only cannot be mapped. */
static err_t open_counted(struct fs *fs, const char *path, int flags, mode_t mode, int *ret_fd)
{
    struct counting_fs *c = container_of(fs, struct counting_fs, fs);
    int now;
    err_t e;

    if (c->exhausted)
        return err_from_errno(EMFILE);
    if (c->unmappable && strstr(path, ".log"))
        flags = (flags & ~O_ACCMODE) | O_WRONLY;
    e = fs_open(fs_posix(), path, flags, mode, ret_fd);
    assert_int_not_equal(e, ERR_NOMEM);
    now = e ? 0 : ++c->open;
    if (now > c->peak)
        c->peak = now;
    return e;
}

static err_t close_counted(struct fs *fs, int fd)
{
    container_of(fs, struct counting_fs, fs)->open--;
    return fs_close(fs_posix(), fd);
}

static void note_end(void *arg, struct log *l, err_t e)
{
    (void)l;
    if (e)
        ((struct logs *)arg)->error = e;
}

static bool has_work(const struct logs *all)
{
    for (int i = 0; i < all->n; i++)
        if (log_flushing(all->log[i]))
            return true;
    return false;
}

static bool is_flushed(const struct logs *all)
{
    for (int i = 0; i < all->n; i++)
        if (log_recovery_point(all->log[i]) < log_end_offset(all->log[i]))
            return false;
    return true;
}

static struct logs *start_logs(int n, bool unmappable)
{
    struct logs *all = mem_new(struct logs);
    struct rlimit limit;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = FILES;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    all->dir = test_dir();
    all->counting.ops = *fs_posix()->ops;
    all->counting.ops.open = open_counted;
    all->counting.ops.close = close_counted;
    all->counting.fs.ops = &all->counting.ops;
    all->counting.unmappable = unmappable;
    all->cache = file_cache_new();
    assert_ok(loop_new(&all->loop));
    assert_ok(flusher_new(all->loop, note_end, all, &all->flusher));
    flusher_set_cache(all->flusher, all->cache);
    flusher_set_age(all->flusher, INT64_MAX / 4);
    for (; all->n < n; all->n++) {
        OWNED_MEM char *dir = mem_printf("%s/t-%d", all->dir, all->n);
        struct log_open o = { .fs = &all->counting.fs, .dir = dir, .config = log_config_default(),
                              .log_start = -1, .flusher = all->flusher };

        o.config.segment_bytes = SEGMENT;
        assert_ok(log_new(&o, &all->log[all->n], NULL));
    }
    TURN_UNTIL(all->loop, !has_work(all));
    return all;
}

static int count_pins(const struct logs *all)
{
    OWNED_BUF maps = { 0 };
    int n = 0;

    assert_ok(fs_read_proc("/proc/self/maps", PROC_BYTES_MAX, &maps));
    for (const char *at = buf_text(&maps); (at = strstr(at, all->dir)); at++)
        n++;
    return n;
}

static void stop_logs(struct logs *all)
{
    for (int i = 0; i < all->n; i++)
        assert_ok(log_close(all->log[i], false));
    assert_int_equal(all->counting.open, 0);
    assert_int_equal(count_pins(all), 0);
    flusher_free(all->flusher);
    file_cache_free(all->cache);
    loop_free(all->loop);
    mem_free(all->dir);
    mem_free(all);
}

static err_t append_one(struct log *l)
{
    OWNED_BUF b = { 0 };
    struct log_appended at;

    test_batch_put(&b, &(struct test_batch){ .value_bytes = VALUE, .timestamp = 1 });
    return log_append_leader(l, b.p, b.n, 0, 1, &at);
}

static void append_to_all(struct logs *all)
{
    for (int i = 0; i < all->n; i++)
        assert_ok(append_one(all->log[i]));
    TURN_UNTIL(all->loop, !has_work(all));
}

static void flush_all(struct logs *all)
{
    for (int i = 0; i < all->n; i++)
        log_set_eager(all->log[i], true);
    TURN_UNTIL(all->loop, is_flushed(all) && !has_work(all));
}

static void check_span(struct log_span *span, int64_t offset)
{
    uint8_t base[8];

    assert_ok(fs_pread(fs_posix(), span->fd, base, sizeof(base), span->position));
    assert_int_equal(be64_get(base), offset);
    log_span_done(span);
}

static void check_records(struct log *l)
{
    struct log_span span;

    for (int64_t offset = 0; offset < log_end_offset(l); offset++) {
        assert_ok(log_read(l, offset, 1, INT64_MAX, true, &span));
        check_span(&span, offset);
    }
}

static void logs_share_half_of_the_limit(void **state)
{
    struct logs *all = start_logs(LOGS, false);

    (void)state;
    for (int round = 0; round < 4; round++) /* the last one rolls */
        append_to_all(all);
    flush_all(all);
    for (int i = 0; i < LOGS; i++)
        check_records(all->log[i]);
    assert_in_range(all->counting.open, FILES / 4, FILES / 2);
    assert_in_range(all->counting.peak, 0, FILES * 3 / 4);
    assert_ok(all->error);
    stop_logs(all);
}

/* A new segment's file cannot be opened again before a chore has renamed it. */
static void many_logs_roll_at_once(void **state)
{
    struct logs *all = start_logs(LOGS, false);

    (void)state;
    for (int round = 0; round < 3; round++)
        append_to_all(all);
    for (int i = 0; i < 2 * LOGS; i++) /* chores begin at the end of the turn */
        assert_ok(append_one(all->log[i % LOGS]));
    for (int i = 0; i < LOGS; i++) {
        TURN_UNTIL(all->loop, !has_work(all));
        assert_ok(append_one(all->log[i]));
        assert_true(log_floor(all->log[i], INT64_MAX) > 0);
        check_records(all->log[i]);
    }
    assert_in_range(all->counting.peak, 0, FILES * 3 / 4);
    assert_ok(all->error);
    stop_logs(all);
}

static void many_unflushed_segments_are_flushed_in_parts(void **state)
{
    struct logs *all = start_logs(1, false);

    (void)state;
    for (int i = 0; i < 3 * FILES; i++)
        append_to_all(all);
    assert_int_equal(log_recovery_point(all->log[0]), 0);
    flush_all(all);
    check_records(all->log[0]);
    assert_in_range(all->counting.peak, 0, FILES * 3 / 4);
    assert_in_range(count_pins(all), 0, 1);
    stop_logs(all);
}

static void a_writeback_error_of_a_closed_file_breaks_its_log(void **state)
{
    struct logs *all = start_logs(LOGS, false);

    (void)state;
    append_to_all(all);
    assert_in_range(count_pins(all), LOGS - all->counting.open, LOGS);
    writeback_has_failed = true;
    log_set_eager(all->log[0], true);
    TURN_UNTIL(all->loop, all->error);
    writeback_has_failed = false;
    assert_int_equal(all->error, ERR_IO);
    assert_true(log_broken(all->log[0]));
    assert_int_equal(log_recovery_point(all->log[0]), 0);
    stop_logs(all);
}

static void files_that_cannot_be_pinned_are_flushed_before_they_are_closed(void **state)
{
    struct logs *all = start_logs(LOGS, true);
    int appended = 0;

    (void)state;
    while (appended < LOGS && !append_one(all->log[appended]))
        appended++;
    assert_in_range(appended, FILES / 4, all->counting.open);
    assert_int_equal(append_one(all->log[appended]), ERR_NOMEM);
    for (; appended < LOGS; appended++) {
        int unflushed = 0;

        TURN_UNTIL(all->loop, !append_one(all->log[appended]));
        for (int i = 0; i <= appended; i++)
            unflushed += !log_recovery_point(all->log[i]) && !log_flushing(all->log[i]);
        assert_in_range(unflushed, 0, all->counting.open);
    }
    assert_int_equal(count_pins(all), 0);
    assert_ok(all->error);
    stop_logs(all);
}

static void spans_stay_readable_and_are_bounded(void **state)
{
    struct logs *all = start_logs(LOGS, false);
    struct log_span spans[LOGS], first;

    (void)state;
    append_to_all(all);
    for (int i = 0; i < LOGS; i++) {
        assert_ok(log_read(all->log[i], 0, SEGMENT, INT64_MAX, false, &spans[i]));
        assert_int_equal(spans[i].n > 0, i < FILES / 4);
    }
    assert_ok(log_read(all->log[LOGS - 1], 0, SEGMENT, INT64_MAX, true, &first));
    append_to_all(all);
    check_span(&first, 0);
    for (int i = 0; i < FILES / 4; i++)
        check_span(&spans[i], 0);
    assert_ok(log_read(all->log[LOGS - 1], 0, SEGMENT, INT64_MAX, false, &first));
    check_span(&first, 0);
    stop_logs(all);
}

static void logs_work_in_the_last_quarter_of_the_limit(void **state)
{
    struct logs *all = start_logs(LOGS, false);
    int others[FILES], n = 0;

    (void)state;
    for (int round = 0; round < 8; round++) {
        while ((others[n] = dup(0)) >= 0 && others[n] < FILES * 3 / 4)
            n++;
        close(others[n]);
        append_to_all(all);
    }
    assert_in_range(n, FILES / 2, FILES * 3 / 4);
    flush_all(all);
    assert_in_range(all->counting.open, 1, FILES / 4);
    assert_ok(all->error);
    while (n)
        close(others[--n]);
    stop_logs(all);
}

static void a_lack_of_descriptors_breaks_no_log(void **state)
{
    struct logs *all = start_logs(LOGS, false);
    struct log *closed = all->log[0], *open = all->log[LOGS - 1];
    struct log_span span;

    (void)state;
    append_to_all(all);
    append_to_all(all);
    assert_ok(log_sync(open));
    check_records(open);
    all->counting.exhausted = true;
    assert_ok(log_assign_epoch(open, 1));
    assert_ok(log_raise_start(open, 1)); /* a chore writes the epochs */
    log_set_eager(closed, true);
    assert_int_equal(append_one(closed), ERR_NOMEM);
    assert_int_equal(log_read(closed, 0, 1, INT64_MAX, true, &span), ERR_NOMEM);
    assert_int_equal(log_truncate(closed, 1), ERR_NOMEM);
    assert_ok(loop_turn(all->loop, 0));
    TURN_UNTIL(all->loop, !has_work(all));
    assert_int_equal(log_settled_start(open), 0);
    assert_int_equal(log_recovery_point(closed), 0);
    all->counting.exhausted = false;
    TURN_UNTIL(all->loop, log_settled_start(open) == 1 && log_recovery_point(closed) == 2);
    assert_ok(append_one(closed));
    check_records(closed);
    assert_ok(all->error);
    stop_logs(all);
}

TEST_MAIN(TEST(logs_share_half_of_the_limit), TEST(many_logs_roll_at_once),
          TEST(many_unflushed_segments_are_flushed_in_parts),
          TEST(a_writeback_error_of_a_closed_file_breaks_its_log),
          TEST(files_that_cannot_be_pinned_are_flushed_before_they_are_closed),
          TEST(spans_stay_readable_and_are_bounded), TEST(logs_work_in_the_last_quarter_of_the_limit),
          TEST(a_lack_of_descriptors_breaks_no_log))
