/* folder - the files of one task. The layout is that of a broker, so that agent/supervise/isolation.h
 * applies. The owner takes the place of a cluster, so its tasks share one user ID.
 *
 *   <agent's data>/processes/<ID of task_make_id>/
 *     <kind>.json         the desired state and the number of launches; only the agent can read it
 *     files/spec.json, files/routes
 *                         derived from it; the process can read them
 *     data/status.json    written by the process
 *     lock, pid, cgroup, log.txt
 *                         as for a broker
 *
 * There is no wanted.json, so an agent that does not know the kind ignores the directory. */
#ifndef KLAMM_AGENT_TASKS_FOLDER_H
#define KLAMM_AGENT_TASKS_FOLDER_H

#include "api/agent/tasks.h"

#define FOLDER_SPEC "files/spec.json"
#define FOLDER_ROUTES "files/routes"
#define FOLDER_DATA "data"
#define FOLDER_STATUS FOLDER_DATA "/status.json"

/* Creates `dir` and stores the desired state durably. `wanted` is a document of wanted_task_encode. */
err_t folder_store(const char *dir, const struct task_kind *kind, const json_t *wanted, int64_t launches,
                   struct why *reterr);
/* Returns a new reference to a valid `wanted`, or NULL if none is stored. */
json_t *folder_load(const char *dir, const struct task_kind *kind, int64_t *ret_launches);
/* Deletes the desired state, so that no later agent launches the process. */
void folder_forget(const char *dir, const struct task_kind *kind);

/* Writes the process's files, unless they are up to date. */
err_t folder_write_files(const char *dir, const struct wanted_task *w, struct why *reterr);
/* Removes the directory, its cgroup, and its parent if that is empty.
 * ERR_BUSY: a process still runs there. */
err_t folder_remove(const char *dir, struct why *reterr);

#endif
