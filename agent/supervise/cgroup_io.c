#include "agent/supervise/cgroup_io.h"

#include <errno.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/supervise/cgroup_internal.h"
#include "agent/volume/directory.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/mem.h"

enum { RULES_BYTES_MAX = 64 * 1024 };

static const char *const files_v1[] = { "blkio.throttle.read_bps_device", "blkio.throttle.write_bps_device",
                                        NULL };
static const char *const files_v2[] = { "io.max", NULL };

static const char *const *list_rule_files(const struct cgroups *c)
{
    return c->version == 2 ? files_v2 : files_v1;
}

/* Parses the "MAJOR:MINOR" at the start of `text`. */
static bool parse_device(const char *text, dev_t *ret)
{
    char *end;
    unsigned long high = strtoul(text, &end, 10);

    if (end == text || *end != ':')
        return false;
    *ret = makedev((unsigned)high, (unsigned)strtoul(end + 1, NULL, 10));
    return true;
}

err_t cgroup_io_find_disk(const char *sys, dev_t device, dev_t *ret, struct why *reterr)
{
    OWNED_MEM char *partition = mem_printf("%s/%u:%u/partition", sys, major(device), minor(device));
    OWNED_MEM char *path =
        mem_printf("%s/%u:%u/%sdev", sys, major(device), minor(device), fs_exists(partition) ? "../" : "");
    OWNED_BUF text = { 0 };

    if (fs_read_proc(path, RULES_BYTES_MAX, &text) || !parse_device(buf_text(&text), ret))
        return why(reterr, ERR_UNSUPPORTED,
                   "the volume's file system has no single block device; use the loop or lvm volume driver");
    return ERR_OK;
}

static err_t find_disk_of(const char *path, dev_t *ret, struct why *reterr)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return why(reterr, err_from_errno(errno), "%s: %s", path, strerror(errno));
    return cgroup_io_find_disk("/sys/dev/block", st.st_dev, ret, reterr);
}

static bool limits_writeback(const struct cgroups *c, const char *path)
{
    struct statfs fs;

    if (c->version != 2 || !path)
        return c->version == 2;
    return statfs(path, &fs) == 0 &&
           (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC || fs.f_type == F2FS_SUPER_MAGIC);
}

static err_t check_controller(const struct cgroups *c, struct why *reterr)
{
    if (!c->version)
        return why(reterr, ERR_UNSUPPORTED, "the agent cannot create cgroups");
    if (!c->io[0])
        return why(reterr, ERR_UNSUPPORTED, "the agent's cgroup has no %s controller",
                   c->version == 2 ? "io" : "blkio");
    return ERR_OK;
}

static err_t enable_controller(const struct cgroups *c, struct why *reterr)
{
    err_t e = check_controller(c, reterr);

    return e || c->version == 1 ? e : cgroup_put(c->io, "cgroup.subtree_control", "+io", reterr);
}

/* The files are missing from a kernel without CONFIG_BLK_DEV_THROTTLING. */
static err_t check_throttling(const struct cgroups *c, const char *group, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", group, list_rule_files(c)[0]);

    return fs_exists(path) ? ERR_OK
                           : why(reterr, ERR_UNSUPPORTED, "the kernel does not support I/O throttling");
}

static err_t put_rule(const struct cgroups *c, const char *group, const char *file, dev_t disk, int64_t mib,
                      struct why *reterr)
{
    OWNED_MEM char *rate =
        mib || c->version == 1 ? mem_printf("%lld", (long long)mib << 20) : mem_strdup("max");
    OWNED_MEM char *rule = c->version == 2
                               ? mem_printf("%u:%u rbps=%s wbps=%s", major(disk), minor(disk), rate, rate)
                               : mem_printf("%u:%u %s", major(disk), minor(disk), rate);

    return cgroup_put(group, file, rule, reterr);
}

/* A volume may get another loop device while its cgroup stays. */
static err_t replace_rules(const struct cgroups *c, const char *group, const char *file, dev_t disk,
                           int64_t mib, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", group, file);
    OWNED_BUF rules = { 0 };
    err_t e = fs_read_proc(path, RULES_BYTES_MAX, &rules);

    if (e)
        return mib || fs_exists(path) ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
    for (const char *line = buf_text(&rules); !e && line && *line; line = strchr(line, '\n')) {
        dev_t other;

        line += *line == '\n';
        if (parse_device(line, &other) && (!mib || other != disk))
            e = put_rule(c, group, file, other, 0, reterr);
    }
    return e || !mib ? e : put_rule(c, group, file, disk, mib, reterr);
}

static err_t join_group(const struct cgroups *c, const char *dir, const char *group, pid_t pid,
                        struct why *reterr)
{
    OWNED_MEM char *text = mem_printf("%d", pid);
    err_t e = enable_controller(c, reterr);

    if (!e)
        e = cgroup_add_directory(dir, group, reterr);
    if (!e)
        e = check_throttling(c, group, reterr);
    return e ? e : cgroup_put(group, "cgroup.procs", text, reterr);
}

err_t cgroup_io_set(const struct cgroups *c, const char *dir, const char *id, pid_t pid, dev_t disk,
                    int64_t mib, struct why *reterr)
{
    OWNED_MEM char *name = volume_name(id);
    OWNED_MEM char *group = mem_printf("%s/%s", c->io, name);
    err_t e = mib ? join_group(c, dir, group, pid, reterr) : ERR_OK;

    for (const char *const *file = list_rule_files(c); !e && c->version && c->io[0] && *file; file++)
        e = replace_rules(c, group, *file, disk, mib, reterr);
    return e;
}

struct throughput cgroup_io_limit(const struct cgroups *c, const char *dir, const char *id, pid_t pid,
                                  int64_t mib)
{
    OWNED_MEM char *data = mem_printf("%s/data", dir);
    struct throughput t = { .known = true };
    struct why reason = { "" };
    dev_t disk = 0;
    err_t e = check_controller(c, &reason);

    if (!e)
        e = find_disk_of(data, &disk, &reason);
    if (!e)
        e = cgroup_io_set(c, dir, id, pid, disk, mib, &reason);
    if (e) {
        throughput_set_problem(&t, reason.text);
        return t;
    }
    t.mib = mib;
    t.partial = !limits_writeback(c, data);
    return t;
}

static err_t try_group(const struct cgroups *c, struct why *reterr)
{
    OWNED_MEM char *group = mem_printf("%s/klamm-trial-%d", c->io, getpid());
    err_t e = enable_controller(c, reterr);

    if (e)
        return e;
    if (mkdir(group, 0755) < 0 && errno != EEXIST)
        return why(reterr, err_from_errno(errno), "%s: %s", group, strerror(errno));
    e = check_throttling(c, group, reterr);
    (void)rmdir(group);
    return e;
}

void cgroup_io_probe(const struct cgroups *c, const char *volumes_dir, struct throughput *facts)
{
    struct why reason = { "" };
    dev_t disk;

    if (!facts->mib)
        return;
    facts->known = true;
    facts->partial = !limits_writeback(c, volumes_dir);
    if (!try_group(c, &reason) && (!volumes_dir || !find_disk_of(volumes_dir, &disk, &reason)))
        return;
    throughput_set_problem(facts, reason.text);
    log_event(LOG_WARN, "storage_throughput_unavailable", "reason=\"%s\"", facts->problem);
}
