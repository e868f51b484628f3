/* sides - turns the --source and --target options into the two clusters of a CreateReplicator request. */
#ifndef KLAMM_API_CLI_REPLICATOR_SIDES_H
#define KLAMM_API_CLI_REPLICATOR_SIDES_H

#include "api/cli/cli.h"

/* `side` is "source" or "target". Appends its element of kafkaClusters to `clusters`, and names it in `flow`.
 * Returns an exit code. */
int sides_add(struct cli *c, const char *side, json_t *clusters, json_t *flow);

#endif
