#include "agent/volume/space.h"

#include "agent/volume/directory.h"
#include "agent/volume/limit.h"
#include "common/mem.h"
#include "tests/lib/test.h"

#define MIB(n) ((int64_t)(n) << 20)

static struct space_view make_view(int free_mib, unsigned volume_count)
{
    return (struct space_view){ .free_bytes = MIB(free_mib), .hole_bytes = MIB(10000),
                                .dirty_bytes = INT64_MAX, .volume_count = volume_count };
}

static void the_reserve_grows_with_the_volumes_that_share_the_disk(void **state)
{
    struct space_view one = make_view(300, 1), two = make_view(300, 2);

    (void)state;
    assert_false(space_must_stop(&one, false));
    assert_true(space_must_stop(&two, false));
}

static void resuming_needs_more_room_than_continuing(void **state)
{
    struct space_view some = make_view(300, 1), enough = make_view(384, 1);

    (void)state;
    assert_true(space_must_stop(&some, true));
    assert_false(space_must_stop(&enough, true));
}

static void dirty_pages_count_as_far_as_both_bounds_allow(void **state)
{
    struct space_view v = make_view(1000, 1);

    (void)state;
    v.growth_bytes = MIB(800);
    assert_true(space_must_stop(&v, false));
    v.dirty_bytes = MIB(100); /* most of the growth has been written */
    assert_false(space_must_stop(&v, false));
    v.growth_bytes = 0;
    v.dirty_bytes = MIB(5000); /* of other disks */
    assert_false(space_must_stop(&v, false));
}

static void volumes_that_fit_entirely_are_not_stopped(void **state)
{
    struct space_view v = make_view(50, 1);

    (void)state;
    v.hole_bytes = MIB(50);
    assert_false(space_must_stop(&v, true));
}

static void deletions_hide_no_growth_and_old_growth_expires(void **state)
{
    struct space_growth g = { 0 };

    (void)state;
    space_note_usage(&g, 500, 1);
    assert_int_equal(space_recent_growth(&g), 500);
    space_note_usage(&g, 100, 2);
    space_note_usage(&g, 130, 1 + SPACE_WINDOW_MS);
    assert_int_equal(space_recent_growth(&g), 530);
    space_note_usage(&g, 130, 1 + 2 * SPACE_WINDOW_MS);
    assert_int_equal(space_recent_growth(&g), 30);
    space_note_synced(&g);
    assert_int_equal(space_recent_growth(&g), 0);
}

static void expect_limit(const char *dir, const char *expected)
{
    OWNED_MEM char *path = mem_printf("%s/volume.limit", dir);
    OWNED_BUF text = { 0 };

    assert_ok(fs_read_all(fs_posix(), path, 64, &text));
    assert_string_equal(buf_text(&text), expected);
}

static void growing_a_volume_does_not_resume_its_writes(void **state)
{
    OWNED_MEM char *dir = test_dir();

    (void)state;
    assert_ok(volume_limit(fs_posix(), dir, 1000, NULL));
    assert_false(limit_is_stopped(dir));
    assert_ok(limit_set_stopped(dir, true));
    assert_ok(limit_set_stopped(dir, true));
    expect_limit(dir, "1 1000\n");
    assert_ok(volume_limit(fs_posix(), dir, 20000, NULL));
    assert_true(limit_is_stopped(dir));
    assert_ok(limit_set_stopped(dir, false));
    expect_limit(dir, "20000\n");
}

static void a_volume_does_not_shrink_after_a_restore(void **state)
{
    OWNED_MEM char *dir = test_dir();

    (void)state;
    assert_ok(volume_limit(fs_posix(), dir, 20000, NULL));
    assert_ok(volume_limit(fs_posix(), dir, 1000, NULL));
    expect_limit(dir, "20000\n");
    assert_ok(limit_set_stopped(dir, true));
    assert_ok(volume_limit(fs_posix(), dir, 1000, NULL));
    expect_limit(dir, "1 20000\n");
}

TEST_MAIN(TEST(a_volume_does_not_shrink_after_a_restore),
          TEST(the_reserve_grows_with_the_volumes_that_share_the_disk),
          TEST(resuming_needs_more_room_than_continuing), TEST(dirty_pages_count_as_far_as_both_bounds_allow),
          TEST(volumes_that_fit_entirely_are_not_stopped),
          TEST(deletions_hide_no_growth_and_old_growth_expires),
          TEST(growing_a_volume_does_not_resume_its_writes))
