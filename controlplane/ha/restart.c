#include "controlplane/ha/restart.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/mem.h"
#include "controlplane/store/lock.h"

#define SELF "/proc/self/exe"
#define DIRECTORY_VARIABLE "KLAMMD_RESTARTED_IN" /* klammd.yaml may be invalid until the command ends */
#define PAUSE_FILE "%s/.pause"
#define RUNNING_FILE "%s/.running" /* klammd holds a record lock on it, which reveals its process ID */

enum { RELEASE_MS = 15000, POLL_MS = 10 };

static char **arguments;

void restart_init(char **argv)
{
    const char *slash = strrchr(argv[0], '/'), *data_dir = getenv(DIRECTORY_VARIABLE);

    arguments = argv;
    if (!data_dir)
        return;
    (void)prctl(PR_SET_NAME, slash ? slash + 1 : argv[0]); /* it would be "exe" */
    (void)restart_wait_for_command(data_dir);
}

/* Libraries do not set close-on-exec on everything that they open. */
static void close_all_on_exec(void)
{
    struct rlimit limit = { 0 };

    if (!close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC))
        return;
    (void)getrlimit(RLIMIT_NOFILE, &limit);
    for (rlim_t fd = STDERR_FILENO + 1; fd < limit.rlim_cur; fd++)
        (void)fcntl((int)fd, F_SETFD, FD_CLOEXEC);
}

_Noreturn void restart_now(const char *reason)
{
    static pthread_mutex_t once = PTHREAD_MUTEX_INITIALIZER;
    sigset_t none;

    pthread_mutex_lock(&once);
    log_event(LOG_WARN, "klammd_restarting", "reason=\"%s\"", reason);
    close_all_on_exec();
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, NULL);
    execv(SELF, arguments);
    log_event(LOG_ERROR, "klammd_not_restarted", "reason=\"%s\"", strerror(errno));
    _exit(1);
}

bool restart_wait_for_command(const char *data_dir)
{
    OWNED_MEM char *path = mem_printf(PAUSE_FILE, data_dir);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    (void)setenv(DIRECTORY_VARIABLE, data_dir, 1);
    if (fd < 0)
        return false;
    if (flock(fd, LOCK_SH | LOCK_NB)) {
        log_event(LOG_INFO, "klammd_paused", "reason=\"a klammd etcd command is using the database\"");
        (void)flock(fd, LOCK_SH);
    }
    (void)close(fd);
    return true;
}

void restart_offer(const char *data_dir)
{
    OWNED_MEM char *path = mem_printf(RUNNING_FILE, data_dir);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600); /* stays open */

    if (fd >= 0)
        (void)fcntl(fd, F_SETLK, &(struct flock){ .l_type = F_WRLCK });
}

/* Returns 0 if no klammd offers to restart. */
static pid_t find_klammd(const char *data_dir)
{
    OWNED_MEM char *path = mem_printf(RUNNING_FILE, data_dir);
    struct flock lock = { .l_type = F_WRLCK };
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool is_locked = fd >= 0 && !fcntl(fd, F_GETLK, &lock) && lock.l_type != F_UNLCK;

    if (fd >= 0)
        (void)close(fd);
    return is_locked && lock.l_pid > 0 ? lock.l_pid : 0;
}

static err_t take_pause_lock(const char *data_dir, int *ret_fd, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf(PAUSE_FILE, data_dir);

    *ret_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (*ret_fd < 0)
        return why(reterr, ERR_IO, "%s: %s", path, strerror(errno));
    if (flock(*ret_fd, LOCK_EX | LOCK_NB))
        return why(reterr, ERR_BUSY, "another `klammd etcd` command is using %s", data_dir);
    return ERR_OK;
}

err_t restart_pause_klammd(const char *data_dir, struct restart_pause *ret, struct why *reterr)
{
    int64_t deadline_ms = clock_mono_ms() + RELEASE_MS;
    err_t e;

    *ret = (struct restart_pause){ -1, -1, false };
    e = take_pause_lock(data_dir, &ret->pause_fd, reterr);
    if (e)
        return e;
    while ((e = store_lock(data_dir, &ret->lock_fd, reterr)) == ERR_BUSY && clock_mono_ms() < deadline_ms) {
        pid_t pid = ret->was_running ? 0 : find_klammd(data_dir);

        if (pid)
            ret->was_running = kill(pid, RESTART_SIGNAL) == 0;
        (void)poll(NULL, 0, POLL_MS);
    }
    if (e == ERR_BUSY)
        return why(reterr, e, "the running klammd did not release %s; stop it, and retry", data_dir);
    return e;
}

void restart_resume_klammd(struct restart_pause *p)
{
    if (p->lock_fd >= 0)
        (void)close(p->lock_fd);
    if (p->pause_fd >= 0)
        (void)close(p->pause_fd);
    p->lock_fd = p->pause_fd = -1;
}
