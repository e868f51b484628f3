#include "tests/lib/test.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/volume/mirror.h"
#include "common/fs.h"
#include "common/mem.h"

enum { MIB = 1 << 20 };

static char *make_path(const char *root, const char *name)
{
    return mem_printf("%s/%s", root, name);
}

static void write_at(const char *root, const char *name, const char *text, int64_t at)
{
    OWNED_MEM char *path = make_path(root, name);
    OWNED_MEM char *parent = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    int fd = -1;

    assert_ok(fs_mkdirs(fs_posix(), parent, 0700));
    assert_ok(fs_open(fs_posix(), path, O_WRONLY | O_CREAT, 0640, &fd));
    assert_ok(fs_pwrite(fs_posix(), fd, text, strlen(text), at));
    assert_ok(fs_close(fs_posix(), fd));
}

static void check_equal(const struct mirror *m, const char *name)
{
    OWNED_MEM char *source = make_path(m->source, name);
    OWNED_MEM char *target = make_path(m->target, name);
    OWNED_BUF wanted = { 0 };
    OWNED_BUF found = { 0 };
    struct stat a, b;

    assert_ok(fs_read_all(fs_posix(), source, (size_t)16 * MIB, &wanted));
    assert_ok(fs_read_all(fs_posix(), target, (size_t)16 * MIB, &found));
    assert_true(slice_eq(buf_slice(&wanted), buf_slice(&found)));
    assert_int_equal(stat(source, &a), 0);
    assert_int_equal(stat(target, &b), 0);
    assert_int_equal(a.st_mode, b.st_mode);
    assert_int_equal(a.st_uid, b.st_uid);
    assert_memory_equal(&a.st_mtim, &b.st_mtim, sizeof(a.st_mtim));
}

static int64_t run_pass(struct mirror *m, bool is_source_idle)
{
    int64_t changed = -1;

    assert_ok(mirror_run_pass(m, is_source_idle, &changed, NULL));
    return changed;
}

static void a_pass_repairs_every_difference_and_the_next_verifies_it(void **state)
{
    OWNED_MEM char *source = test_dir();
    OWNED_MEM char *target = test_dir();
    OWNED_MEM char *stale = make_path(target, "deleted-0");
    struct mirror m = { .source = source, .target = target };

    (void)state;
    write_at(source, "t-0/0.log", "end", (int64_t)3 * MIB);
    write_at(source, "t-0/0.index", "", 0);
    write_at(source, "t-0/short", "new", 0);
    write_at(source, "was-a-directory", "file", 0);
    write_at(target, "t-0/0.log", "torn", MIB);
    write_at(target, "t-0/short", "new and longer", 0);
    write_at(target, "was-a-directory/file", "x", 0);
    write_at(target, "deleted-0/0.log", "x", 0);
    assert_true(run_pass(&m, true) > 0);
    assert_int_equal(run_pass(&m, true), 0);
    check_equal(&m, "t-0/0.log");
    check_equal(&m, "t-0/0.index");
    check_equal(&m, "t-0/short");
    check_equal(&m, "was-a-directory");
    assert_false(fs_exists(stale));
    mirror_done(&m);
}

static void a_rewrite_of_the_same_size_is_copied_and_verified_files_are_skipped(void **state)
{
    OWNED_MEM char *source = test_dir();
    OWNED_MEM char *target = test_dir();
    struct mirror m = { .source = source, .target = target };
    int64_t done;

    (void)state;
    write_at(source, "0.log", "old leader", 0);
    assert_true(run_pass(&m, false) > 0);
    assert_int_equal(run_pass(&m, false), 0);
    write_at(source, "0.log", "new leader", 0);
    assert_true(run_pass(&m, true) > 0);
    write_at(target, "0.log", "X", 0); /* what was written but not yet read back is not trusted */
    assert_true(run_pass(&m, true) > 0);
    assert_int_equal(run_pass(&m, true), 0);
    check_equal(&m, "0.log");
    done = atomic_load(&m.done_bytes);
    assert_int_equal(run_pass(&m, true), 0);
    assert_int_equal(atomic_load(&m.done_bytes), done);
    mirror_done(&m);
}

static void links_a_small_disk_and_a_cancellation_are_reported(void **state)
{
    OWNED_MEM char *source = test_dir();
    OWNED_MEM char *target = test_dir();
    OWNED_MEM char *link = make_path(source, "link");
    struct mirror m = { .source = source, .target = target, .disk = target };
    struct why reason;
    int64_t bytes = 0;

    (void)state;
    write_at(source, "file", "x", 0);
    assert_ok(mirror_check_space(&m, &bytes, NULL));
    assert_true(bytes > 0);
    m.disk_margin = INT64_MAX / 2;
    assert_int_equal(mirror_check_space(&m, &bytes, &reason), ERR_NO_SPACE);
    assert_non_null(strstr(reason.text, "the node's disk has"));
    assert_int_equal(symlink("file", link), 0);
    assert_int_equal(mirror_run_pass(&m, true, &bytes, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "only regular files"));
    assert_int_equal(unlink(link), 0);
    atomic_store(&m.is_cancelled, true);
    assert_int_equal(mirror_run_pass(&m, true, &bytes, NULL), ERR_AGAIN);
    mirror_done(&m);
}

TEST_MAIN(TEST(a_pass_repairs_every_difference_and_the_next_verifies_it),
          TEST(a_rewrite_of_the_same_size_is_copied_and_verified_files_are_skipped),
          TEST(links_a_small_disk_and_a_cancellation_are_reported))
