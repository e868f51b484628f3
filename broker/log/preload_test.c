#include "tests/lib/test.h"

#include <fcntl.h>
#include <unistd.h>

#include "broker/log/aborted.h"
#include "broker/log/log.h"
#include "broker/log/files/preload.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/fs_memory.h"
#include "tests/lib/batches.h"
#include "tests/lib/cold.h"

enum { DEADLINE_MS = 20000, BATCHES = 400, VALUE_BYTES = 5000, SEGMENT_BYTES = 1024 * 1024 };

struct reader {
    struct preload_wait wait;
    int told;
};

static void count(struct preload_wait *w)
{
    container_of(w, struct reader, wait)->told++;
}

static void await(struct loop *loop, const struct reader *r, int told)
{
    int64_t deadline = clock_mono_ms() + DEADLINE_MS;

    while (r->told < told && clock_mono_ms() < deadline)
        assert_ok(loop_turn(loop, 100));
    assert_int_equal(r->told, told);
}

static struct log *open_log(const char *dir, int64_t segment_bytes, bool clean)
{
    struct log_open o = { .fs = fs_posix(), .dir = dir, .config = log_config_default(), .log_start = -1,
                          .clean = clean, .recovery_point = clean ? BATCHES : 0 };
    struct log *l = NULL;

    o.config.segment_bytes = segment_bytes;
    assert_ok(log_new(&o, &l, NULL));
    return l;
}

static void fill(struct log *l)
{
    OWNED_BUF b = { 0 };
    struct log_appended ret;

    test_batch_put(&b, &(struct test_batch){ .count = 1, .value_bytes = VALUE_BYTES, .timestamp = 1 });
    for (int i = 0; i < BATCHES; i++)
        assert_ok(log_append_leader(l, b.p, b.n, 0, 1, &ret));
}

static err_t read_present(struct preload *p, struct reader *r, struct log *l, int64_t offset,
                          struct log_span *span)
{
    err_t e;

    preload_look(&r->wait);
    e = log_read(l, offset, INT32_MAX, INT64_MAX, true, span);
    assert_true(preload_looked(p, &r->wait, &e)); /* a thread reads, not this one */
    return e;
}

static void a_reader_gets_what_is_in_memory_and_hears_what_is_not(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/00000000000000000000.log", dir);
    struct reader r = { .wait = { .ready = count, .least = PRELOAD_BYTES_MAX } };
    struct preload *p;
    struct loop *loop = NULL;
    struct log *l = open_log(dir, INT32_MAX, false);
    struct log_span span;
    size_t read = 0;
    int loads = 0;

    (void)state;
    assert_ok(loop_new(&loop));
    p = preload_new(loop);
    fill(l);
    assert_ok(read_present(p, &r, l, 0, &span)); /* written just now */
    log_span_done(&span);
    test_forget(path);
    for (int64_t at = 0; at < BATCHES; at = (int64_t)(read / (size_t)(log_size_bytes(l) / BATCHES))) {
        err_t e = read_present(p, &r, l, at, &span);

        if (e == ERR_BUSY) {
            await(loop, &r, ++loads);
            continue;
        }
        assert_ok(e);
        assert_true(span.n > 0 && span.n % (size_t)(log_size_bytes(l) / BATCHES) == 0);
        assert_int_equal(fs_memory_span(span.fd, span.position, span.n), span.n);
        read += span.n;
        log_span_done(&span);
    }
    assert_int_equal(read, log_size_bytes(l));
    assert_true(loads >= 1 && loads < BATCHES / 4); /* the kernel may read ahead of what was asked for */
    assert_ok(log_close(l, true));
    preload_free(p);
    loop_free(loop);
}

static err_t find_time(struct log *l)
{
    int64_t offset, timestamp;
    int32_t epoch;
    err_t e = log_offset_for_time(l, 1, &offset, &timestamp, &epoch);

    if (!e)
        assert_int_equal(offset, 0);
    return e;
}

static err_t find_aborted(struct log *l)
{
    OWNED_BUF found = { 0 };
    err_t e = log_aborted(l, 0, BATCHES, &found);

    assert_int_equal(found.n, e ? 0 : TXN_ENTRY);
    return e;
}

