/* check - lists what would go wrong with a replicator (api/replicator/check.h). */
#ifndef KLAMM_REPLICATOR_CHECK_CHECK_H
#define KLAMM_REPLICATOR_CHECK_CHECK_H

/* Returns only if the file is not the spec of a check. Otherwise it writes a status after each step, and then
 * waits for the agent to stop the process. */
void check_run_if_requested(const char *config_path, const char *data_dir);

#endif
