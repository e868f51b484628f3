#include "agent/supervise/cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/supervise/cgroup_internal.h"
#include "agent/volume/directory.h"
#include "common/fs.h"
#include "common/mem.h"

enum { PERIOD_US = 100000, RECORD_BYTES_MAX = 8 * CGROUP_PATH_MAX };
enum { KILL_ROUNDS = 10, MEMBERS_BYTES_MAX = 1 << 20 };

#define TRIAL "klamm-trial"

/* --- files --- */

err_t cgroup_put(const char *dir, const char *name, const char *text, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    err_t e = ERR_OK;

    if (fd < 0 || write(fd, text, strlen(text)) != (ssize_t)strlen(text))
        e = why(reterr, errno == EBUSY ? ERR_BUSY : err_from_errno(errno), "%s: %s: %s", path, text,
                strerror(errno));
    if (fd >= 0)
        close(fd);
    return e;
}

static err_t make_dir(const char *dir, struct why *reterr)
{
    if (mkdir(dir, 0755) < 0 && errno != EEXIST)
        return why(reterr, err_from_errno(errno), "%s: %s", dir, strerror(errno));
    return ERR_OK;
}

static err_t put_number(const char *dir, const char *name, int64_t n, struct why *reterr)
{
    OWNED_MEM char *text = mem_printf("%lld", (long long)n);

    return cgroup_put(dir, name, text, reterr);
}

static err_t put_limits(int version, const char *cpu, const char *memory,
                        const struct cgroup_limits *l, struct why *reterr)
{
    OWNED_MEM char *quota = l->cpus
                                ? mem_printf("%lld %d", (long long)l->cpus * PERIOD_US, PERIOD_US)
                                : mem_printf("max %d", PERIOD_US);
    OWNED_MEM char *memory_max =
        l->memory_bytes ? mem_printf("%lld", (long long)l->memory_bytes) : mem_strdup("max");
    err_t e;

    if (version == 2) {
        e = cgroup_put(cpu, "cpu.max", quota, reterr);
        return e ? e : cgroup_put(memory, "memory.max", memory_max, reterr);
    }
    e = put_number(cpu, "cpu.cfs_period_us", PERIOD_US, reterr);
    if (!e)
        e = put_number(cpu, "cpu.cfs_quota_us", l->cpus ? l->cpus * PERIOD_US : -1, reterr);
    return e ? e
             : put_number(memory, "memory.limit_in_bytes", l->memory_bytes ? l->memory_bytes : -1,
                          reterr);
}

/* Version 2: groups made in the agent's may be limited. */
static err_t enable(struct cgroups *c, struct why *reterr)
{
    OWNED_MEM char *own = mem_printf("%s" CGROUP_OWN, c->cpu);
    err_t e = cgroup_put(c->cpu, "cgroup.subtree_control", "+cpu +memory", reterr);

    if (e != ERR_BUSY)
        return e;
    e = make_dir(own, reterr);
    if (!e)
        e = cgroup_put(own, "cgroup.procs", "0", reterr);
    if (!e)
        e = cgroup_put(c->cpu, "cgroup.subtree_control", "+cpu +memory", reterr);
    return e;
}

static err_t try_out(struct cgroups *c, struct why *reterr)
{
    OWNED_MEM char *cpu = mem_printf("%s/" TRIAL "-%d", c->cpu, getpid()); /* other agents try as well */
    OWNED_MEM char *memory = mem_printf("%s/" TRIAL "-%d", c->memory, getpid());
    const struct cgroup_limits limits = { 1, 1 << 30 };
    err_t e = c->version == 2 ? enable(c, reterr) : ERR_OK;

    if (!e)
        e = make_dir(cpu, reterr);
    if (!e)
        e = make_dir(memory, reterr);
    if (!e)
        e = put_limits(c->version, cpu, memory, &limits, reterr);
    (void)rmdir(cpu);
    (void)rmdir(memory);
    return e;
}

void cgroups_find(struct cgroups *ret)
{
    cgroups_read(ret);
    if (ret->version && try_out(ret, &ret->reason))
        ret->version = 0;
}

