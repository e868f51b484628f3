#include "tests/lib/test.h"

#include <errno.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"

static char *below(const char *dir, const char *name)
{
    return mem_printf("%s/%s", dir, name);
}

static void replace_gives_the_new_content_and_leaves_no_temporary(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = below(dir, "file");
    OWNED_MEM char *names = NULL;
    OWNED_BUF got = { 0 };

    (void)state;
    assert_ok(fs_replace(fs_posix(), path, slice_make("old", 3), 0600));
    assert_ok(fs_replace(fs_posix(), path, slice_make("newer", 5), 0600));
    assert_ok(fs_read_all(fs_posix(), path, 100, &got));
    assert_int_equal(got.n, 5);
    assert_memory_equal(got.p, "newer", 5);
    assert_ok(fs_list(dir, &names));
    assert_string_equal(names, "file");
    assert_int_equal(names[5], 0);
}

static void a_file_beyond_the_limit_is_refused_before_it_is_read(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = below(dir, "file");
    OWNED_BUF got = { 0 };

    (void)state;
    assert_ok(fs_replace(fs_posix(), path, slice_make("12345", 5), 0600));
    assert_int_equal(fs_read_all(fs_posix(), path, 4, &got), ERR_TOO_LARGE);
    assert_int_equal(got.n, 0);
}

static void a_tree_is_removed_whole_and_a_link_is_not_followed(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *outside = below(dir, "outside");
    OWNED_MEM char *tree = below(dir, "tree");
    OWNED_MEM char *deep = below(tree, "a/b/c");
    OWNED_MEM char *link = below(deep, "link");

    (void)state;
    assert_ok(fs_replace(fs_posix(), outside, slice_make("x", 1), 0600));
    assert_ok(fs_mkdirs(fs_posix(), deep, 0700));
    assert_ok(fs_mkdirs(fs_posix(), deep, 0700));
    assert_int_equal(symlink(outside, link), 0);
    assert_ok(fs_remove_tree(fs_posix(), tree));
    assert_false(fs_exists(tree));
    assert_true(fs_exists(outside));
    assert_ok(fs_remove_tree(fs_posix(), tree));
}

static void a_short_read_is_out_of_range(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = below(dir, "file");
    char bytes[8];
    int fd;

    (void)state;
    assert_ok(fs_replace(fs_posix(), path, slice_make("12345", 5), 0600));
    assert_ok(fs_open(fs_posix(), path, 0, 0, &fd));
    assert_ok(fs_pread(fs_posix(), fd, bytes, 5, 0));
    assert_int_equal(fs_pread(fs_posix(), fd, bytes, 8, 0), ERR_OUT_OF_RANGE);
    assert_ok(fs_close(fs_posix(), fd));
}

static err_t deny_open(struct fs *fs, const char *path, int flags, mode_t mode, int *ret_fd)
{
    (void)fs;
    (void)path;
    (void)flags;
    (void)mode;
    *ret_fd = -1;
    errno = EACCES;
    return err_from_errno(errno);
}

static void the_error_text_names_the_cause_of_a_failed_call(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = below(dir, "file");
    struct fs_ops ops = *fs_posix()->ops;
    struct fs denying = { &ops };
    err_t e;

    (void)state;
    ops.open = deny_open;
    e = fs_replace(&denying, path, slice_make("x", 1), 0600); /* its cleanup fails with ENOENT */
    assert_string_equal(fs_error_text(e), "permission denied");
    assert_int_equal(e, ERR_IO);
    errno = EROFS;
    assert_string_equal(fs_error_text(ERR_IO), "the file system is read-only");
    assert_string_equal(fs_error_text(ERR_TOO_LARGE), err_text(ERR_TOO_LARGE));
    errno = EIO;
    assert_string_equal(fs_error_text(ERR_IO), "I/O error");
}

static void a_file_is_updated_only_when_its_content_differs(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/file", dir);
    struct stat before, after;

    (void)state;
    assert_false(fs_has_content(fs_posix(), path, slice_make("", 0)));
    assert_ok(fs_replace_via(fs_posix(), path, ".part", slice_make("abc", 3), 0644));
    assert_false(fs_has_content(fs_posix(), path, slice_make("a", 1)));
    assert_int_equal(stat(path, &before), 0);
    assert_ok(fs_update_shared(fs_posix(), path, slice_make("abc", 3), NULL));
    assert_int_equal(stat(path, &after), 0);
    assert_int_equal(after.st_ino, before.st_ino);
    assert_ok(fs_update_shared(fs_posix(), path, slice_make("ab", 2), NULL));
    assert_true(fs_has_content(fs_posix(), path, slice_make("ab", 2)));
}

TEST_MAIN(TEST(a_file_is_updated_only_when_its_content_differs),
          TEST(replace_gives_the_new_content_and_leaves_no_temporary),
          TEST(a_file_beyond_the_limit_is_refused_before_it_is_read),
          TEST(a_tree_is_removed_whole_and_a_link_is_not_followed), TEST(a_short_read_is_out_of_range),
          TEST(the_error_text_names_the_cause_of_a_failed_call))