static err_t look_at_age(struct log *l)
{
    return log_retain_look(l, clock_wall_ms());
}

/* The first two close a file before the caller hears that something is missing: it is read in all the
 * same, and by another thread. */
static void indexes_that_have_left_memory_are_read_in(void **state)
{
    static const struct {
        err_t (*look_up)(struct log *l);
        int loads; /* at least */
    } lookups[] = { { find_time, 2 }, { find_aborted, 1 }, { look_at_age, 2 } };
    OWNED_MEM char *dir = test_dir();
    struct loop *loop = NULL;
    struct log *l = open_log(dir, SEGMENT_BYTES, false);

    (void)state;
    assert_ok(loop_new(&loop));
    fill(l);
    assert_ok(log_note_aborted(l, &(struct aborted_txn){ 1, 2, 3, 4 }));
    for (size_t i = 0; i < ARRAY_LEN(lookups); i++) {
        struct preload *p = preload_new(loop);
        struct reader r = { .wait.ready = count };
        int loads = 0;
        err_t e;

        assert_ok(log_close(l, true));
        l = open_log(dir, SEGMENT_BYTES, true);
        test_forget_all(dir);
        do {
            preload_look(&r.wait);
            e = lookups[i].look_up(l);
            assert_true(preload_looked(p, &r.wait, &e)); /* else this thread would have to wait */
            if (e == ERR_BUSY)
                await(loop, &r, ++loads);
        } while (e == ERR_BUSY);
        assert_ok(e);
        assert_true(loads >= lookups[i].loads);
        preload_free(p);
    }
    assert_ok(log_close(l, true));
    loop_free(loop);
}

static void a_name_that_nobody_knows_yet_is_looked_for_by_another_thread(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/none", dir);
    struct reader r = { .wait.ready = count };
    struct loop *loop = NULL;
    struct preload *p;
    int fd = -1, looks = 0;
    err_t e;

    (void)state;
    assert_ok(loop_new(&loop));
    p = preload_new(loop);
    do {
        preload_look(&r.wait);
        e = fs_open(fs_posix(), path, O_RDONLY, 0, &fd);
        assert_true(preload_looked(p, &r.wait, &e));
        if (e == ERR_BUSY)
            await(loop, &r, ++looks);
    } while (e == ERR_BUSY);
    assert_int_equal(e, ERR_NOT_FOUND);
    assert_int_equal(looks, 1);
    preload_free(p);
    loop_free(loop);
}

static void lack(struct preload *p, int fd, int64_t offset, struct reader *r)
{
    err_t e;

    preload_look(&r->wait);
    e = fs_memory_lacks(fd, offset, 1);
    assert_true(preload_looked(p, &r->wait, &e));
    assert_int_equal(e, ERR_BUSY);
    assert_non_null(r->wait.job);
}

static void who_forgets_is_not_told(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/file", dir);
    struct reader gone = { .wait.ready = count }, stays = { .wait.ready = count };
    struct preload *p;
    struct loop *loop = NULL;
    int fd;

    (void)state;
    assert_ok(loop_new(&loop));
    p = preload_new(loop);
    assert_ok(fs_replace(fs_posix(), path, slice_make("some text", 9), 0600));
    fd = open(path, O_RDONLY);
    lack(p, fd, 0, &gone);
    lack(p, fd, 1 << 20, &stays); /* behind its end: no matter */
    close(fd);
    preload_forget(&gone.wait);
    await(loop, &stays, 1);
    assert_int_equal(gone.told, 0);
    fd = open(path, O_RDONLY);
    lack(p, fd, 0, &gone);
    close(fd);
    preload_free(p); /* in the midst of it */
    assert_null(gone.wait.job);
    assert_int_equal(gone.told, 0);
    loop_free(loop);
}

TEST_MAIN(TEST(a_reader_gets_what_is_in_memory_and_hears_what_is_not),
          TEST(a_name_that_nobody_knows_yet_is_looked_for_by_another_thread),
          TEST(indexes_that_have_left_memory_are_read_in), TEST(who_forgets_is_not_told))
