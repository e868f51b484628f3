#include "agent/supervise/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"

enum { STAT_BYTES = 1024, STARTTIME_FIELD = 22, LOCK_FD = 3, PID_BYTES_MAX = 256 };
enum { RULESET_FD = CONFINEMENT_RULESET_FD, BOOT_ID_BYTES = 36 };

static int pidfd_of(pid_t pid)
{
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

/* Field 22 of /proc/<pid>/stat as it stands there, "" on failure; the name in field 2 may hold
 * anything, so counting begins behind its last ')'. Safe between fork and exec. */
static void start_time(const char *stat_path, char ret[32])
{
    char text[STAT_BYTES];
    int fd = open(stat_path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);
    char *p;
    size_t length;

    ret[0] = '\0';
    if (fd >= 0)
        close(fd);
    if (n <= 0)
        return;
    text[n] = '\0';
    p = strrchr(text, ')');
    for (int field = 2; p && field < STARTTIME_FIELD; field++)
        p = strchr(p + 1, ' ');
    if (!p)
        return;
    length = strspn(p + 1, "0123456789");
    if (length && length < 32) {
        memcpy(ret, p + 1, length);
        ret[length] = '\0';
    }
}

/* Writes no terminator. Returns the length, or 0 on failure. Safe between fork and exec. */
static size_t put_boot_id(char *to)
{
    int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : read(fd, to, BOOT_ID_BYTES);

    if (fd >= 0)
        close(fd);
    return n == BOOT_ID_BYTES ? BOOT_ID_BYTES : 0;
}

static size_t put_number(char *to, unsigned long v)
{
    char digits[24];
    size_t n = 0;

    do
        digits[n++] = (char)('0' + v % 10);
    while (v /= 10);
    for (size_t i = 0; i < n; i++)
        to[i] = digits[n - 1 - i];
    return n;
}

static bool put_line(const char *path, int flags, const char *line, size_t n)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC | flags, 0600);
    bool whole = fd >= 0 && write(fd, line, n) == (ssize_t)n;

    if (fd >= 0)
        close(fd);
    return whole;
}

static size_t put_field(char *to, unsigned long v)
{
    *to = ' ';
    return 1 + put_number(to + 1, v);
}

/* "<pid> <start time> <launch>\n", old or new, never a mix. On a full disk the old one is written
 * over, for which there is room: a broker can serve readers there. What may be left of a longer one
 * stands behind the line's end, and nobody reads it.
 * A confined process adds "<uid> <1 if the user is the cluster's own> <Landlock ABI> <boot ID>". */
static bool put_pid(const char *pid_tmp, const char *pid_path, const struct spawn_request *r)
{
    char line[PID_BYTES_MAX], start[32];
    size_t n;

    start_time("/proc/self/stat", start);
    n = put_number(line, (unsigned long)getpid());
    line[n++] = ' ';
    memcpy(line + n, start, strlen(start));
    n += strlen(start);
    n += put_field(line + n, (unsigned long)r->launch);
    if (r->confinement) {
        n += put_field(line + n, r->confinement->uid);
        n += put_field(line + n, r->confinement->has_own_user);
        n += put_field(line + n, (unsigned long)r->confinement->landlock_abi);
        line[n++] = ' ';
        n += put_boot_id(line + n);
    }
    line[n++] = '\n';
    if (put_line(pid_tmp, O_CREAT | O_TRUNC, line, n))
        return rename(pid_tmp, pid_path) == 0;
    return put_line(pid_path, 0, line, n);
}

/* `fd` may be -1. */
static bool put_optional_descriptor(int fd, int number)
{
    if (fd >= 0)
        return dup2(fd, number) >= 0;
    close(number);
    return true;
}

/* Standard streams and the lock, and nothing else of the agent's: a connection of the agent that lived
 * on here would not end with the agent. */
