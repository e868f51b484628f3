/* security_group - `klamm firewall`, and what other commands print about security groups. */
#ifndef KLAMM_API_CLI_SECURITY_GROUP_H
#define KLAMM_API_CLI_SECURITY_GROUP_H

#include "api/cli/cli.h"

extern const struct cli_command cli_security_group_commands[];

/* Returns a new string with the cluster's groups and whether they are enforced. Prints nothing. */
json_t *security_group_summarize(struct cli *c, const char *cluster_arn);

/* Prints the command that opens the cluster if its groups allow no clients. Failures are ignored. */
void security_group_warn_if_closed(struct cli *c, const char *cluster_arn);

#endif
