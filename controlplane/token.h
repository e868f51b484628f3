/* token - `klammd token create`, which prints the secret of a new join token for a node. */
#ifndef KLAMM_CONTROLPLANE_TOKEN_H
#define KLAMM_CONTROLPLANE_TOKEN_H

#include "controlplane/config/config.h"

/* For a replicated klammd, whose database only the leader may change: calls the API with the first key. */
err_t token_request(const struct config *c, struct why *reterr);

#endif
