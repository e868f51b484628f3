/* secret - the Secrets Manager secrets that hold a replicator's credentials. */
#ifndef KLAMM_API_CLI_REPLICATOR_SECRET_H
#define KLAMM_API_CLI_REPLICATOR_SECRET_H

#include "api/cli/cli.h"

/* Returns an exit code. `*ret` is the ARN, owned by the caller. */
int secret_find_arn(struct cli *c, const char *name_or_arn, char **ret);

#endif
