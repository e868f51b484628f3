/* replicas - klammd's side of api/agent/replicas.h. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICAS_REPLICAS_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICAS_REPLICAS_H

#include "controlplane/store/store.h"

/* Takes the `processes` of the node's report. `ret_changed`: a broker has ended its part of a verification.
 * Fails as store_commit does. */
err_t replicas_take_report(struct store *s, const struct node *n, const json_t *processes, bool *ret_changed,
                           struct why *reterr);
/* The `replicas` for the answer to the node's poll: a new object. */
json_t *replicas_of_node(struct store *s, const struct node *n);

#endif
