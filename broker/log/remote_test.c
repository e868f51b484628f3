#include "tests/lib/test.h"

#include <stdio.h>
#include <unistd.h>

#include "broker/log/remote.h"
#include "common/clock.h"
#include "tests/lib/batches.h"

/* Each segment has one batch, and the number of the segment is its epoch. */
enum { SEGMENTS = 4, RECORDS = 10, END = SEGMENTS * RECORDS, VALUE_BYTES = 100, NOW_MS = 1000000 };

struct fixture {
    char *dir;
    struct log_open open;
    struct log *log;
};

static void append_batch(struct log *l, int32_t epoch)
{
    OWNED_BUF b = { 0 };

    test_batch_put(&b, &(struct test_batch){ log_end_offset(l), RECORDS, epoch, NOW_MS, VALUE_BYTES, 0 });
    assert_ok(log_append_as_is(l, b.p, b.n));
}

static int open_fixture(void **state)
{
    OWNED_MEM char *top = test_dir();
    struct fixture *f = *state = mem_new(struct fixture);

    f->dir = mem_printf("%s/t-0", top);
    f->open = (struct log_open){ .fs = fs_posix(), .dir = f->dir, .config = log_config_default(),
                                 .log_start = -1 };
    f->open.config.segment_bytes = RECORDS * VALUE_BYTES * 3 / 2;
    f->open.config.remote_generation = 1;
    f->open.config.local_retention_bytes = 0;
    f->open.config.local_retention_ms = -1;
    assert_ok(log_new(&f->open, &f->log, NULL));
    for (int32_t i = 0; i < SEGMENTS; i++)
        append_batch(f->log, i);
    log_set_high_watermark(f->log, END - 1);
    return 0;
}

static int close_fixture(void **state)
{
    struct fixture *f = *state;

    assert_ok(log_close(f->log, false));
    mem_free(f->dir);
    mem_free(f);
    return 0;
}

static void reopen_log(struct fixture *f, bool clean)
{
    assert_ok(log_close(f->log, clean));
    f->open.clean = clean;
    assert_ok(log_new(&f->open, &f->log, NULL));
}

static void drop_uploaded(struct log *l, int64_t uploaded)
{
    int64_t freed;

    log_set_uploaded(l, uploaded);
    assert_ok(log_retain(l, NOW_MS, log_high_watermark(l), &freed));
}

static void retain_at(struct log *l, int64_t now_ms)
{
    int64_t freed;

    log_set_high_watermark(l, log_end_offset(l) - 1);
    assert_ok(log_retain(l, now_ms, log_high_watermark(l), &freed));
}

#define assert_offsets(l, start, local_start, end)                                                           \
    do {                                                                                                     \
        assert_int_equal(log_start_offset(l), start);                                                        \
        assert_int_equal(log_local_start_offset(l), local_start);                                            \
        assert_int_equal(log_end_offset(l), end);                                                            \
    } while (0)

static void assert_epochs_kept(const struct log *l)
{
    for (int64_t at = log_start_offset(l); at < log_end_offset(l); at++)
        assert_int_equal(log_epoch_of(l, at), at / RECORDS);
}

static void local_retention_waits_for_the_upload(void **state)
{
    struct log *l = ((struct fixture *)*state)->log;
    struct log_span span;

    drop_uploaded(l, RECORDS - 1);
    assert_offsets(l, 0, 0, END);
    assert_int_equal(log_find_awaited_end(l), 30);
    drop_uploaded(l, 25);
    assert_offsets(l, 0, 20, END);
    assert_int_equal(log_find_awaited_end(l), 30);
    assert_int_equal(log_read(l, 19, 1, END, true, &span), ERR_OUT_OF_RANGE);
    drop_uploaded(l, 30);
    assert_offsets(l, 0, 30, END);
    assert_int_equal(log_find_awaited_end(l), 0);
    assert_epochs_kept(l);
}

