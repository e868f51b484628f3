#include "common/threads/cpu_limit.h"

#include <sched.h>
#include <string.h>
#include <sys/stat.h>

#include "common/fs.h"
#include "common/mem.h"
#include "tests/lib/test.h"

static void put_file(const char *root, const char *name, const char *text)
{
    OWNED_MEM char *path = mem_printf("%s/%s", root, name);

    for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        (void)mkdir(path, 0700);
    }
    assert_ok(fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600));
}

static unsigned read_quota(const char *root, const char *membership)
{
    OWNED_MEM char *path = mem_printf("%s/membership", root);

    put_file(root, "membership", membership);
    return cpu_limit_read_quota(path, root);
}

static void the_lowest_quota_of_a_group_and_its_ancestors_applies(void **state)
{
    OWNED_MEM char *root = test_dir();

    (void)state;
    put_file(root, "a/b/cpu.max", "max 100000\n");
    assert_int_equal(read_quota(root, "0::/a/b\n"), 0);
    put_file(root, "a/b/cpu.max", "800000 100000\n");
    assert_int_equal(read_quota(root, "0::/a/b\n"), 8);
    put_file(root, "a/cpu.max", "250000 100000\n");
    assert_int_equal(read_quota(root, "0::/a/b\n"), 3);
    put_file(root, "cpu.max", "10000 100000\n");
    assert_int_equal(read_quota(root, "0::/not/mounted/here\n"), 1);
}

static void version_1_is_read_from_the_cpu_hierarchy(void **state)
{
    OWNED_MEM char *root = test_dir();

    (void)state;
    put_file(root, "cpu/cpu.cfs_quota_us", "-1\n");
    put_file(root, "cpu/cpu.cfs_period_us", "100000\n");
    put_file(root, "cpu/a/cpu.cfs_quota_us", "400000\n");
    put_file(root, "cpu/a/cpu.cfs_period_us", "100000\n");
    assert_int_equal(read_quota(root, "3:cpuset:/a\n2:cpu,cpuacct:/\n0::/\n"), 0);
    assert_int_equal(read_quota(root, "3:cpuset:/\n2:cpu,cpuacct:/a\nnonsense\n"), 4);
}

static void the_affinity_mask_is_a_limit(void **state)
{
    cpu_set_t all, one;

    (void)state;
    assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
    assert_int_equal(cpu_limit_read(), 1);
    assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
    assert_in_range(cpu_limit_read(), 1, CPU_COUNT(&all));
}

TEST_MAIN(TEST(the_lowest_quota_of_a_group_and_its_ancestors_applies),
          TEST(version_1_is_read_from_the_cpu_hierarchy), TEST(the_affinity_mask_is_a_limit))
