/* folder - the files of one replicator. The layout is that of a broker, so that agent/supervise/isolation.h
 * applies, and the replicator takes the place of a cluster when user IDs are assigned.
 *
 *   <agent's data>/processes/<replicator id>/replicator/
 *     replicator.json     the desired state and the number of launches; only the agent can read it
 *     files/spec.json, files/routes
 *                         derived from it; the process can read them
 *     data/status.json    written by the process
 *     lock, pid, cgroup, log.txt
 *                         as for a broker
 *
 * There is no wanted.json, so an agent that does not know replicators ignores the directory. */
#ifndef KLAMM_AGENT_REPLICATORS_FOLDER_H
#define KLAMM_AGENT_REPLICATORS_FOLDER_H

#include "api/agent/replicators.h"

#define FOLDER_SPEC "files/spec.json"
#define FOLDER_ROUTES "files/routes"
#define FOLDER_DATA "data"
#define FOLDER_STATUS FOLDER_DATA "/status.json"

/* The caller frees it. */
char *folder_path(const char *data_dir, const char *id);

/* Creates `dir` and stores the desired state durably. `wanted` is a document of wanted_replicator_encode. */
err_t folder_store(const char *dir, const json_t *wanted, int64_t launches, struct why *reterr);
/* Returns a new reference to a valid `wanted`, or NULL if none is stored. */
json_t *folder_load(const char *dir, int64_t *ret_launches);
/* Deletes the desired state, so that no later agent launches the process. */
void folder_forget(const char *dir);

/* Writes the process's files, unless they are up to date. */
err_t folder_write_files(const char *dir, const struct wanted_replicator *w, struct why *reterr);
/* Removes the directory, its parent and its cgroup. ERR_BUSY: a process still runs there. */
err_t folder_remove(const char *dir, struct why *reterr);

#endif
