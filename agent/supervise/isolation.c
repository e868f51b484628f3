#include "agent/supervise/isolation.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/supervise/ownership.h"
#include "agent/supervise/spawn.h"
#include "api/agent/messages.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/mem.h"

#define REGISTRY_NAME "klamm-user-ids"

enum { MAP_BYTES_MAX = 65536 };

/* Neither is assigned by useradd, systemd or SSSD by default. The second fits a container that has only 65536
 * IDs. */
static const struct user_range default_ranges[] = { { 2100000000, 2100999999 }, { 60706, 61183 } };

static void add_reason(struct isolation *i, const char *text)
{
    size_t n = strlen(i->node.reason);

    (void)snprintf(i->node.reason + n, sizeof(i->node.reason) - n, "%s%s", n ? "; " : "", text);
}

static bool is_mapped_in(const char *path, struct user_range range)
{
    OWNED_BUF map = { 0 };
    err_t e = fs_read_proc(path, MAP_BYTES_MAX, &map);

    return e == ERR_NOT_FOUND /* a kernel without user namespaces */ ||
           (!e && user_range_is_mapped(range, buf_text(&map)));
}

static bool is_mapped(struct user_range range)
{
    return is_mapped_in("/proc/self/uid_map", range) && is_mapped_in("/proc/self/gid_map", range);
}

/* Returns why processes cannot have users of their own, or NULL. */
static const char *find_user_obstacle(struct user_range range)
{
    const uint32_t needed = CAP_TO_MASK(CAP_CHOWN) | CAP_TO_MASK(CAP_DAC_OVERRIDE) | CAP_TO_MASK(CAP_FOWNER) |
                            CAP_TO_MASK(CAP_FSETID) | CAP_TO_MASK(CAP_KILL) | CAP_TO_MASK(CAP_SETGID) |
                            CAP_TO_MASK(CAP_SETUID) | CAP_TO_MASK(CAP_SETPCAP);
    struct __user_cap_header_struct header = { _LINUX_CAPABILITY_VERSION_3, 0 };
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = { { 0 } };
    OWNED_BUF text = { 0 };

    if (geteuid())
        return "the agent does not run as root";
    if (syscall(SYS_capget, &header, sets) < 0 || (sets[0].effective & needed) != needed)
        return "the agent lacks one of the capabilities CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, SETGID, "
               "SETPCAP and SETUID";
    if (!is_mapped(range))
        return "the agent's user namespace does not map the range of user IDs";
    if (!fs_read_proc("/proc/self/setgroups", MAP_BYTES_MAX, &text) && strstr(buf_text(&text), "deny"))
        return "the agent's user namespace does not allow setgroups";
    return NULL;
}

static err_t find_users(struct isolation *i, const char *data_dir, struct why *reterr)
{
    const char *given = getenv("KLAMM_UID_RANGE"), *obstacle;

    if (given && !user_range_parse(given, &i->ids.range))
        return why(reterr, ERR_INVALID,
                   "KLAMM_UID_RANGE: '%.40s' must be FIRST-LAST, within 1000-2147483647 and without 65534 "
                   "and 65535",
                   given);
    if (!given)
        i->ids.range = default_ranges[!is_mapped(default_ranges[0])];
    obstacle = find_user_obstacle(i->ids.range);
    if (obstacle && given)
        return why(reterr, ERR_INVALID, "KLAMM_UID_RANGE cannot be used: %s", obstacle);
    if (obstacle) {
        add_reason(i, obstacle);
        return ERR_OK;
    }
    i->node.has_own_user = true;
    /* A container's /run can be read-only. */
    i->ids.registry = mem_printf("%s/" REGISTRY_NAME, access("/run", W_OK) ? data_dir : "/run");
    return user_ids_open(&i->ids, data_dir, reterr);
}

static void find_landlock(struct isolation *i)
{
    int abi = confinement_probe_landlock();

    if (abi >= CONFINEMENT_LANDLOCK_ABI_MIN)
        i->node.landlock_abi = abi;
    else if (abi)
        add_reason(i, "the kernel's Landlock is older than that of Linux 5.19");
    else
        add_reason(i, errno == EOPNOTSUPP ? "Landlock is disabled in the kernel"
                                          : "the kernel lacks Landlock, or a seccomp filter blocks it");
}

static bool is_script(const char *program)
{
    char start[2];
    int fd = open(program, O_RDONLY | O_CLOEXEC);
    bool found = fd >= 0 && read(fd, start, sizeof(start)) == sizeof(start) && !memcmp(start, "#!", 2);

    if (fd >= 0)
        close(fd);
    return found;
}

err_t isolation_open(struct isolation *ret, const char *data_dir, const char *program, struct why *reterr)
{
    const char *given = getenv("KLAMM_ISOLATION"), *mode = given ? given : "on";
    bool is_required = strcmp(mode, "required") == 0;
    err_t e = ERR_OK;

    *ret = (struct isolation){ .node = { .is_known = true, .uid = ISOLATION_NO_UID } };
    if (strcmp(mode, "off") == 0) {
        add_reason(ret, "KLAMM_ISOLATION is off");
    } else if (strcmp(mode, "on") != 0 && !is_required) {
        return why(reterr, ERR_INVALID, "KLAMM_ISOLATION: '%.40s' must be on, off or required", mode);
    } else if (is_script(program)) { /* the files and programs that it needs are unknown */
        add_reason(ret, "--broker-program is a script");
    } else {
        ret->node.drops_privileges = true;
        e = find_users(ret, data_dir, reterr);
        find_landlock(ret);
    }
    if (!e && is_required && ret->node.reason[0])
        e = why(reterr, ERR_UNSUPPORTED, "KLAMM_ISOLATION is required, but %s", ret->node.reason);
    if (!e)
        log_event(ret->node.reason[0] ? LOG_WARN : LOG_INFO, "isolation",
                  "state=%s own_users=%s landlock_abi=%d reason=\"%s\"", isolation_report_state(&ret->node),
                  ret->node.has_own_user ? "yes" : "no", ret->node.landlock_abi, ret->node.reason);
    return e;
}

