#include "tests/lib/test.h"

#include <fcntl.h>
#include <pthread.h>

#include "broker/log/aborted.h"
#include "broker/log/flusher.h"
#include "broker/log/files/names.h"
#include "common/clock.h"
#include "tests/lib/batches.h"

enum { DEADLINE_MS = 20000, SEGMENT = 4096, VALUE = 1000 };

/* Renames, and making directories and indexes of aborted transactions, wait while the test holds `gate`, and
 * end with `error`. */
struct slow_fs {
    struct fs fs;
    struct fs_ops ops;
    pthread_mutex_t gate;
    err_t error;
};

struct one {
    char *dir;
    struct slow_fs slow;
    struct loop *loop;
    struct flusher *flusher;
    struct log *log;
    int ended;
};

static err_t pass(struct fs *fs)
{
    struct slow_fs *s = container_of(fs, struct slow_fs, fs);
    err_t e;

    pthread_mutex_lock(&s->gate);
    e = s->error;
    pthread_mutex_unlock(&s->gate);
    return e;
}

static err_t slow_rename(struct fs *fs, const char *from, const char *to)
{
    err_t e = pass(fs);

    return e ? e : fs_rename(fs_posix(), from, to);
}

static err_t slow_mkdir(struct fs *fs, const char *path, mode_t mode)
{
    err_t e = pass(fs);

    return e ? e : fs_mkdir(fs_posix(), path, mode);
}

static err_t slow_open(struct fs *fs, const char *path, int flags, mode_t mode, int *ret_fd)
{
    err_t e = (flags & O_CREAT) && strstr(path, ".txnindex") ? pass(fs) : ERR_OK;

    return e ? e : fs_open(fs_posix(), path, flags, mode, ret_fd);
}

static void ended(void *arg, struct log *l, err_t e)
{
    (void)l;
    (void)e;
    ((struct one *)arg)->ended++;
}

/* `flusher`: whose threads make it. */
static void open_log_of(struct one *o, struct flusher *flusher)
{
    struct log_open with = { .fs = &o->slow.fs, .dir = o->dir, .config = log_config_default(),
                             .log_start = -1, .flusher = flusher };
    struct why because = { "" };

    with.config.segment_bytes = SEGMENT;
    with.config.file_delete_delay_ms = 0;
    assert_ok(log_new(&with, &o->log, &because));
}

static void open_log(struct one *o)
{
    open_log_of(o, NULL);
}

static struct one *start(void)
{
    struct one *o = mem_new(struct one);
    OWNED_MEM char *top = test_dir();

    o->dir = mem_printf("%s/t-0", top);
    o->slow.ops = *fs_posix()->ops;
    o->slow.ops.rename = slow_rename;
    o->slow.ops.mkdir = slow_mkdir;
    o->slow.ops.open = slow_open;
    o->slow.fs.ops = &o->slow.ops;
    pthread_mutex_init(&o->slow.gate, NULL);
    assert_ok(loop_new(&o->loop));
    assert_ok(flusher_new(o->loop, ended, o, &o->flusher));
    flusher_set_age(o->flusher, INT64_MAX / 4);
    open_log(o);
    log_set_flusher(o->log, o->flusher);
    return o;
}

static void stop(struct one *o, bool clean)
{
    assert_ok(log_close(o->log, clean));
    flusher_free(o->flusher);
    loop_free(o->loop);
    mem_free(o->dir);
    mem_free(o);
}

static err_t append(struct one *o)
{
    OWNED_BUF b = { 0 };
    struct log_appended ret;

    test_batch_put(&b, &(struct test_batch){ .count = 1, .value_bytes = VALUE, .timestamp = 1 });
    return log_append_leader(o->log, b.p, b.n, 0, 1, &ret);
}

static void turn_until_done(struct one *o)
{
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;

    do
        assert_ok(loop_turn(o->loop, 5));
    while (log_flushing(o->log) && clock_mono_ms() < deadline);
    assert_false(log_flushing(o->log));
}

static bool has(const struct one *o, int64_t base, enum file_kind kind, enum file_state state)
{
    return fs_exists(path_of(o->dir, base, kind, state).text);
}

/* Three batches fill a segment; the next file is made meanwhile. */
static void fill_first(struct one *o)
{
    for (int i = 0; i < 3; i++) {
        assert_ok(append(o));
        turn_until_done(o);
    }
    assert_true(has(o, INT64_MAX, FILE_LOG, FILE_CLEANED));
    assert_int_equal(log_settled_offset(o->log), 3);
}