static void remote_records_expire_first_when_uploads_are_disabled(void **state)
{
    struct fixture *f = *state;

    drop_uploaded(f->log, 20);
    f->open.config.remote_copy_disabled = true;
    f->open.config.retention_ms = 1;
    reopen_log(f, true);
    retain_at(f->log, 2LL * NOW_MS);
    assert_offsets(f->log, 0, 20, END);
    assert_ok(log_raise_start(f->log, 20));
    retain_at(f->log, 2LL * NOW_MS);
    assert_offsets(f->log, 30, 30, END);
}

static void a_future_timestamp_does_not_keep_an_uploaded_segment(void **state)
{
    enum { HOUR_MS = 3600 * 1000 };
    struct fixture *f = *state;
    int64_t now_ms = clock_wall_ms();
    OWNED_BUF b = { 0 };

    f->open.config.local_retention_bytes = -1;
    f->open.config.local_retention_ms = f->open.config.retention_ms = HOUR_MS;
    reopen_log(f, true);
    test_batch_put(&b, &(struct test_batch){ END, RECORDS, SEGMENTS, 2 * now_ms, VALUE_BYTES, 0 });
    assert_ok(log_append_as_is(f->log, b.p, b.n));
    append_batch(f->log, SEGMENTS);
    log_set_uploaded(f->log, END + RECORDS);
    retain_at(f->log, now_ms);
    assert_offsets(f->log, 0, END, END + 2 * RECORDS);
    retain_at(f->log, now_ms + 2LL * HOUR_MS);
    assert_offsets(f->log, 0, END + RECORDS, END + 2 * RECORDS);
}

static void the_start_and_the_epochs_survive_a_restart(void **state)
{
    struct fixture *f = *state;

    drop_uploaded(f->log, 20);
    reopen_log(f, false);
    assert_offsets(f->log, 0, 20, END);
    assert_epochs_kept(f->log);
    assert_ok(log_raise_start(f->log, 15));
    reopen_log(f, true);
    assert_offsets(f->log, 15, 20, END);
    assert_epochs_kept(f->log);
    assert_ok(log_raise_start(f->log, 25));
    reopen_log(f, false);
    assert_offsets(f->log, 25, 25, END);
}

static void a_lost_start_falls_back_to_the_checkpoint(void **state)
{
    static const char *const garbled[] = { "", "0\n1 1", "1\n1 12\n", "0\n1 -1\n", "0\n1 12\nx" };
    struct fixture *f = *state;
    OWNED_MEM char *path = mem_printf("%s/%s", f->dir, LOG_REMOTE_FILE);

    drop_uploaded(f->log, 20);
    assert_ok(log_raise_start(f->log, 12));
    assert_int_equal(unlink(path), 0);
    reopen_log(f, true);
    assert_offsets(f->log, 0, 20, END);
    f->open.log_start = 5;
    for (size_t i = 0; i < ARRAY_LEN(garbled); i++) {
        FILE *file = fopen(path, "w");

        assert_true(file && fputs(garbled[i], file) >= 0 && fclose(file) == 0);
        reopen_log(f, true);
        assert_offsets(f->log, 5, 20, END);
    }
}

static void a_new_generation_has_no_remote_records(void **state)
{
    struct fixture *f = *state;

    drop_uploaded(f->log, 10);
    f->open.config.remote_generation++;
    reopen_log(f, true);
    assert_offsets(f->log, 10, 10, END);
    log_set_high_watermark(f->log, END - 1);
    drop_uploaded(f->log, 20);
    log_set_uploaded(f->log, 30);
    f->open.config.remote_generation++;
    log_reconfigure(f->log, &f->open.config);
    assert_ok(log_retain(f->log, NOW_MS, END - 1, &(int64_t){ 0 }));
    assert_offsets(f->log, 20, 20, END);
    reopen_log(f, false);
    assert_offsets(f->log, 20, 20, END);
}