void isolation_close(struct isolation *i)
{
    mem_free(i->ids.registry);
    *i = (struct isolation){ 0 };
}

/* A missing file is fine. */
static err_t share_file(const char *dir, const char *name, gid_t group, mode_t mode, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    struct stat st;

    if (stat(path, &st) < 0 ? errno == ENOENT : st.st_gid == group && (st.st_mode & ALLPERMS) == mode)
        return ERR_OK;
    if (chown(path, (uid_t)-1, group) < 0 || chmod(path, mode) < 0)
        return why(reterr, ERR_IO, "cannot give group %u access to %s: %s", group, path, strerror(errno));
    return ERR_OK;
}

static err_t share_files(const char *dir, gid_t group, struct why *reterr)
{
    static const struct {
        const char *name;
        mode_t mode;
    } shared[] = {
        { ".", 02710 },         { "files", 02750 },       { "server.properties", 0640 },
        { "monitoring", 0640 }, { "volume.limit", 0640 }, { "applied", 0660 },
    };
    OWNED_MEM char *files = mem_printf("%s/files", dir), *names = NULL;
    err_t e = ERR_OK;

    (void)mkdir(files, 0700); /* files can arrive while the process runs */
    for (size_t i = 0; i < ARRAY_LEN(shared) && !e; i++)
        e = share_file(dir, shared[i].name, group, shared[i].mode, reterr);
    for (const char *name = fs_list(files, &names) ? "" : names; *name && !e; name += strlen(name) + 1)
        if (strncmp(name, WANTED_IAM_JOURNAL, strlen(WANTED_IAM_JOURNAL)) != 0) /* shared by clusters */
            e = share_file(files, name, group, 0640, reterr);
    return e;
}

/* The broker reads its memory limit, and the agent's umask has closed the cgroup's directory. */
static void share_cgroups(char *const *join)
{
    for (; *join; join++) {
        OWNED_MEM char *dir = mem_strndup(*join, (size_t)(strrchr(*join, '/') - *join));

        (void)chmod(dir, 0755);
    }
}

/* A process that ran as another user, as after a rollback, has left files anywhere in the volume. */
static err_t give_volume(const char *dir, uid_t id, struct why *reterr)
{
    OWNED_MEM char *data = mem_printf("%s/data", dir);
    struct isolation_report last = spawn_read_isolation(dir);
    int64_t began_ms = clock_mono_ms();
    struct stat st;
    err_t e;

    if (!id && stat(data, &st) == 0 && !st.st_uid) /* it has never had another user */
        return ERR_OK;
    if (id && last.is_known && last.uid == id && ownership_looks_complete(data, id))
        return ERR_OK;
    e = ownership_give(data, id, reterr);
    if (!e)
        log_event(LOG_INFO, "volume_owner_changed", "dir=%s uid=%u ms=%lld", data, id,
                  (long long)(clock_mono_ms() - began_ms));
    return e;
}

static err_t set_owners(const struct isolation *i, struct confinement *c, struct why *reterr)
{
    OWNED_MEM char *cluster_dir = mem_strndup(c->dir, (size_t)(strrchr(c->dir, '/') - c->dir));
    OWNED_MEM char *applied = mem_printf("%s/applied", c->dir);
    int fd = open(applied, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    err_t e;

    if (fd >= 0) /* on a full disk, the process starts without it and confirms nothing */
        close(fd);
    if (!c->has_own_user) /* without capabilities, even root needs to own its files */
        return c->uid ? ERR_OK : give_volume(c->dir, 0, reterr);
    e = user_ids_assign(&i->ids, cluster_dir, &c->uid, reterr);
    if (!e)
        e = share_files(c->dir, c->uid, reterr);
    return e ? e : give_volume(c->dir, c->uid, reterr);
}

err_t isolation_prepare(const struct isolation *i, const char *dir, const char *program, char *const *join,
                        struct confinement *ret, struct why *reterr)
{
    int lock = spawn_lock(dir);
    err_t e;

    *ret = (struct confinement){ .dir = dir,
                                 .uid = geteuid(),
                                 .has_own_user = i->node.has_own_user,
                                 .landlock_abi = i->node.landlock_abi };
    if (lock < 0 && errno == EWOULDBLOCK)
        return why(reterr, ERR_BUSY, "%s: a process is still running in this directory", dir);
    if (lock < 0)
        return why(reterr, ERR_IO, "%s/lock: %s", dir, strerror(errno));
    close(lock); /* only the agent's loop starts processes here */
    e = set_owners(i, ret, reterr);
    share_cgroups(join);
    return e ? e : confinement_build(ret, program, reterr);
}

err_t isolation_adopt(const char *dir, const struct isolation_report *running, struct why *reterr)
{
    return running->has_own_user ? share_files(dir, (gid_t)running->uid, reterr) : ERR_OK;
}
