/* Where this process' control groups are, and what they leave it. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "agent/supervise/cgroup_internal.h"
#include "common/fs.h"
#include "common/mem.h"

enum { PROC_BYTES_MAX = 1 << 20, FILE_BYTES_MAX = 4096 };

#define CGROUP_CONTROL "/.control" /* where systemd runs a unit's other commands */

bool cgroup_has_word(const char *words, const char *word, char end)
{
    size_t n = strlen(word);

    for (const char *p = words; *p;) {
        size_t length = strcspn(p, (char[]){ end, '\n', '\0' });

        if (length == n && strncmp(p, word, n) == 0)
            return true;
        p += length + (p[length] != '\0');
    }
    return false;
}

/* One line of mountinfo. */
struct mounted {
    char root[CGROUP_PATH_MAX], at[CGROUP_PATH_MAX], type[32], options[CGROUP_PATH_MAX];
};

static bool parse_mount(const char *line, struct mounted *ret)
{
    const char *rest = strstr(line, " - ");

    return rest && sscanf(line, "%*s %*s %*s %511s %511s", ret->root, ret->at) == 2 &&
           sscanf(rest, " - %31s %*s %511s", ret->type, ret->options) == 2;
}

/* The path of this process below a hierarchy's root: of "<n>:<controllers>:<path>"; version 2 has
 * none named. */
static bool own_path(const char *self, const char *controller, char ret[CGROUP_PATH_MAX])
{
    for (const char *line = self; line && *line;
         line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL) {
        char names[128] = "";

        if (sscanf(line, "%*[0-9]:%127[^:\n]:%511[^\n]", names, ret) == 2
                ? cgroup_has_word(names, controller, ',')
                : !*controller && sscanf(line, "0::%511[^\n]", ret) == 1)
            return true;
    }
    return false;
}

/* As seen by the mount, whose root need not be the hierarchy's. */
static void place(const struct mounted *m, const char *path, char ret[CGROUP_PATH_MAX])
{
    size_t n = strcmp(m->root, "/") == 0 ? 0 : strlen(m->root);

    if (strncmp(path, m->root, n) != 0 || (path[n] && path[n] != '/'))
        path = "", n = 0; /* the mount is what this process may see of it */
    if (strcmp(path + n, "/") == 0)
        path = "", n = 0;
    (void)snprintf(ret, CGROUP_PATH_MAX, "%.255s%.250s", m->at, path + n);
}

/* Takes the leaf `own` off the end of a path. */
static bool leave(char *path, const char *own)
{
    size_t n = strlen(path), length = strlen(own);

    if (n < length || strcmp(path + n - length, own) != 0)
        return false;
    path[n - length] = '\0';
    return true;
}

static void take_mount(const struct mounted *m, const char *self, struct cgroups *ret,
                       bool *ret_two)
{
    char path[CGROUP_PATH_MAX];

    if (strcmp(m->type, "cgroup2") == 0 && own_path(self, "", path)) {
        ret->in_leaf = leave(path, CGROUP_OWN) || leave(path, CGROUP_CONTROL);
        place(m, path, ret->cpu);
        *ret_two = true;
    }
    if (*ret_two || strcmp(m->type, "cgroup") != 0)
        return;
    if (cgroup_has_word(m->options, "cpu", ',') && own_path(self, "cpu", path))
        place(m, path, ret->cpu);
    if (cgroup_has_word(m->options, "memory", ',') && own_path(self, "memory", path))
        place(m, path, ret->memory);
    if (cgroup_has_word(m->options, "blkio", ',') && own_path(self, "blkio", path))
        place(m, path, ret->io);
}

static void parse_version(const char *mountinfo, const char *self, bool want_two,
                          struct cgroups *ret)
{
    bool two = false;

    *ret = (struct cgroups){ .version = 0 };
    for (const char *line = mountinfo; line && *line;
         line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL) {
        OWNED_MEM char *one = mem_strndup(line, strcspn(line, "\n"));
        struct mounted m;

        if (parse_mount(one, &m) && (strcmp(m.type, "cgroup2") == 0) == want_two)
            take_mount(&m, self, ret, &two);
    }
    if (two)
        memcpy(ret->memory, ret->cpu, CGROUP_PATH_MAX);
    ret->version = two ? 2 : ret->cpu[0] && ret->memory[0] ? 1 : 0;
}

/* Version 2 may be mounted beside version 1 and have no controllers. */
static bool has_controller(const char *at, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/cgroup.controllers", at);
    OWNED_BUF text = { 0 };

    return !fs_read_proc(path, 4096, &text) && cgroup_has_word(buf_text(&text), name, ' ');
}

void cgroups_parse(const char *mountinfo, const char *self, struct cgroups *ret)
{
    parse_version(mountinfo, self, true, ret);
    if (ret->version == 2 && has_controller(ret->cpu, "cpu") && has_controller(ret->cpu, "memory")) {
        if (has_controller(ret->cpu, "io"))
            memcpy(ret->io, ret->cpu, CGROUP_PATH_MAX);
        return;
    }
    parse_version(mountinfo, self, false, ret);
    if (!ret->version)
        (void)why(&ret->reason, ERR_NOT_FOUND,
                  "no mounted cgroup hierarchy has both the cpu and memory controllers");
}

void cgroups_read(struct cgroups *ret)
{
    OWNED_BUF mounts = { 0 };
    OWNED_BUF self = { 0 };

    (void)fs_read_proc("/proc/self/mountinfo", PROC_BYTES_MAX, &mounts);
    (void)fs_read_proc("/proc/self/cgroup", PROC_BYTES_MAX, &self);
    cgroups_parse(buf_text(&mounts), buf_text(&self), ret);
}

/* --- what they leave --- */

/* Up to two numbers of a group's file; those that are missing, or the word max, stay as they are. */
static bool read_numbers(const char *dir, const char *name, long long *a, long long *b)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    OWNED_BUF text = { 0 };

    if (fs_read_proc(path, FILE_BYTES_MAX, &text))
        return false;
    return sscanf(buf_text(&text), "%lld %lld", a, b) >= 1;
}

static int64_t cpus_of(int version, const char *dir)
{
    long long quota = -1, period = 0, none;

    if (version == 2)
        (void)read_numbers(dir, "cpu.max", &quota, &period);
    else if (read_numbers(dir, "cpu.cfs_quota_us", &quota, &none))
        (void)read_numbers(dir, "cpu.cfs_period_us", &period, &none);
    if (quota <= 0 || period <= 0)
        return INT64_MAX;
    return quota < period ? 1 : quota / period;
}

static int64_t memory_of(int version, const char *dir)
{
    long long bytes = 0, none;

    (void)read_numbers(dir, version == 2 ? "memory.max" : "memory.limit_in_bytes", &bytes, &none);
    return bytes > 0 ? bytes : INT64_MAX;
}

/* The least that a group or one above it says: all of them count. */
static int64_t least(int version, const char *at, int64_t (*of)(int version, const char *dir))
{
    char dir[CGROUP_PATH_MAX];
    int64_t found = INT64_MAX;

    (void)snprintf(dir, sizeof(dir), "%s", at);
    while (dir[0]) {
        int64_t here = of(version, dir);

        found = here < found ? here : found;
        *strrchr(dir, '/') = '\0';
    }
    return found;
}

void cgroups_room(const struct cgroups *c, int64_t *ret_cpus, int64_t *ret_memory_bytes)
{
    *ret_cpus = least(c->version, c->cpu, cpus_of);
    *ret_memory_bytes = least(c->version, c->memory, memory_of);
}