static void a_truncation_below_the_local_start_keeps_the_history(void **state)
{
    struct fixture *f = *state;

    drop_uploaded(f->log, 30);
    assert_ok(log_truncate(f->log, 20));
    assert_offsets(f->log, 0, 20, 20);
    assert_int_equal(log_last_epoch(f->log), 1);
    append_batch(f->log, 2);
    append_batch(f->log, 3);
    /* The new records are not the uploaded ones. */
    assert_ok(log_retain(f->log, NOW_MS, END - 1, &(int64_t){ 0 }));
    reopen_log(f, false);
    assert_offsets(f->log, 0, 20, END);
    assert_epochs_kept(f->log);
    assert_ok(log_truncate(f->log, 0));
    assert_offsets(f->log, 0, 0, 0);
    assert_int_equal(log_last_epoch(f->log), -1);
}

static void a_remote_restart_installs_the_history(void **state)
{
    struct epoch_entry entries[] = { { 1, 0 }, { 5, 45 }, { 6, 70 }, { 9, 100 } };
    struct epochs epochs = { .entries = entries, .n = ARRAY_LEN(entries) };
    struct fixture *f = *state;

    assert_ok(log_restart_remote(f->log, 100, &(struct log_history){ .start = 50, .epochs = &epochs }));
    for (int i = 0; i < 2; i++) {
        assert_offsets(f->log, 50, 100, 100);
        assert_int_equal(log_high_watermark(f->log), 100);
        assert_int_equal(log_epoch_of(f->log, 50), 5);
        assert_int_equal(log_last_epoch(f->log), 6);
        reopen_log(f, false);
    }
    assert_ok(log_restart_at(f->log, 200));
    reopen_log(f, false);
    assert_offsets(f->log, 200, 200, 200);
}

static void the_generation_is_stored_before_the_first_segment_is_dropped(void **state)
{
    struct fixture *f = *state;

    drop_uploaded(f->log, 10);
    f->open.config.remote_generation++;
    reopen_log(f, false);
    assert_offsets(f->log, 10, 10, END);
}

static void a_checkpoint_ahead_of_the_file_leaves_no_hole(void **state)
{
    struct fixture *f = *state;

    drop_uploaded(f->log, 10);
    f->open.log_start = 25;
    reopen_log(f, false);
    assert_offsets(f->log, 25, 25, END);
}

static void a_jump_of_the_local_start_is_checkpointed_after_a_flush(void **state)
{
    struct log *l = ((struct fixture *)*state)->log;

    drop_uploaded(l, 20);
    assert_int_equal(log_limit_promise(l, log_recovery_point(l)), 0);
    assert_ok(log_sync(l));
    assert_int_equal(log_limit_promise(l, log_recovery_point(l)), END);
    assert_ok(log_restart_remote(l, 100, &(struct log_history){ .start = 50, .epochs = log_epochs(l) }));
    assert_int_equal(log_limit_promise(l, log_high_watermark(l)), 50);
    assert_ok(log_sync(l));
    assert_int_equal(log_limit_promise(l, log_high_watermark(l)), 100);
}

#define LOG_TEST(name) cmocka_unit_test_setup_teardown(name, open_fixture, close_fixture)

TEST_MAIN(LOG_TEST(local_retention_waits_for_the_upload),
          LOG_TEST(remote_records_expire_first_when_uploads_are_disabled),
          LOG_TEST(a_future_timestamp_does_not_keep_an_uploaded_segment),
          LOG_TEST(the_start_and_the_epochs_survive_a_restart),
          LOG_TEST(a_lost_start_falls_back_to_the_checkpoint),
          LOG_TEST(a_new_generation_has_no_remote_records),
          LOG_TEST(a_truncation_below_the_local_start_keeps_the_history),
          LOG_TEST(a_remote_restart_installs_the_history),
          LOG_TEST(the_generation_is_stored_before_the_first_segment_is_dropped),
          LOG_TEST(a_checkpoint_ahead_of_the_file_leaves_no_hole),
          LOG_TEST(a_jump_of_the_local_start_is_checkpointed_after_a_flush))