err_t cgroups_release(struct why *reterr)
{
    struct cgroups c;

    cgroups_read(&c);
    if (c.version != 2 || !c.in_leaf)
        return ERR_OK;
    if (c.io[0])
        (void)cgroup_put(c.cpu, "cgroup.subtree_control", "-io", NULL);
    return cgroup_put(c.cpu, "cgroup.subtree_control", "-cpu -memory", reterr);
}

/* --- a process' group --- */

/* Its directories, a line each; with version 2 it is one. */
static char *directories(const struct cgroups *c, const char *id)
{
    OWNED_MEM char *name = volume_name(id);

    return c->version == 2 ? mem_printf("%s/%s\n", c->cpu, name)
                           : mem_printf("%s/%s\n%s/%s\n", c->cpu, name, c->memory, name);
}

/* Removes those of `old` that `keep` does not have; another's are not klamm's name. */
static err_t remove_lines(const char *old, const char *keep, struct why *reterr)
{
    err_t e = ERR_OK;

    for (const char *line = old; *line;
         line += strcspn(line, "\n") + (line[strcspn(line, "\n")] == '\n')) {
        OWNED_MEM char *dir = mem_strndup(line, strcspn(line, "\n"));
        const char *name = strrchr(dir, '/');

        if (!name || strncmp(name, "/klamm-", 7) != 0 || cgroup_has_word(keep, dir, '\n'))
            continue;
        if (rmdir(dir) < 0 && errno != ENOENT)
            e = why(reterr, errno == EBUSY ? ERR_BUSY : err_from_errno(errno), "%s: %s", dir,
                    strerror(errno));
    }
    return e;
}

static err_t read_record(const char *dir, struct buf *ret)
{
    OWNED_MEM char *path = mem_printf("%s/cgroup", dir);
    err_t e = fs_read_all(fs_posix(), path, RECORD_BYTES_MAX, ret);

    return e == ERR_NOT_FOUND ? ERR_OK : e;
}

/* Cgroups end with the machine, so nothing here need last over its power cut. */
static err_t put_record(const char *dir, const char *text, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/cgroup", dir);
    OWNED_MEM char *tmp = mem_printf("%s/cgroup.tmp", dir);
    err_t e;

    (void)unlink(tmp);
    e = cgroup_put(dir, "cgroup.tmp", text, reterr);
    if (!e && rename(tmp, path) < 0)
        e = why(reterr, err_from_errno(errno), "%s: %s", path, strerror(errno));
    return e;
}

/* The record names what is wanted, and of the rest what could not be removed. */
static err_t note(const char *dir, const char *wanted, struct why *reterr)
{
    OWNED_BUF record = { 0 };
    OWNED_MEM char *both = NULL;
    err_t e = read_record(dir, &record);
    const char *old = buf_text(&record);

    if (e)
        return why(reterr, e, "%s/cgroup: %s", dir, err_text(e));
    if (strcmp(old, wanted) == 0)
        return ERR_OK;
    if (!remove_lines(old, wanted, NULL))
        return put_record(dir, wanted, reterr);
    both = mem_printf("%s%s", wanted, old);
    return strstr(old, wanted) ? ERR_OK : put_record(dir, both, reterr);
}

err_t cgroup_add_directory(const char *dir, const char *group, struct why *reterr)
{
    OWNED_BUF record = { 0 };
    err_t e = read_record(dir, &record);

    if (e)
        return why(reterr, e, "%s/cgroup: %s", dir, err_text(e));
    if (!cgroup_has_word(buf_text(&record), group, '\n')) {
        buf_printf(&record, "%s\n", group);
        e = put_record(dir, buf_text(&record), reterr);
    }
    return e ? e : make_dir(group, reterr);
}

