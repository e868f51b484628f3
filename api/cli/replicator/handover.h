/* handover - `klamm replicator unblock` and `finish`, and what other commands share with them. Functions that
 * return int return an exit code. */
#ifndef KLAMM_API_CLI_REPLICATOR_HANDOVER_H
#define KLAMM_API_CLI_REPLICATOR_HANDOVER_H

#include <stdio.h>

#include "api/cli/cli.h"

int cli_replicator_unblock(struct cli *c);
int cli_replicator_finish(struct cli *c);

/* Adds the values of a repeatable option as the member of the same name, if it is given. '' adds no value. */
int cli_add_list(const struct cli *c, const char *option, json_t *request);
/* Prints the `blocks` of a status. */
void blocks_print(FILE *to, const json_t *status, const char *replicator);
/* Waits until no block is being lifted, and prints the remaining ones. */
int blocks_await_lifting(struct cli *c, const json_t *description, int64_t deadline_ms);

#endif