static void a_segment_begins_while_its_device_hangs(void **state)
{
    struct one *o = start();

    (void)state;
    fill_first(o);
    pthread_mutex_lock(&o->slow.gate);
    for (int i = 3; i < 8; i++) { /* more than fits: the next one cannot begin yet */
        assert_ok(append(o));
        assert_ok(loop_turn(o->loop, 0));
        assert_int_equal(log_end_offset(o->log), i + 1);
        assert_int_equal(log_settled_offset(o->log), 3);
    }
    assert_false(has(o, 3, FILE_LOG, FILE_LIVE));
    pthread_mutex_unlock(&o->slow.gate);
    turn_until_done(o);
    assert_int_equal(log_settled_offset(o->log), 8);
    assert_true(has(o, 3, FILE_LOG, FILE_LIVE));
    assert_ok(append(o));
    turn_until_done(o);
    assert_true(has(o, 8, FILE_LOG, FILE_LIVE));
    log_set_flusher(o->log, NULL);
    assert_ok(log_close(o->log, true));
    assert_false(has(o, INT64_MAX, FILE_LOG, FILE_CLEANED));
    open_log(o);
    assert_int_equal(log_end_offset(o->log), 9);
    stop(o, true);
}

/* A process that dies has given no answer to what it takes with it. */
static void what_is_in_a_file_without_a_name_is_lost_with_the_process(void **state)
{
    struct one *o = start();

    (void)state;
    fill_first(o);
    o->slow.error = ERR_IO;
    assert_ok(append(o));
    turn_until_done(o);
    assert_true(log_broken(o->log));
    assert_int_equal(log_settled_offset(o->log), 3);
    assert_int_equal(append(o), ERR_IO);
    assert_ok(log_close(o->log, false));
    o->slow.error = ERR_OK;
    open_log(o);
    assert_int_equal(log_end_offset(o->log), 3);
    assert_false(has(o, INT64_MAX, FILE_LOG, FILE_CLEANED));
    stop(o, true);
}

static void a_log_takes_nothing_until_its_files_are_cut(void **state)
{
    struct one *o = start();

    (void)state;
    fill_first(o);
    for (int i = 0; i < 4; i++) {
        assert_ok(append(o));
        turn_until_done(o);
    }
    assert_true(has(o, 6, FILE_LOG, FILE_LIVE));
    pthread_mutex_lock(&o->slow.gate);
    assert_ok(log_assign_epoch(o->log, 1));
    assert_ok(log_truncate(o->log, 2));
    assert_int_equal(log_end_offset(o->log), 2);
    assert_int_equal(append(o), ERR_BUSY);
    assert_int_equal(log_truncate(o->log, 1), ERR_BUSY);
    pthread_mutex_unlock(&o->slow.gate);
    turn_until_done(o);
    assert_false(has(o, 3, FILE_LOG, FILE_LIVE) || has(o, 6, FILE_LOG, FILE_LIVE));
    assert_ok(append(o));
    turn_until_done(o);
    log_set_flusher(o->log, NULL);
    assert_ok(log_close(o->log, false));
    open_log(o);
    assert_int_equal(log_end_offset(o->log), 3);
    stop(o, true);
}

/* What removes files makes room, and is not held up by what wants some. */
static void a_full_disk_keeps_no_segment_from_being_removed(void **state)
{
    struct one *o = start();

    (void)state;
    fill_first(o);
    assert_ok(append(o));
    turn_until_done(o);
    o->slow.error = ERR_NO_SPACE; /* of the epochs' file: old segments are unlinked here */
    assert_ok(log_raise_start(o->log, 3));
    assert_int_equal(log_settled_start(o->log), 0);
    turn_until_done(o);
    assert_false(has(o, 0, FILE_LOG, FILE_LIVE) || log_broken(o->log));
    assert_int_equal(log_settled_start(o->log), 0);
    o->slow.error = ERR_OK;
    assert_ok(log_sync(o->log));
    assert_int_equal(log_settled_start(o->log), 3);
    stop(o, true);
}

/* Closed, and opened anew as one that is not there. */
static void make_anew(struct one *o)
{
    OWNED_MEM char *top = test_dir();

    log_set_flusher(o->log, NULL);
    assert_ok(log_close(o->log, false));
    mem_free(o->dir);
    o->dir = mem_printf("%s/u-0", top);
    open_log_of(o, o->flusher);
}

