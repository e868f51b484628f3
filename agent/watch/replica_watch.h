/* replica_watch - reads a broker's status file (broker/runtime/replica_status.h) every second, keeps what
 * klammd needs of it (api/agent/replicas.h), and starts verifications. It kills a broker whose whole log
 * directory returns I/O errors.
 *
 * Owned by the agent's loop. The file is read on another thread, because its volume may hang. */
#ifndef KLAMM_AGENT_WATCH_REPLICA_WATCH_H
#define KLAMM_AGENT_WATCH_REPLICA_WATCH_H

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

#include "common/loop.h"

struct replica_watch;

struct replica_watch_options {
    struct loop *loop;
    const char *dir; /* of the process */
    /* The broker's pid, or 0 if it is not running. */
    pid_t (*find_broker)(void *ctx, bool *ret_is_ready);
    void (*send_signal)(void *ctx, int number);
    void (*changed)(void *ctx);
    void *ctx;
};

struct replica_watch *replica_watch_new(const struct replica_watch_options *o);
/* NULL is fine; returns NULL. */
struct replica_watch *replica_watch_free(struct replica_watch *w);

/* Takes the process's member of `replicas` in the answer to a poll, which may be NULL. */
void replica_watch_want(struct replica_watch *w, const json_t *wanted);
/* Adds its members to the process's report. Each event added is subtracted from `event_budget`. */
void replica_watch_report(const struct replica_watch *w, json_t *seen, size_t *event_budget);
/* Reads a status file, which the broker controls. Returns a new reference, or NULL. */
json_t *replica_watch_load_status(const char *path);
/* Waits briefly until the file is not open, so that the volume can be unmounted. */
void replica_watch_wait_idle(const struct replica_watch *w);

#endif
