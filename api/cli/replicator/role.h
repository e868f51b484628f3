/* role - the service execution role that `klamm replicator create` makes when none is given.
 *
 * Each such role is new, and has a path that marks it, so an existing role is never changed. Functions that
 * return int return an exit code. */
#ifndef KLAMM_API_CLI_REPLICATOR_ROLE_H
#define KLAMM_API_CLI_REPLICATOR_ROLE_H

#include "api/cli/cli.h"

/* `*ret` is the ARN, owned by the caller. */
int role_find_arn(struct cli *c, const char *name_or_arn, char **ret);
/* Creates a role with the permissions that the CreateReplicator `request` needs. A dry run prints the plan.
 */
int role_create(struct cli *c, const json_t *request, char **ret);
bool role_is_generated(const char *arn);
/* Deletes a generated role. Prints a warning if that fails. */
void role_delete(struct cli *c, const char *arn);

#endif
