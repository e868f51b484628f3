/* commands - the `klamm replicator` commands. Each function returns an exit code. */
#ifndef KLAMM_API_CLI_REPLICATOR_COMMANDS_H
#define KLAMM_API_CLI_REPLICATOR_COMMANDS_H

#include "api/cli/cli.h"

int cli_replicator_create(struct cli *c);
int cli_replicator_check(struct cli *c);
int cli_replicator_update(struct cli *c);
int cli_replicator_delete(struct cli *c);
int cli_replicator_list(struct cli *c);
int cli_replicator_describe(struct cli *c);
int cli_replicator_status(struct cli *c);
int cli_replicator_resolve(struct cli *c);
int cli_replicator_cutover(struct cli *c);
int cli_replicator_secret(struct cli *c);

#endif
