#include "broker/log/log_write.h"

#include "broker/log/files/head.h"
#include "broker/log/files/names.h"
#include "tests/lib/batches.h"
#include "tests/lib/fault_fs.h"
#include "tests/lib/test.h"

enum { EPOCH = 3, NOW_MS = 1000000, RECORDS = 2, VALUE_BYTES = 100, SEGMENT_BYTES = 1000 };

/* The log has one batch, and `next` continues it. */
struct fixture {
    struct fault_fs files;
    char *dir;
    struct log *log;
    struct buf next;
    struct log_client_batch batch;
    struct log_write write;
    int64_t size;
};

static void put_batch(struct buf *out, int64_t base, int32_t epoch)
{
    test_batch_put(out, &(struct test_batch){ .base = base, .count = RECORDS, .epoch = epoch,
                                              .timestamp = NOW_MS, .value_bytes = VALUE_BYTES });
}

static void open_log(struct fixture *f)
{
    struct log_open o = { .fs = &f->files.fs, .dir = f->dir, .config = log_config_default(),
                          .log_start = -1 };
    struct why because = { "" };

    o.config.segment_bytes = SEGMENT_BYTES;
    o.config.index_interval_bytes = 0;
    assert_ok(log_new(&o, &f->log, &because));
}

static int set_up(void **state)
{
    struct fixture *f = mem_new(struct fixture);
    OWNED_BUF first = { 0 };

    fault_fs_init(&f->files);
    f->dir = test_dir();
    open_log(f);
    put_batch(&first, 0, EPOCH);
    assert_ok(log_append_as_is(f->log, first.p, first.n));
    f->size = (int64_t)first.n;
    put_batch(&f->next, RECORDS, EPOCH);
    f->batch = (struct log_client_batch){ .p = f->next.p, .n = f->next.n };
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    assert_ok(log_close(f->log, false));
    fault_fs_done(&f->files);
    buf_done(&f->next);
    mem_free(f->dir);
    mem_free(f);
    return 0;
}

static void begin_write(struct fixture *f, int32_t epoch)
{
    assert_ok(log_write_begin_leader(f->log, &f->batch, 1, epoch, NOW_MS, &f->write));
}

static int64_t get_file_size(const struct fixture *f)
{
    return fs_size(path_of(f->dir, 0, FILE_LOG, FILE_LIVE).text);
}

static void assert_batches(const struct fixture *f, int64_t n)
{
    struct log_span span;

    assert_int_equal(log_end_offset(f->log), n * RECORDS);
    assert_int_equal(log_size_bytes(f->log), n * f->size);
    assert_ok(log_read(f->log, 0, SEGMENT_BYTES, INT64_MAX, true, &span));
    assert_int_equal(span.n, n * f->size);
    log_span_done(&span);
    log_check(f->log);
}

static void tear_next_write(struct fixture *f, err_t error)
{
    f->files.fail_at = f->files.calls + 1;
    f->files.error = error;
    f->files.torn = HEAD_BYTES + 1;
}

static void a_write_is_invisible_until_its_end(void **state)
{
    struct fixture *f = *state;

    begin_write(f, EPOCH);
    assert_int_equal(f->batch.ret.base_offset, RECORDS);
    assert_int_equal(get_file_size(f), f->size);
    log_write_run(&f->write);
    assert_int_equal(get_file_size(f), 2 * f->size);
    assert_batches(f, 1);
    assert_ok(log_write_end(f->log, &f->write));
    assert_batches(f, 2);
}

static void a_flush_during_a_write_does_not_cover_it(void **state)
{
    struct fixture *f = *state;

    begin_write(f, EPOCH);
    assert_ok(log_sync(f->log));
    log_write_run(&f->write);
    assert_ok(log_write_end(f->log, &f->write));
    assert_int_equal(log_recovery_point(f->log), RECORDS);
    assert_ok(log_sync(f->log));
    assert_int_equal(log_recovery_point(f->log), 2 * RECORDS);
}

static void a_write_survives_the_closing_of_files(void **state)
{
    struct fixture *f = *state;

    begin_write(f, EPOCH);
    log_close_files(f->log);
    log_write_run(&f->write);
    assert_ok(log_write_end(f->log, &f->write));
    assert_batches(f, 2);
}

