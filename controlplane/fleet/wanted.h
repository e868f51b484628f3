/* wanted - what is wanted on a node, as its agent is told. */
#ifndef KLAMM_CONTROLPLANE_FLEET_WANTED_H
#define KLAMM_CONTROLPLANE_FLEET_WANTED_H

#include "controlplane/fleet/security/identities.h"

/* {revision, processes: [...], rebalances: [...]} (api/agent/messages.h), a new document. A process that
 * needs a certificate and has none yet is left out. */
json_t *wanted_of_node(struct store *s, const struct identities *i, const struct node *n);

/* Whether brokers and controllers can run with a configuration's text: ERR_INVALID names what
 * cannot be. */
err_t wanted_check(const char *text, struct why *reterr);

/* The properties of the configuration that a cluster's `spec` names: new, NULL when there are none. */
json_t *wanted_configured(struct store *s, const struct cluster_spec *spec);

#endif
