/* driver - what a kind of task supplies to klammd. README.md explains how to add one. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_DRIVER_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_DRIVER_H

#include "controlplane/fleet/tasks/role.h"
#include "controlplane/fleet/tasks/trouble.h"
#include "controlplane/store/seal.h"
#include "controlplane/store/tasks.h"

struct ca;
struct fleet;
struct metric_history;
struct metrics;

struct task_environment {
    struct store *store; /* no transaction is open */
    const struct config *config;
    const struct role_functions *role_functions;
    const uint8_t *seal_key;
    const struct ca *ca;
};

/* What all tasks of an owner receive. It can contain secrets, so it is kept in memory only. */
struct desired {
    json_t *spec;           /* without `generation`, `revision` and `index`; NULL: it cannot be built */
    char *routes;           /* may be NULL */
    json_t *session;        /* may be NULL; is stored as `fleet.desired.session`, so it must be sealed */
    struct trouble trouble; /* why there is no spec */
};

/* Leaves `d` zeroed. */
void desired_done(struct desired *d);

/* Only `kind` and `build_spec` are required. */
struct task_driver {
    const char *kind;
    /* Fills the zeroed `ret`. It is called again once a minute, and within a second of a change of the owner,
     * its tasks, a document, an IAM entity or the result of `hash_inputs`. */
    void (*build_spec)(const struct task_environment *e, const struct task_owner *o, struct desired *ret);
    int64_t (*hash_inputs)(const struct task_environment *e, const struct task_owner *o);

    /* Returns a problem of the status, which may be NULL, that makes a creation fail at once, or NULL. */
    const json_t *(*find_fatal_problem)(const json_t *status);
    /* Appends the events (history.h) that a task's fresh status gives rise to. It can change `fleet` along
     * with an event. */
    void (*note_status)(const struct task *t, const json_t *status, int64_t now_ms, json_t *events);
    const char *fenced_message; /* for the stateInfo */

    /* Adds the kind's own families for Prometheus. */
    void (*put_metrics)(struct store *s, struct fleet *f, struct metrics *m);
    /* Adds a current status to the metric history, every few seconds. `*state` starts as NULL, and is passed
     * to `free_metrics` if it is set. */
    void (*record_metrics)(const struct task *t, const json_t *status, void **state, struct metric_history *h,
                           int64_t wall_ms);
    void (*free_metrics)(void *state);
};

#endif
