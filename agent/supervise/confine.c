#include "agent/supervise/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <linux/landlock.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/supervise/syscall_filter.h"
#include "common/fs.h"
#include "common/mem.h"

/* The headers of Linux 5.15 end at ABI 1, so later additions are defined here. */
enum { ABI_TRUNCATE = 3, ABI_IOCTL = 5, ABI_SCOPES = 6 };
enum { ACCESS_REFER = 1 << 13, ACCESS_TRUNCATE = 1 << 14, ACCESS_IOCTL = 1 << 15 };
enum { SCOPE_ABSTRACT_SOCKETS = 1, SCOPE_SIGNALS = 2 };

struct ruleset_attributes {
    uint64_t files, network, scopes;
};

enum {
    READ = LANDLOCK_ACCESS_FS_READ_FILE,
    LIST = READ | LANDLOCK_ACCESS_FS_READ_DIR,
    RUN = READ | LANDLOCK_ACCESS_FS_EXECUTE,
    WRITE = READ | LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_TRUNCATE,
    /* No symbolic links, devices, FIFOs or sockets, and no execution. */
    STORE = LIST | WRITE | LANDLOCK_ACCESS_FS_REMOVE_DIR | LANDLOCK_ACCESS_FS_REMOVE_FILE |
            LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_MAKE_REG | ACCESS_REFER,
};

struct rule {
    const char *path;
    unsigned access;
};

/* Not all of /etc or /usr: klammd's configuration and secrets can be there. */
static const struct rule system_rules[] = {
    { "/lib", RUN },
    { "/lib64", RUN },
    { "/usr/lib", RUN },
    { "/usr/lib64", RUN },
    { "/usr/local/lib", RUN },
    { "/etc/ld.so.cache", READ },
    { "/etc/ld.so.preload", READ },
    { "/etc/localtime", READ },
    { "/usr/share/zoneinfo", READ },
    { "/etc/gai.conf", READ },
    { "/etc/host.conf", READ },
    { "/etc/hosts", READ },
    { "/etc/nsswitch.conf", READ },
    { "/etc/resolv.conf", READ },
    { "/run/systemd/resolve", READ },
    { "/etc/ssl/certs", LIST },
    { "/etc/ssl/openssl.cnf", READ },
    { "/etc/ssl/fipsmodule.cnf", READ },
    { "/etc/ca-certificates", READ },
    { "/etc/crypto-policies", READ },
    { "/etc/pki/ca-trust", READ },
    { "/etc/pki/tls/openssl.cnf", READ },
    { "/etc/pki/tls/openssl.d", LIST },
    { "/var/lib/ca-certificates", READ },
    { "/usr/share/ca-certificates", READ },
    { "/usr/share/crypto-policies", READ },
    { "/usr/local/share/ca-certificates", READ },
    { "/dev/null", WRITE },
    { "/dev/urandom", READ },
    { "/proc", LIST },
    { "/sys/devices/system/cpu", LIST },
    { "/sys/fs/cgroup", READ },
};

static const struct rule process_rules[] = { { ".", READ }, { "applied", WRITE }, { "data", STORE } };

/* The agent's environment can hold credentials, so only these variables are passed on. */
static const char *const kept_variables[] = {
    "KLAMM_LOG",    "TZ",           "LD_LIBRARY_PATH", "LD_PRELOAD",   "GLIBC_TUNABLES", "MALLOC_ARENA_MAX",
    "OPENSSL_CONF", "ASAN_OPTIONS", "LSAN_OPTIONS",    "TSAN_OPTIONS", "UBSAN_OPTIONS",
};

int confinement_probe_landlock(void)
{
    long abi = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);

    return abi < 0 ? 0 : (int)abi;
}

static uint64_t get_handled_access(int abi)
{
    return (2 * ACCESS_REFER - 1) | (abi >= ABI_TRUNCATE ? ACCESS_TRUNCATE : 0) |
           (abi >= ABI_IOCTL ? ACCESS_IOCTL : 0);
}

/* A path that the agent itself cannot reach needs no rule. */
static err_t allow_path(const struct confinement *c, const char *path, unsigned access, struct why *reterr)
{
    struct landlock_path_beneath_attr rule = { access & get_handled_access(c->landlock_abi),
                                               open(path, O_PATH | O_CLOEXEC) };
    err_t e = ERR_OK;

    if (rule.parent_fd < 0 && (errno == ENOENT || errno == ENOTDIR || errno == EACCES))
        return ERR_OK;
    if (rule.parent_fd < 0 ||
        syscall(SYS_landlock_add_rule, c->ruleset_fd, LANDLOCK_RULE_PATH_BENEATH, &rule, 0) < 0)
        e = why(reterr, ERR_IO, "cannot add a Landlock rule for %s: %s", path, strerror(errno));
    if (rule.parent_fd >= 0)
        close(rule.parent_fd);
    return e;
}

/* Allows the absolute paths in an environment variable that the process inherits. */
static err_t allow_variable(const struct confinement *c, const char *name, struct why *reterr)
{
    const char *value = getenv(name);
    OWNED_MEM char *list = mem_strdup(value ? value : "");
    char *rest = list, *path;
    err_t e = ERR_OK;

    while (!e && (path = strsep(&rest, ": ")))
        if (*path == '/')
            e = allow_path(c, path, READ, reterr);
    return e;
}

/* The archive of `make dist` has libraries in lib/klamm, next to the programs' directory. */
static err_t allow_bundled_libraries(const struct confinement *c, const char *program, struct why *reterr)
{
    char resolved[PATH_MAX];
    OWNED_MEM char *path =
        realpath(program, resolved) ? mem_printf("%s/../lib/klamm", dirname(resolved)) : NULL;

    return path ? allow_path(c, path, READ, reterr) : ERR_OK;
}

