/* encrypt - `klamm cluster encrypt`, and the encryption line of `klamm cluster describe`. */
#ifndef KLAMM_API_CLI_ENCRYPT_H
#define KLAMM_API_CLI_ENCRYPT_H

#include "api/cli/cli.h"

extern const struct cli_option encrypt_options[];
int encrypt_run(struct cli *c);

/* Returns a new object with the `state` and `summary` of the cluster's volumes. If klammd does not return
 * them, the state is UNKNOWN and the summary says why. */
json_t *encrypt_get_state(struct cli *c, const char *cluster_arn);
/* The same as a new string. */
json_t *encrypt_summarize(struct cli *c, const char *cluster_arn);

#endif