static err_t make(const struct cgroups *c, const char *dir, const char *wanted,
                  const struct cgroup_limits *limits, struct why *reterr)
{
    OWNED_MEM char *cpu = mem_strndup(wanted, strcspn(wanted, "\n"));
    const char *second = wanted + strlen(cpu) + 1;
    OWNED_MEM char *memory = *second ? mem_strndup(second, strcspn(second, "\n")) : mem_strdup(cpu);
    err_t e = note(dir, wanted, reterr);

    if (!e)
        e = make_dir(cpu, reterr);
    if (!e)
        e = make_dir(memory, reterr);
    return e ? e : put_limits(c->version, cpu, memory, limits, reterr);
}

err_t cgroup_make(const struct cgroups *c, const char *dir, const char *id,
                  const struct cgroup_limits *limits, char *ret_join[CGROUP_CONTROLLERS + 1],
                  struct why *reterr)
{
    OWNED_MEM char *wanted = NULL;
    int n = 0;
    err_t e;

    memset(ret_join, 0, (CGROUP_CONTROLLERS + 1) * sizeof(ret_join[0]));
    if (!c->version || (!limits->cpus && !limits->memory_bytes))
        return ERR_OK;
    wanted = directories(c, id);
    e = make(c, dir, wanted, limits, reterr);
    for (const char *p = wanted; !e && *p; p = strchr(p, '\n') + 1)
        ret_join[n++] = mem_printf("%.*s/cgroup.procs", (int)strcspn(p, "\n"), p);
    return e;
}

void cgroup_join_done(char *join[CGROUP_CONTROLLERS + 1])
{
    for (int i = 0; i < CGROUP_CONTROLLERS; i++)
        mem_free(join[i]);
}

static err_t move(char *const join[], pid_t pid, struct why *reterr)
{
    OWNED_MEM char *text = mem_printf("%d", pid);
    err_t e = ERR_OK;

    for (int i = 0; join[i] && !e; i++) {
        OWNED_MEM char *dir = mem_strndup(join[i], (size_t)(strrchr(join[i], '/') - join[i]));

        e = cgroup_put(dir, "cgroup.procs", text, reterr);
    }
    return e;
}

err_t cgroup_adopt(const struct cgroups *c, const char *dir, const char *id,
                   const struct cgroup_limits *limits, pid_t pid, struct why *reterr)
{
    char *join[CGROUP_CONTROLLERS + 1];
    OWNED_MEM char *wanted = directories(c, id);
    err_t e = cgroup_make(c, dir, id, limits, join, reterr);

    if (!e)
        e = move(join, pid, reterr);
    if (!e && join[0]) /* what it was in before is empty now */
        e = note(dir, wanted, reterr);
    cgroup_join_done(join);
    return e;
}

/* A process can fork after the list was read, so it is read again until it is empty, a few times at most. */
static void kill_members(const char *group)
{
    OWNED_MEM char *path = mem_printf("%s/cgroup.procs", group);

    for (int round = 0; round < KILL_ROUNDS; round++) {
        OWNED_BUF members = { 0 };
        char *end;

        if (fs_read_proc(path, MEMBERS_BYTES_MAX, &members) || !members.n)
            return;
        for (const char *at = buf_text(&members); *at; at = end + (*end != '\0')) {
            long pid = strtol(at, &end, 10);

            if (pid > 1) /* a member in another PID namespace is listed as 0 */
                (void)kill((pid_t)pid, SIGKILL);
        }
    }
}

void cgroup_kill(const char *dir)
{
    OWNED_BUF record = { 0 };
    OWNED_MEM char *lines = mem_strdup(read_record(dir, &record) ? "" : buf_text(&record));

    for (char *rest = lines, *group; (group = strsep(&rest, "\n"));)
        if (strrchr(group, '/') && strncmp(strrchr(group, '/'), "/klamm-", 7) == 0)
            kill_members(group);
}

err_t cgroup_remove(const char *dir, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/cgroup", dir);
    OWNED_BUF record = { 0 };
    err_t e = read_record(dir, &record);

    if (e)
        return why(reterr, e, "%s: %s", path, err_text(e));
    e = remove_lines(buf_text(&record), "", reterr);
    if (!e && record.n)
        (void)unlink(path);
    return e;
}
