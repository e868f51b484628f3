/* health - a cluster's health for the output of other commands. */
#ifndef KLAMM_API_CLI_HEALTH_H
#define KLAMM_API_CLI_HEALTH_H

#include "api/cli/cli.h"

/* Returns a new string such as "OK: All 3 brokers are in sync". If the request fails, for example for lack of
 * permission, the string says that the health is unknown. */
json_t *cli_health_text(struct cli *c, const char *arn);

#endif
