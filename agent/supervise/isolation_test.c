/* What an agent does on machines that lack something. Each case runs in a child that has lost it, and
 * launches cat(1) in place of a broker. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/supervise/isolation.h"
#include "agent/supervise/spawn.h"
#include "common/fs.h"
#include "common/mem.h"

#define PROGRAM "/bin/cat"

enum { UNSUPPORTED = 77 };

struct outcome {
    struct isolation_report process;
    struct buf log;
};

static bool block_landlock(void)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_landlock_create_ruleset, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = { ARRAY_LEN(code), code };

    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter, 0, 0) == 0;
}

/* The parent writes the mapping while the child is stopped. */
static bool enter_user_namespace(void)
{
    return unshare(CLONE_NEWUSER) == 0 && raise(SIGSTOP) == 0;
}

static void write_map(pid_t pid, const char *name, const char *map)
{
    OWNED_MEM char *path = mem_printf("/proc/%d/%s", pid, name);
    int fd = open(path, O_WRONLY | O_CLOEXEC);

    assert_int_equal(write(fd, map, strlen(map)), strlen(map));
    close(fd);
}

static int act_as_agent(const char *root, const char *dir)
{
    char *argv[] = { mem_strdup(PROGRAM), mem_strdup("/proc/self/status"), mem_strdup("data/meta"),
                     mem_strdup("/etc/passwd"), mem_printf("%s/secret", root), NULL };
    char *join[] = { NULL };
    struct confinement c;
    struct isolation i;
    pid_t pid;
    int fd;

    return isolation_open(&i, root, PROGRAM, NULL) || isolation_prepare(&i, dir, PROGRAM, join, &c, NULL) ||
           spawn_start(&(struct spawn_request){ dir, argv, join, 0, &c, NULL }, &pid, &fd, NULL) ||
           waitpid(pid, NULL, 0) != pid;
}

static struct outcome run_case(bool (*restrict_agent)(void), const char *map)
{
    OWNED_MEM char *root = test_dir(), *dir = mem_printf("%s/processes/cluster/broker-1", root);
    OWNED_MEM char *data = mem_printf("%s/data", dir), *meta = mem_printf("%s/meta", data);
    OWNED_MEM char *secret = mem_printf("%s/secret", root), *log = mem_printf("%s/log.txt", dir);
    struct outcome o = { 0 };
    int status;
    pid_t pid;

    if (geteuid() || (map && confinement_probe_landlock() < CONFINEMENT_LANDLOCK_ABI_MIN))
        skip();
    assert_ok(fs_mkdirs(fs_posix(), data, 0700));
    assert_ok(fs_put(meta, slice_make("own data\n", 9), 0600));
    assert_ok(fs_put(secret, slice_make("leaked\n", 7), 0600));
    pid = fork();
    if (!pid)
        _exit(restrict_agent() ? act_as_agent(root, dir) : UNSUPPORTED);
    assert_int_equal(waitpid(pid, &status, WUNTRACED), pid);
    if (map && WIFSTOPPED(status)) {
        write_map(pid, "uid_map", map);
        write_map(pid, "gid_map", map);
        assert_int_equal(kill(pid, SIGCONT), 0);
        assert_int_equal(waitpid(pid, &status, 0), pid);
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == UNSUPPORTED)
        skip();
    assert_int_equal(status, 0);
    o.process = spawn_read_isolation(dir);
    assert_ok(fs_read_all(fs_posix(), log, 1 << 16, &o.log));
    assert_non_null(strstr(buf_text(&o.log), "CapPrm:\t0000000000000000\nCapEff:\t0000000000000000\n"
                                             "CapBnd:\t0000000000000000\nCapAmb:\t0000000000000000\n"));
    assert_non_null(strstr(buf_text(&o.log), "NoNewPrivs:\t1\n"));
    assert_non_null(strstr(buf_text(&o.log), "own data\n"));
    assert_null(strstr(buf_text(&o.log), "leaked"));
    assert_int_equal(strstr(buf_text(&o.log), "root:x:0") == NULL, o.process.landlock_abi > 0);
    return o;
}

static void without_landlock_a_process_still_has_its_own_user(void **state)
{
    struct outcome o = run_case(block_landlock, NULL);

    (void)state;
    assert_string_equal(isolation_report_state(&o.process), "partial");
    assert_true(o.process.has_own_user && o.process.uid && !o.process.landlock_abi);
    buf_done(&o.log);
}

static void a_container_with_65536_ids_uses_the_small_range(void **state)
{
    struct outcome o = run_case(enter_user_namespace, "0 0 65536\n");

    (void)state;
    assert_string_equal(isolation_report_state(&o.process), "full");
    assert_in_range(o.process.uid, 60706, 61183);
    buf_done(&o.log);
}

static void a_container_with_one_id_relies_on_landlock(void **state)
{
    struct outcome o = run_case(enter_user_namespace, "0 0 1\n");

    (void)state;
    assert_string_equal(isolation_report_state(&o.process), "partial");
    assert_true(!o.process.has_own_user && !o.process.uid && o.process.landlock_abi);
    buf_done(&o.log);
}

static void expect_refusal(const char *program, const char *variable, const char *value, const char *text)
{
    struct isolation i;
    struct why reason;

    assert_int_equal(setenv(variable, value, 1), 0);
    assert_int_not_equal(isolation_open(&i, "/nonexistent", program, &reason), ERR_OK);
    assert_non_null(strstr(reason.text, text));
    isolation_close(&i);
    assert_int_equal(unsetenv(variable), 0);
}

static void settings_that_cannot_take_effect_are_refused(void **state)
{
    OWNED_MEM char *dir = test_dir(), *script = mem_printf("%s/wrapper", dir);
    struct isolation i;

    (void)state;
    assert_ok(fs_put(script, slice_make("#!/bin/sh\n", 10), 0755));
    expect_refusal(PROGRAM, "KLAMM_ISOLATION", "yes", "KLAMM_ISOLATION: 'yes' must be");
    expect_refusal(PROGRAM, "KLAMM_UID_RANGE", "0-100", "KLAMM_UID_RANGE: '0-100' must be");
    expect_refusal(script, "KLAMM_ISOLATION", "required", "--broker-program is a script");
    assert_ok(isolation_open(&i, dir, script, NULL));
    assert_string_equal(isolation_report_state(&i.node), "none");
    isolation_close(&i);
}

TEST_MAIN(TEST(without_landlock_a_process_still_has_its_own_user),
          TEST(a_container_with_65536_ids_uses_the_small_range),
          TEST(a_container_with_one_id_relies_on_landlock),
          TEST(settings_that_cannot_take_effect_are_refused))
