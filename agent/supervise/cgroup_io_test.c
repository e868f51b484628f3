/* Ordinary directories stand in for the kernel's cgroups and for /sys/dev/block. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/supervise/cgroup_internal.h"
#include "agent/supervise/cgroup_io.h"
#include "common/fs.h"
#include "common/mem.h"

#define ID "3c4513cf/broker-1"
#define GROUP "klamm-3c4513cf-broker-1"

static void write_file(const char *dir, const char *name, const char *text)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    OWNED_MEM char *parent = mem_strndup(path, (size_t)(strrchr(path, '/') - path));

    assert_ok(fs_mkdirs(fs_posix(), parent, 0700));
    (void)unlink(path);
    assert_ok(cgroup_put(dir, name, text, NULL));
}

/* A write replaces only the start of an ordinary file. */
static void check_start(const char *dir, const char *name, const char *text)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    OWNED_BUF found = { 0 };

    assert_ok(fs_read_proc(path, 4096, &found));
    assert_true(found.n >= strlen(text));
    assert_memory_equal(found.p, text, strlen(text));
}

static void a_partition_is_replaced_by_its_disk(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *partition = mem_printf("%s/259:3", dir);
    struct why reason;
    dev_t disk;

    (void)state;
    write_file(dir, "7:2/dev", "7:2\n");
    write_file(dir, "nvme0n1/dev", "259:0\n");
    write_file(dir, "nvme0n1/p3/dev", "259:3\n");
    write_file(dir, "nvme0n1/p3/partition", "3\n");
    assert_int_equal(symlink("nvme0n1/p3", partition), 0);
    assert_ok(cgroup_io_find_disk(dir, makedev(7, 2), &disk, &reason));
    assert_int_equal(disk, makedev(7, 2));
    assert_ok(cgroup_io_find_disk(dir, makedev(259, 3), &disk, &reason));
    assert_int_equal(disk, makedev(259, 0));
    assert_int_equal(cgroup_io_find_disk(dir, makedev(0, 41), &disk, &reason), ERR_UNSUPPORTED);
    assert_non_null(strstr(reason.text, "no single block device"));
}

static void version_2_sets_and_removes_io_max(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct cgroups c = { .version = 2 };
    struct why reason;

    (void)state;
    (void)snprintf(c.io, sizeof(c.io), "%s", dir);
    assert_ok(cgroup_io_set(&c, dir, ID, 42, makedev(7, 2), 0, &reason));
    assert_int_equal(cgroup_io_set(&c, dir, ID, 42, makedev(7, 2), 250, &reason), ERR_UNSUPPORTED);
    assert_string_equal(reason.text, "the kernel does not support I/O throttling");
    write_file(dir, GROUP "/io.max", "");
    assert_ok(cgroup_io_set(&c, dir, ID, 42, makedev(7, 2), 250, &reason));
    check_start(dir, "cgroup.subtree_control", "+io");
    check_start(dir, GROUP "/cgroup.procs", "42");
    check_start(dir, GROUP "/io.max", "7:2 rbps=262144000 wbps=262144000");
    assert_ok(cgroup_io_set(&c, dir, ID, 42, makedev(7, 9), 0, &reason));
    check_start(dir, GROUP "/io.max", "7:2 rbps=max wbps=max");
}

static void a_missing_controller_is_reported(void **state)
{
    struct throughput facts = { .mib = 500 }, undeclared = { 0 };
    const struct cgroups c = { .version = 2 };
    struct throughput seen = cgroup_io_limit(&c, "/nonexistent", ID, 42, 250);

    (void)state;
    assert_true(seen.known);
    assert_int_equal(seen.mib, 0);
    assert_string_equal(seen.problem, "the agent's cgroup has no io controller");
    cgroup_io_probe(&c, NULL, &facts);
    assert_string_equal(facts.problem, seen.problem);
    cgroup_io_probe(&c, NULL, &undeclared);
    assert_false(undeclared.known);
}

TEST_MAIN(TEST(a_partition_is_replaced_by_its_disk), TEST(version_2_sets_and_removes_io_max),
          TEST(a_missing_controller_is_reported))