static bool put_descriptors(int log_fd, int lock_fd, const struct spawn_request *r)
{
    const struct confinement *c = r->confinement;
    bool has_ruleset = c && c->landlock_abi;
    int fd = open("/dev/null", O_RDONLY);

    if (dup2(fd, 0) < 0 || dup2(log_fd, 1) < 0 || dup2(log_fd, 2) < 0)
        return false;
    if (lock_fd == LOCK_FD ? fcntl(lock_fd, F_SETFD, 0) < 0 : dup2(lock_fd, LOCK_FD) < 0)
        return false;
    if (has_ruleset && dup3(c->ruleset_fd, RULESET_FD, O_CLOEXEC) < 0)
        return false;
    if (!has_ruleset)
        close(RULESET_FD);
    return put_optional_descriptor(r->store ? r->store->key : -1, STORE_KEY_FD) &&
           put_optional_descriptor(r->store ? r->store->folder : -1, STORE_FOLDER_FD) &&
           syscall(SYS_close_range, STORE_FOLDER_FD + 1, ~0u, 0) == 0;
}

static bool put_groups(char *const *join)
{
    for (; *join; join++) {
        int fd = open(*join, O_WRONLY | O_CLOEXEC);

        if (fd < 0 || write(fd, "0", 1) != 1)
            return false;
        close(fd);
    }
    return true;
}

/* The last line of a process's log says why it ended. */
static void say_unstarted(const char *problem, const char *subject)
{
    const char *texts[] = { problem, subject, ": ", strerrordesc_np(errno), "\n" };

    for (unsigned i = 0; i < ARRAY_LEN(texts); i++)
        if (texts[i] && write(STDERR_FILENO, texts[i], strlen(texts[i])) < 0)
            return;
}

/* In the child: only calls that are safe after a fork of a process with threads. */
static _Noreturn void become(const struct spawn_request *r, const char *pid_tmp, const char *pid_path,
                             int log_fd, int lock_fd)
{
    const struct confinement *c = r->confinement;
    const char *failed_step;
    sigset_t none;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    setsid();
    if (!put_groups(r->join) || !put_pid(pid_tmp, pid_path, r) || !put_descriptors(log_fd, lock_fd, r))
        _exit(126);
    if (r->store && r->store->folder >= 0)
        umask(007); /* the cluster's other brokers read and delete its objects */
    failed_step = c ? confinement_enter(c) : NULL;
    if (failed_step) {
        say_unstarted("cannot isolate the process: ", failed_step);
        _exit(126);
    }
    execve(r->argv[0], r->argv, c ? c->environment : environ);
    say_unstarted("cannot start ", r->argv[0]);
    _exit(127);
}

int spawn_lock(const char *dir)
{
    OWNED_MEM char *path = mem_printf("%s/lock", dir);
    int fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600); /* the child must not write through it */

    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0) {
        close(fd);
        errno = EWOULDBLOCK;
        return -1;
    }
    return fd;
}

