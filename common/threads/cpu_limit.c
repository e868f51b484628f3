#include "common/threads/cpu_limit.h"

#include <limits.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/fs.h"
#include "common/mem.h"

enum { FILE_BYTES_MAX = 64 * 1024 };

static unsigned choose_lower(unsigned a, unsigned b)
{
    return a && (!b || a < b) ? a : b;
}

/* Reads up to two numbers. One that is missing, or "max", is 0. */
static void read_numbers(const char *dir, const char *name, long long ret[2])
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    OWNED_BUF text = { 0 };
    char *end;

    ret[0] = ret[1] = 0;
    if (fs_read_proc(path, FILE_BYTES_MAX, &text))
        return;
    ret[0] = strtoll(buf_text(&text), &end, 10);
    ret[1] = strtoll(end, NULL, 10);
}

static unsigned read_group_quota(const char *dir)
{
    long long quota[2], period[2], cpus;

    read_numbers(dir, "cpu.max", quota);
    period[0] = quota[1];
    if (quota[0] <= 0) {
        read_numbers(dir, "cpu.cfs_quota_us", quota);
        read_numbers(dir, "cpu.cfs_period_us", period);
    }
    if (quota[0] <= 0 || period[0] <= 0)
        return 0;
    cpus = (quota[0] - 1) / period[0] + 1;
    return cpus < INT_MAX ? (unsigned)cpus : INT_MAX;
}

/* In a container, `group` may not exist under `mount`, which is then the container's own group. */
static unsigned read_lowest_quota(const char *mount, const char *group)
{
    OWNED_MEM char *dir = mem_printf("%s%s", mount, group);
    unsigned lowest = read_group_quota(dir);
    char *slash;

    while ((slash = strrchr(dir + strlen(mount), '/'))) {
        *slash = '\0';
        lowest = choose_lower(lowest, read_group_quota(dir));
    }
    return lowest;
}

/* `line` is "ID:CONTROLLERS:GROUP", with no controllers for version 2. */
static unsigned read_hierarchy_quota(char *line, const char *root)
{
    char *controllers, *name;

    (void)strsep(&line, ":");
    controllers = strsep(&line, ":");
    if (!line)
        return 0;
    if (!*controllers)
        return read_lowest_quota(root, line);
    while ((name = strsep(&controllers, ",")))
        if (strcmp(name, "cpu") == 0) {
            OWNED_MEM char *mount = mem_printf("%s/cpu", root);

            return read_lowest_quota(mount, line);
        }
    return 0;
}

unsigned cpu_limit_read_quota(const char *membership, const char *root)
{
    OWNED_BUF text = { 0 };
    unsigned lowest = 0;
    char *rest, *line;

    if (fs_read_proc(membership, FILE_BYTES_MAX, &text))
        return 0;
    (void)buf_text(&text);
    rest = (char *)text.p;
    while ((line = strsep(&rest, "\n")))
        lowest = choose_lower(lowest, read_hierarchy_quota(line, root));
    return lowest;
}

unsigned cpu_limit_read(void)
{
    cpu_set_t set;
    /* The call fails on a machine with more processors than `set` can hold. */
    long cpus = sched_getaffinity(0, sizeof(set), &set) ? sysconf(_SC_NPROCESSORS_ONLN) : CPU_COUNT(&set);

    return choose_lower(cpus > 0 ? (unsigned)cpus : 1,
                        cpu_limit_read_quota("/proc/self/cgroup", "/sys/fs/cgroup"));
}
