#include "tests/lib/test.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/supervise/ownership.h"
#include "common/fs.h"
#include "common/mem.h"

enum { USER = 61001, OTHER = 61002 };

static void put_file(const char *path)
{
    assert_ok(fs_put(path, slice_make("x", 1), 0600));
}

static uid_t get_owner(const char *path)
{
    struct stat st;

    assert_int_equal(lstat(path, &st), 0);
    return st.st_uid;
}

/* Works in a new directory that has the volume `data`, and `outside` next to it. */
static void make_volume(void)
{
    OWNED_MEM char *dir = test_dir();

    if (geteuid())
        skip();
    assert_int_equal(chdir(dir), 0);
    assert_ok(fs_mkdirs(fs_posix(), "data/topic-0", 0700));
    assert_ok(fs_mkdirs(fs_posix(), "outside", 0700));
    put_file("data/meta");
    put_file("data/topic-0/segment");
    put_file("outside/key");
}

static void links_are_not_followed(void **state)
{
    (void)state;
    make_volume();
    assert_int_equal(symlink("../outside", "data/directory"), 0);
    assert_int_equal(symlink("../../outside/key", "data/topic-0/file"), 0);
    assert_int_equal(mkfifo("data/pipe", 0600), 0);
    assert_false(ownership_looks_complete("data", USER));
    assert_ok(ownership_give("data", USER, NULL));
    assert_true(ownership_looks_complete("data", USER));
    assert_int_equal(get_owner("data/topic-0/segment"), USER);
    assert_int_equal(get_owner("outside"), 0);
    assert_int_equal(get_owner("outside/key"), 0);

    put_file("data/added-by-root");
    assert_false(ownership_looks_complete("data", USER));
}

static err_t check_and_unlink(struct fs *fs, const char *path)
{
    (void)fs;
    assert_int_equal(get_owner("data"), 0);
    if (strstr(path, "topic-0/"))
        assert_int_equal(get_owner("data/topic-0"), 0);
    return fs_unlink(fs_posix(), path);
}

static void the_user_loses_a_directory_before_its_content_is_deleted(void **state)
{
    struct fs_ops ops = *fs_posix()->ops;

    (void)state;
    make_volume();
    assert_ok(ownership_give("data", USER, NULL));
    ops.unlink = check_and_unlink;
    assert_ok(fs_remove_tree(&(struct fs){ &ops }, "data"));
    assert_false(fs_exists("data"));
}

static void a_planted_hard_link_stops_the_change_until_it_is_removed(void **state)
{
    struct why reason;

    (void)state;
    make_volume();
    assert_int_equal(link("data/topic-0/segment", "outside/snapshot"), 0); /* root's own doing */
    assert_ok(ownership_give("data", USER, NULL));
    assert_int_equal(link("outside/key", "data/topic-0/planted"), 0);
    for (uid_t id = USER; id <= OTHER; id++) {
        assert_int_equal(ownership_give("data", id, &reason), ERR_FORBIDDEN);
        assert_non_null(strstr(reason.text, "'planted'"));
        assert_false(ownership_looks_complete("data", id));
    }
    assert_int_equal(get_owner("outside/key"), 0);
    assert_int_equal(unlink("data/topic-0/planted"), 0);
    assert_ok(ownership_give("data", OTHER, NULL));
    assert_true(ownership_looks_complete("data", OTHER));
    assert_int_equal(get_owner("data/topic-0/segment"), OTHER);
}

static void deep_nesting_is_refused(void **state)
{
    (void)state;
    make_volume();
    assert_ok(fs_mkdirs(fs_posix(), "data/1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16", 0700));
    assert_int_equal(ownership_give("data", USER, NULL), ERR_TOO_LARGE);
    assert_false(ownership_looks_complete("data", USER));
}

static void only_a_plain_file_of_the_process_is_read(void **state)
{
    static const char *const refused[] = { "data/symbolic", "data/hard", "data/pipe", "data/topic-0" };
    OWNED_BUF text = { 0 };

    (void)state;
    make_volume();
    assert_int_equal(symlink("meta", "data/symbolic"), 0);
    assert_int_equal(link("outside/key", "data/hard"), 0);
    assert_int_equal(mkfifo("data/pipe", 0600), 0);
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_int_not_equal(fs_read_untrusted(refused[i], 1 << 20, &text), ERR_OK);
    assert_int_equal(fs_read_untrusted("data/meta", 0, &text), ERR_TOO_LARGE);
    assert_ok(fs_read_untrusted("data/meta", 1, &text));
    assert_string_equal(buf_text(&text), "x");
}

TEST_MAIN(TEST(links_are_not_followed), TEST(a_planted_hard_link_stops_the_change_until_it_is_removed),
          TEST(the_user_loses_a_directory_before_its_content_is_deleted),
          TEST(deep_nesting_is_refused), TEST(only_a_plain_file_of_the_process_is_read))