static void retention_does_not_remove_the_segment_of_a_write(void **state)
{
    struct fixture *f = *state;
    int64_t later_ms = NOW_MS + 2 * log_config(f->log)->retention_ms, freed;

    begin_write(f, EPOCH);
    assert_int_equal(log_retain(f->log, later_ms, RECORDS, &freed), ERR_BUSY);
    assert_int_equal(freed, 0);
    log_write_run(&f->write);
    assert_ok(log_write_end(f->log, &f->write));
    assert_batches(f, 2);
}

static void a_failed_write_leaves_neither_bytes_nor_its_epoch(void **state)
{
    struct fixture *f = *state;

    begin_write(f, EPOCH + 1);
    tear_next_write(f, ERR_NO_SPACE);
    log_write_run(&f->write);
    assert_int_equal(log_write_end(f->log, &f->write), ERR_NO_SPACE);
    assert_batches(f, 1);
    assert_int_equal(get_file_size(f), f->size);
    assert_int_equal(log_last_epoch(f->log), EPOCH);
    assert_ok(log_append_leader_many(f->log, &f->batch, 1, EPOCH + 1, NOW_MS));
    assert_batches(f, 2);
}

static void a_torn_write_that_cannot_be_removed_breaks_the_log(void **state)
{
    struct fixture *f = *state;

    begin_write(f, EPOCH);
    tear_next_write(f, ERR_IO);
    f->files.dead = true;
    log_write_run(&f->write);
    f->files.dead = false;
    assert_int_equal(log_write_end(f->log, &f->write), ERR_IO);
    assert_true(log_broken(f->log));
    assert_batches(f, 1);
    assert_int_equal(log_write_begin_leader(f->log, &f->batch, 1, EPOCH, NOW_MS, &f->write), ERR_IO);
    assert_ok(log_close(f->log, false));
    open_log(f);
    assert_batches(f, 1);
    assert_int_equal(get_file_size(f), f->size);
}

static void a_follower_writes_only_batches_with_valid_checksums(void **state)
{
    struct fixture *f = *state;

    f->next.p[f->next.n - 1] ^= 1;
    assert_true(log_write_begin_follower(f->log, f->next.p, f->next.n, &f->write));
    log_write_run(&f->write);
    assert_int_equal(get_file_size(f), f->size);
    assert_int_equal(log_write_end(f->log, &f->write), ERR_CORRUPT);
    assert_batches(f, 1);

    f->next.p[f->next.n - 1] ^= 1;
    assert_true(log_write_begin_follower(f->log, f->next.p, f->next.n, &f->write));
    log_write_run(&f->write);
    assert_ok(log_write_end(f->log, &f->write));
    assert_batches(f, 2);
}

static void unverified_batches_change_neither_the_epoch_nor_the_segment(void **state)
{
    struct fixture *f = *state;
    OWNED_BUF other_epoch = { 0 };
    int calls = f->files.calls;

    put_batch(&other_epoch, RECORDS, EPOCH + 1);
    assert_false(log_write_begin_follower(f->log, other_epoch.p, other_epoch.n, &f->write));
    for (int64_t n = 2; f->next.n < SEGMENT_BYTES; n++)
        put_batch(&f->next, n * RECORDS, EPOCH);
    assert_false(log_write_begin_follower(f->log, f->next.p, f->next.n, &f->write));
    assert_int_equal(f->files.calls, calls);
    assert_int_equal(log_last_epoch(f->log), EPOCH);
    assert_ok(log_append_as_is(f->log, other_epoch.p, other_epoch.n));
    assert_batches(f, 2);
}

#define WITH_LOG(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN(WITH_LOG(a_write_is_invisible_until_its_end), WITH_LOG(a_flush_during_a_write_does_not_cover_it),
          WITH_LOG(a_write_survives_the_closing_of_files),
          WITH_LOG(retention_does_not_remove_the_segment_of_a_write),
          WITH_LOG(a_failed_write_leaves_neither_bytes_nor_its_epoch),
          WITH_LOG(a_torn_write_that_cannot_be_removed_breaks_the_log),
          WITH_LOG(a_follower_writes_only_batches_with_valid_checksums),
          WITH_LOG(unverified_batches_change_neither_the_epoch_nor_the_segment))