static err_t build_ruleset(struct confinement *c, const char *program, struct why *reterr)
{
    static const char *const variables[] = { "LD_LIBRARY_PATH", "LD_PRELOAD", "OPENSSL_CONF" };
    const struct ruleset_attributes attributes = {
        .files = get_handled_access(c->landlock_abi),
        .scopes = c->landlock_abi >= ABI_SCOPES ? SCOPE_ABSTRACT_SOCKETS | SCOPE_SIGNALS : 0,
    };
    int fd = (int)syscall(SYS_landlock_create_ruleset, &attributes, sizeof(attributes), 0);
    err_t e = ERR_OK;

    c->ruleset_fd = fd < 0 ? fd : fcntl(fd, F_DUPFD_CLOEXEC, CONFINEMENT_RULESET_FD + 1);
    if (c->ruleset_fd < 0)
        e = why(reterr, ERR_IO, "cannot create a Landlock ruleset: %s", strerror(errno));
    if (fd >= 0)
        close(fd);
    if (!e)
        e = allow_path(c, program, RUN, reterr);
    if (!e)
        e = allow_bundled_libraries(c, program, reterr);
    for (size_t i = 0; i < ARRAY_LEN(system_rules) && !e; i++)
        e = allow_path(c, system_rules[i].path, system_rules[i].access, reterr);
    for (size_t i = 0; i < ARRAY_LEN(variables) && !e; i++)
        e = allow_variable(c, variables[i], reterr);
    for (size_t i = 0; i < ARRAY_LEN(process_rules) && !e; i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", c->dir, process_rules[i].path);

        e = allow_path(c, path, process_rules[i].access, reterr);
    }
    return e;
}

err_t confinement_build(struct confinement *c, const char *program, struct why *reterr)
{
    size_t n = 0;

    c->environment = (char **)mem_zero((ARRAY_LEN(kept_variables) + 2) * sizeof(char *));
    c->environment[n++] = mem_printf(FS_LOCAL_VARIABLE "=%s", c->dir);
    for (size_t i = 0; i < ARRAY_LEN(kept_variables); i++) {
        const char *value = getenv(kept_variables[i]);

        if (value)
            c->environment[n++] = mem_printf("%s=%s", kept_variables[i], value);
    }
    return c->landlock_abi ? build_ruleset(c, program, reterr) : ERR_OK;
}

err_t confinement_share_folder(struct confinement *c, int fd, gid_t group, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("/proc/self/fd/%d", fd);

    c->shared_group = group;
    return c->landlock_abi ? allow_path(c, path, STORE, reterr) : ERR_OK;
}

err_t confinement_allow_programs(const struct confinement *c, const char *path, struct why *reterr)
{
    return c->landlock_abi ? allow_path(c, path, LIST | RUN, reterr) : ERR_OK;
}

void confinement_done(struct confinement *c)
{
    for (char **variable = c->environment; variable && *variable; variable++)
        mem_free(*variable);
    mem_free((void *)c->environment);
    if (c->ruleset_fd > CONFINEMENT_RULESET_FD)
        close(c->ruleset_fd);
    *c = (struct confinement){ 0 };
}

/* Without CAP_SETPCAP the set cannot be changed, but no_new_privs then keeps it from taking effect. */
static bool empty_bounding_set(bool is_required)
{
    for (unsigned long capability = 0; prctl(PR_CAPBSET_READ, capability, 0, 0, 0) >= 0; capability++)
        if (prctl(PR_CAPBSET_DROP, capability, 0, 0, 0) < 0)
            return !is_required && errno == EPERM;
    return true;
}

/* System calls instead of the C library's functions, which signal the parent's other threads. */
static bool switch_user(uid_t id, gid_t shared)
{
    return prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) == 0 && syscall(SYS_setgroups, shared ? 1 : 0, &shared) == 0 &&
           syscall(SYS_setresgid, id, id, id) == 0 && syscall(SYS_setresuid, id, id, id) == 0;
}

/* An empty inheritable set empties the ambient set too. Exec then clears the others for a user that is not
 * root. */
static bool set_capabilities(uint32_t kept)
{
    struct __user_cap_header_struct header = { _LINUX_CAPABILITY_VERSION_3, 0 };
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = { { kept, kept, 0 } };

    return syscall(SYS_capset, &header, sets) == 0;
}

const char *confinement_enter(const struct confinement *c)
{
    if (chdir(c->dir) < 0)
        return "chdir";
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return "setting no_new_privs";
    if (!empty_bounding_set(c->has_own_user))
        return "emptying the capability bounding set";
    if (c->has_own_user && !switch_user(c->uid, c->shared_group))
        return "changing the user";
    if (!set_capabilities(c->has_own_user ? CAP_TO_MASK(CAP_DAC_OVERRIDE) : 0))
        return "dropping capabilities";
    if (c->landlock_abi && syscall(SYS_landlock_restrict_self, CONFINEMENT_RULESET_FD, 0) < 0)
        return "enforcing the Landlock ruleset";
    return syscall_filter_install(c->has_children) ? NULL : "installing the seccomp filter";
}

struct isolation_report confinement_describe(const struct confinement *c)
{
    if (!c)
        return (struct isolation_report){ .is_known = true, .uid = geteuid() };
    return (struct isolation_report){ .is_known = true,
                                      .has_own_user = c->has_own_user,
                                      .drops_privileges = true,
                                      .landlock_abi = c->landlock_abi,
                                      .uid = c->uid };
}