/* A child that cannot be watched must not live: nobody would learn of its end. */
static err_t give_up(pid_t pid, struct why *reterr)
{
    err_t e = why(reterr, ERR_IO, "pidfd_open: %s", strerror(errno));

    kill(pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        ;
    return e;
}

static err_t start_child(const struct spawn_request *r, int lock_fd, pid_t *ret_pid, struct why *reterr)
{
    const char *dir = r->dir;
    OWNED_MEM char *tmp = mem_printf("%s/pid.tmp", dir);
    OWNED_MEM char *path = mem_printf("%s/pid", dir);
    OWNED_MEM char *log = mem_printf("%s/log.txt", dir);
    int log_fd = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    if (log_fd < 0)
        return why(reterr, ERR_IO, "%s: %s", log, strerror(errno));
    *ret_pid = fork();
    if (!*ret_pid)
        become(r, tmp, path, log_fd, lock_fd);
    close(log_fd);
    return *ret_pid < 0 ? why(reterr, ERR_IO, "fork: %s", strerror(errno)) : ERR_OK;
}

err_t spawn_process(const char *dir, char *const *argv, char *const *join, int64_t launch, pid_t *ret_pid,
                    int *ret_pidfd, struct why *reterr)
{
    const struct spawn_request r = { dir, argv, join, launch, NULL, NULL };

    return spawn_start(&r, ret_pid, ret_pidfd, reterr);
}

err_t spawn_start(const struct spawn_request *r, pid_t *ret_pid, int *ret_pidfd, struct why *reterr)
{
    const char *dir = r->dir;
    int lock_fd = spawn_lock(dir);
    err_t e;

    if (lock_fd < 0)
        return errno == EWOULDBLOCK ? why(reterr, ERR_BUSY,
                                          "%s: a process is still running in this directory", dir)
                                    : why(reterr, ERR_IO, "%s/lock: %s", dir, strerror(errno));
    e = start_child(r, lock_fd, ret_pid, reterr);
    close(lock_fd); /* the child's copy holds it on */
    if (e)
        return e;
    *ret_pidfd = pidfd_of(*ret_pid);
    return *ret_pidfd < 0 ? give_up(*ret_pid, reterr) : ERR_OK;
}

/* Whether no process holds the lock of `dir`. */
static bool is_free(const char *dir)
{
    OWNED_MEM char *path = mem_printf("%s/lock", dir);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    bool free_now = fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0;

    if (fd >= 0)
        close(fd);
    return free_now;
}

static bool is_of_this_boot(const char *pid_text)
{
    char boot_id[BOOT_ID_BYTES];

    return put_boot_id(boot_id) && memmem(pid_text, strcspn(pid_text, "\n"), boot_id, sizeof(boot_id));
}

/* True also for a process that its parent has not reaped. */
static bool has_exited(int pidfd)
{
    return poll(&(struct pollfd){ .fd = pidfd, .events = POLLIN }, 1, 0) > 0;
}

/* A confined process is not trusted to keep the lock, so the boot ID shows whether its pid is current. */
bool spawn_find(const char *dir, pid_t *ret_pid, int *ret_pidfd, int64_t *ret_launch)
{
    OWNED_MEM char *path = mem_printf("%s/pid", dir);
    OWNED_BUF text = { 0 };
    char stat_path[64], said[32], now[32];
    long long launch = 0; /* an agent before this one wrote none */
    bool is_locked = !is_free(dir);
    int pid;

    if (fs_read_all(fs_posix(), path, PID_BYTES_MAX, &text) ||
        (!is_locked && !is_of_this_boot(buf_text(&text))) ||
        sscanf(buf_text(&text), "%d %31[0-9] %lld", &pid, said, &launch) < 2 || pid < 1)
        return false;
    *ret_pidfd = pidfd_of(pid);
    if (*ret_pidfd < 0)
        return false;
    /* Only now is it sure that the pid is not given away while we look. */
    snprintf(stat_path, sizeof(stat_path), "/proc/%d/stat", pid);
    start_time(stat_path, now);
    if (strcmp(now, said) != 0 || (!is_locked && has_exited(*ret_pidfd))) {
        close(*ret_pidfd);
        return false;
    }
    *ret_pid = pid;
    *ret_launch = launch;
    return true;
}

struct isolation_report spawn_read_isolation(const char *dir)
{
    OWNED_MEM char *path = mem_printf("%s/pid", dir);
    OWNED_BUF text = { 0 };
    struct isolation_report r = { .is_known = true };
    const uint8_t *end;
    struct stat st;
    unsigned uid;
    int own, abi;

    if (stat(path, &st) < 0 || fs_read_all(fs_posix(), path, PID_BYTES_MAX, &text) || !text.n ||
        !(end = memchr(text.p, '\n', text.n)))
        return (struct isolation_report){ 0 };
    text.n = (size_t)(end - text.p);
    r.drops_privileges = sscanf(buf_text(&text), "%*d %*[0-9] %*[0-9] %u %d %d", &uid, &own, &abi) == 3;
    r.uid = r.drops_privileges ? uid : st.st_uid; /* the process wrote the file itself */
    r.has_own_user = r.drops_privileges && own;
    r.landlock_abi = r.drops_privileges ? abi : 0;
    return r;
}

int spawn_exit_code(pid_t pid)
{
    int status;

    if (waitpid(pid, &status, WNOHANG) != pid)
        return 255;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
