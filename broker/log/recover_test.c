/* What a start makes of offsets that are missing between two segments. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <unistd.h>

#include "broker/log/files/head.h"
#include "broker/log/files/index.h"
#include "broker/log/log.h"
#include "broker/log/files/names.h"
#include "common/mem.h"
#include "tests/lib/batches.h"

enum { SEGMENTS = 6, EACH = 10 };

static struct log_open options(const char *dir, bool compact)
{
    struct log_open o = {
        .fs = fs_posix(), .dir = dir, .config = log_config_default(), .log_start = -1
    };

    o.config.compact = compact;
    o.config.delete_ = !compact;
    o.config.segment_ms = 1000;
    return o;
}

static struct log *opened(const struct log_open *o)
{
    struct log *l = NULL;
    struct why because = { "" };
    err_t e = log_new(o, &l, &because);

    if (e)
        fail_msg("%s: %s", err_name(e), because.text);
    log_check(l);
    return l;
}

/* The batch that a leader gives for `offset`; its time decides which segment it comes to. */
static void follow(struct log *l, int64_t offset, int64_t segment)
{
    OWNED_BUF b = { 0 };

    test_batch_put(&b, &(struct test_batch){ offset, 1, 0, 1000 + segment * 2000, 50, 1 });
    assert_ok(log_append_as_is(l, b.p, b.n));
}

/* Segments of EACH batches, one offset a batch. */
static void fill(const struct log_open *o)
{
    struct log *l = opened(o);

    for (int64_t i = 0; i < SEGMENTS * EACH; i++)
        follow(l, i, i / EACH);
    assert_ok(log_close(l, false));
}

static struct path segment_file(const char *dir, int64_t base, enum file_kind kind)
{
    return path_of(dir, base, kind, FILE_LIVE);
}

/* Of the segment at `base` the first `batches` are left. */
static void lose(const char *dir, int64_t base, int64_t batches)
{
    struct path p = segment_file(dir, base, FILE_LOG);

    assert_int_equal(truncate(p.text, fs_size(p.text) / EACH * batches), 0);
}

static int64_t end_after(const struct log_open *o)
{
    struct log *l = opened(o);
    int64_t end = log_end_offset(l);

    assert_ok(log_close(l, false));
    return end;
}

static void a_log_ends_at_its_first_hole(void **state)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *dir = mem_printf("%s/t-0", top);

    (void)state;
    for (int run = 0; run < 2 * (SEGMENTS - 1) * EACH; run++) {
        struct log_open o = options(dir, run % 2);
        int64_t lost = run / 2 / EACH * EACH, left = run / 2 % EACH;

        fill(&o);
        lose(dir, lost, left);
        if (lost + EACH < (SEGMENTS - 1) * EACH) /* and another one behind it */
            lose(dir, lost + EACH, 3);
        o.rebooted = run % 4 < 2;
        o.recovery_point = lost;
        assert_int_equal(end_after(&o), lost + left);
        assert_int_equal(end_after(&o), lost + left);
        assert_ok(fs_remove_tree(fs_posix(), dir));
    }
}

/* What Apache Kafka's cleaner, or an older klamm's follower, left out was there when it was flushed. */
static void a_hole_below_the_recovery_point_stays(void **state)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *dir = mem_printf("%s/t-0", top);
    struct log_open o = options(dir, true);

    (void)state;
    fill(&o);
    lose(dir, EACH, 4);
    lose(dir, 2 * EACH, 0);
    lose(dir, 3 * EACH, 7);
    for (o.recovery_point = 3 * EACH + 8; o.recovery_point <= SEGMENTS * EACH; o.recovery_point++)
        assert_int_equal(end_after(&o), SEGMENTS * EACH);
    o.recovery_point = 3 * EACH + 7;
    assert_int_equal(end_after(&o), 3 * EACH + 7);
}

static err_t keep_point(void *arg, struct log *l, int64_t recovery_point)
{
    (void)l;
    *(int64_t *)arg = recovery_point;
    return ERR_OK;
}

/* Killed within a minute of a cleaning: its recovery point is older than the holes. */
static void what_apache_left_out_stays_for_good(void **state)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *dir = mem_printf("%s/t-0", top);
    struct log_open o = options(dir, true);
    struct path index = segment_file(dir, (SEGMENTS - 1) * EACH, FILE_INDEX);
    int64_t point = -1;

    (void)state;
    o.lowered = keep_point;
    o.arg = &point;
    fill(&o);
    lose(dir, 0, 4);
    lose(dir, 2 * EACH, 0);
    if (!fs_exists(index.text))
        assert_ok(fs_replace(fs_posix(), index.text, slice_make("", 0), 0644));
    assert_int_equal(truncate(index.text, o.config.segment_index_bytes / OFFSET_ENTRY * OFFSET_ENTRY), 0);
    assert_int_equal(end_after(&o), SEGMENTS * EACH);
    assert_int_equal(point, (SEGMENTS - 1) * EACH);
    o.recovery_point = point; /* klamm is killed too */
    assert_int_equal(end_after(&o), SEGMENTS * EACH);
}

/* A follower of a compacted log gets gaps, wherever it begins a new segment. */
static void a_followers_segments_have_no_hole_between_them(void **state)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *dir = mem_printf("%s/t-0", top);
    struct log_open o = options(dir, true);
    struct log *l = opened(&o);
    int64_t offset = 0;

    (void)state;
    for (int64_t i = 0; i < 100; i++, offset += 1 + i * i)
        follow(l, offset, i / 3);
    follow(l, offset += 1LL << 32, 40); /* no segment holds it and the one before */
    assert_ok(log_close(l, false));
    assert_int_equal(end_after(&o), offset + 1);
    o.rebooted = true;
    assert_int_equal(end_after(&o), offset + 1);
}

static void retire_segment(const char *dir, int64_t base)
{
    assert_int_equal(rename(segment_file(dir, base, FILE_LOG).text,
                            path_of(dir, base, FILE_LOG, FILE_DELETED).text), 0);
}

static int64_t find_lost_head_end(const struct log_open *o)
{
    struct log *l = opened(o);
    int64_t end = log_recovered(l)->lost_head_end;

    assert_ok(log_close(l, false));
    assert_ok(fs_remove_tree(fs_posix(), o->dir));
    return end;
}

static void a_deleted_file_explains_only_what_retention_may_have_removed(void **state)
{
    OWNED_MEM char *top = test_dir();
    OWNED_MEM char *dir = mem_printf("%s/t-0", top);

    (void)state;
    for (int compact = 0; compact < 2; compact++) {
        struct log_open o = options(dir, compact);
        struct log *l;

        o.config.delete_ = o.marks_lost_head = true;
        fill(&o);
        retire_segment(dir, 0);
        assert_int_equal(find_lost_head_end(&o), compact ? EACH : 0);

        fill(&o);
        l = opened(&o);
        assert_ok(log_raise_start(l, EACH));
        assert_ok(log_close(l, false));
        assert_ok(fs_replace(fs_posix(), path_of(dir, 0, FILE_LOG, FILE_DELETED).text, slice_make("", 0),
                             0644));
        assert_int_equal(unlink(segment_file(dir, EACH, FILE_LOG).text), 0);
        assert_int_equal(find_lost_head_end(&o), 2 * EACH);
    }
}

TEST_MAIN(TEST(a_log_ends_at_its_first_hole), TEST(a_hole_below_the_recovery_point_stays),
          TEST(what_apache_left_out_stays_for_good), TEST(a_followers_segments_have_no_hole_between_them),
          TEST(a_deleted_file_explains_only_what_retention_may_have_removed))
