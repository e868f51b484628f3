/* check - the checks that accompany a change. They print on standard error. */
#ifndef KLAMM_API_CLI_REPLICATOR_CHECK_H
#define KLAMM_API_CLI_REPLICATOR_CHECK_H

#include "api/cli/cli.h"

/* `request` is that of CreateReplicator, with or without a role. Returns an exit code, which is a failure
 * only if the replicator would harm the old cluster. */
int check_before_creation(struct cli *c, const json_t *request);
/* `request` is that of UpdateReplicationInfo. */
void check_warn_of_filters(struct cli *c, const json_t *description, const json_t *request);

#endif
