/* restart - replaces the running klammd with a fresh one in the same process.
 *
 * A klammd that loses the leadership has state in memory that etcd may not have. Starting over is the only
 * way to discard all of it, and keeping the process ID makes that work without a supervisor.
 *
 * Commands that need the database for themselves use the same means: they take a lock and signal klammd,
 * which restarts and waits for that lock. */
#ifndef KLAMM_CONTROLPLANE_HA_RESTART_H
#define KLAMM_CONTROLPLANE_HA_RESTART_H

#include <signal.h>

#include "common/err.h"

#define RESTART_SIGNAL SIGUSR1

/* Call this first. `argv` is kept. After a restart, it waits for the command that has asked for it. */
void restart_init(char **argv);
/* From any thread. Open connections are closed without a response. */
_Noreturn void restart_now(const char *reason);

/* Waits while a command uses the directory. Returns whether one may have changed the configuration. Call it
 * before any thread is started. */
bool restart_wait_for_command(const char *data_dir);
/* Lets commands signal this process. Call it once RESTART_SIGNAL is handled. */
void restart_offer(const char *data_dir);

/* For a command: takes the lock of store/lock.h. A running klammd resumes when both descriptors are closed.
 * ERR_BUSY: it did not let go, or another command is running. */
struct restart_pause {
    int pause_fd, lock_fd;
    bool was_running;
};

err_t restart_pause_klammd(const char *data_dir, struct restart_pause *ret, struct why *reterr);
void restart_resume_klammd(struct restart_pause *p);

#endif
