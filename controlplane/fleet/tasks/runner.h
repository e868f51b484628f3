/* runner - the part of tasks.h that only the fleet uses.
 *
 * The runner has its own timer, so its work does not grow with the number of clusters. Everything that it
 * must know after a restart is in the store. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TASKS_RUNNER_H
#define KLAMM_CONTROLPLANE_FLEET_TASKS_RUNNER_H

#include "controlplane/store/store.h"

struct fleet;
struct task_runner;

/* `f` is kept. `wake` is called after each commit, and `stop`, which must not return, if one fails. */
struct task_runner *task_runner_new(struct fleet *f, void (*wake)(struct fleet *f),
                                    void (*stop)(const struct why *reason));
/* Call it before the store is freed. NULL is fine; returns NULL. */
struct task_runner *task_runner_free(struct task_runner *runner);

/* These read or add the members of api/agent/tasks.h. */
void task_runner_take_poll(struct task_runner *runner, const struct node *n, const json_t *poll);
void task_runner_answer_poll(struct task_runner *runner, const struct node *n, json_t *answer);
void task_runner_take_report(struct task_runner *runner, const struct node *n, const json_t *report);

#endif