static void a_new_log_is_made_while_its_device_hangs(void **state)
{
    struct one *o = start();
    struct log_span span;

    (void)state;
    pthread_mutex_lock(&o->slow.gate);
    make_anew(o);
    for (int i = 0; i < 3; i++) {
        assert_ok(loop_turn(o->loop, 1));
        assert_int_equal(append(o), ERR_BUSY);
        assert_ok(log_read(o->log, 0, 100, INT64_MAX, true, &span));
        assert_int_equal(span.n, 0);
    }
    assert_false(fs_exists(o->dir));
    pthread_mutex_unlock(&o->slow.gate);
    turn_until_done(o);
    assert_ok(append(o));
    turn_until_done(o);
    log_set_flusher(o->log, NULL);
    assert_ok(log_close(o->log, false));
    open_log(o);
    assert_int_equal(log_end_offset(o->log), 1);
    stop(o, true);
}

static void a_new_log_waits_for_room_on_a_full_disk(void **state)
{
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;
    struct one *o = start();

    (void)state;
    o->slow.error = ERR_NO_SPACE;
    make_anew(o);
    turn_until_done(o);
    assert_int_equal(append(o), ERR_BUSY);
    o->slow.error = ERR_OK;
    while (log_may_append(o->log) && clock_mono_ms() < deadline)
        assert_ok(loop_turn(o->loop, 100));
    assert_ok(append(o));
    stop(o, true);
}

/* Nobody here knows what lies in its place. */
static void a_new_log_sets_aside_what_has_its_name(void **state)
{
    struct one *o = start();
    OWNED_MEM char *names = NULL, *file = NULL;
    char *slash;

    (void)state;
    pthread_mutex_lock(&o->slow.gate);
    make_anew(o);
    assert_ok(fs_mkdir(fs_posix(), o->dir, 0755));
    file = mem_printf("%s/mine", o->dir);
    assert_ok(fs_replace(fs_posix(), file, slice_make("x", 1), 0644));
    pthread_mutex_unlock(&o->slow.gate);
    turn_until_done(o);
    assert_ok(append(o));
    assert_false(fs_exists(file));
    slash = strrchr(o->dir, '/');
    *slash = '\0';
    assert_ok(fs_list(o->dir, &names));
    *slash = '/';
    assert_non_null(strstr(names + strlen(names) + 1, "-stray")); /* behind "u-0" */
    stop(o, true);
}

static size_t aborted_n(struct one *o)
{
    OWNED_BUF found = { 0 };

    assert_ok(log_aborted(o->log, 0, INT64_MAX, &found));
    return found.n / TXN_ENTRY;
}

static void an_aborted_transaction_is_known_before_its_file_is_there(void **state)
{
    struct one *o = start();

    (void)state;
    for (int i = 0; i < 3; i++)
        assert_ok(append(o));
    pthread_mutex_lock(&o->slow.gate);
    assert_int_equal(aborted_n(o), 0);
    assert_ok(log_note_aborted(o->log, &(struct aborted_txn){ 7, 0, 1, 1 }));
    assert_ok(log_note_aborted(o->log, &(struct aborted_txn){ 7, 2, 2, 2 }));
    assert_ok(loop_turn(o->loop, 1));
    assert_int_equal(aborted_n(o), 2);
    assert_false(has(o, 0, FILE_TXNINDEX, FILE_LIVE));
    assert_ok(log_truncate(o->log, 2));
    assert_int_equal(aborted_n(o), 1);
    pthread_mutex_unlock(&o->slow.gate);
    turn_until_done(o);
    assert_int_equal(aborted_n(o), 1);
    assert_int_equal(fs_size(path_of(o->dir, 0, FILE_TXNINDEX, FILE_LIVE).text), TXN_ENTRY);
    assert_ok(log_note_aborted(o->log, &(struct aborted_txn){ 8, 2, 2, 2 }));
    assert_int_equal(fs_size(path_of(o->dir, 0, FILE_TXNINDEX, FILE_LIVE).text), 2 * TXN_ENTRY);
    stop(o, true);
}

TEST_MAIN(TEST(a_segment_begins_while_its_device_hangs),
          TEST(what_is_in_a_file_without_a_name_is_lost_with_the_process),
          TEST(a_log_takes_nothing_until_its_files_are_cut),
          TEST(a_full_disk_keeps_no_segment_from_being_removed),
          TEST(a_new_log_is_made_while_its_device_hangs), TEST(a_new_log_waits_for_room_on_a_full_disk),
          TEST(a_new_log_sets_aside_what_has_its_name),
          TEST(an_aborted_transaction_is_known_before_its_file_is_there))
