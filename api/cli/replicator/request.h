/* request - builds the bodies of CreateReplicator and UpdateReplicationInfo from the options.
 *
 * The functions return an exit code. The caller owns `*ret`, also after a failure. */
#ifndef KLAMM_API_CLI_REPLICATOR_REQUEST_H
#define KLAMM_API_CLI_REPLICATOR_REQUEST_H

#include "api/cli/cli.h"

/* Whether any option describes a replicator. */
bool request_has_settings(const struct cli *c);
/* Without --request or --role, the body has no serviceExecutionRoleArn yet. */
int request_build_create(struct cli *c, json_t **ret);
/* Sets `*ret` to NULL if the options ask for the settings that `description` already has. */
int request_build_update(struct cli *c, const json_t *description, json_t **ret);

#endif
