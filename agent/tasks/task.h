/* task - supervises the process of one task, with the state machine of agent/supervise/supervise.h.
 *
 * The process is ready once it writes a status, and is killed and launched again when it stops doing so.
 * Owned by the agent's loop. */
#ifndef KLAMM_AGENT_TASKS_TASK_H
#define KLAMM_AGENT_TASKS_TASK_H

#include "agent/supervise/process.h"
#include "api/agent/tasks.h"

enum { TASK_TICK_MS = 250 };

struct task;

struct task_options {
    const struct process_options *shared; /* all but the volumes */
    const char *data_dir;
    const char *installation; /* keeps the cgroups of several agents on one machine apart */
};

/* Loads the stored desired state, if any, and adopts a running process. Restarts that process if its program
 * has been replaced, and launches nothing else before task_start or task_want. `o` is kept. */
struct task *task_new(const struct task_options *o, const struct task_kind *kind, const char *owner_id,
                      int64_t index);
/* A running process keeps running. */
void task_free(struct task *t);

/* Allows launches with the stored desired state. */
void task_start(struct task *t);
void task_want(struct task *t, const struct wanted_task *w);
/* Stops the process and then removes its directory, unless task_want is called first. */
void task_retire(struct task *t);
/* Stops the process and keeps its directory for the next agent. */
void task_shutdown(struct task *t);
/* To be called every TASK_TICK_MS. */
void task_tick(struct task *t);

/* Returns a new item for a report. It has the status if that is due and fits into `*room`, which shrinks. */
json_t *task_report(struct task *t, size_t *room);

/* The last status of the running process, borrowed, or NULL. */
json_t *task_get_status(const struct task *t);
/* Why the last process ended or did not start; empty if none did. */
const char *task_get_failure(const struct task *t);

/* Whether `items`, a list of the task's kind, has it. */
bool task_is_listed(const struct task *t, const json_t *items);
bool task_is_down(const struct task *t);
bool task_is_removed(const struct task *t);

#endif
