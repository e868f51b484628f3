/* client - builds one side of a replicator's spec (api/replicator/spec.h) from an item of kafkaClusters.
 *
 * For a cluster of this installation, the side uses the item's clientAuthentication if it has one, otherwise
 * IAM as the role if the cluster has it, and otherwise no authentication, over TLS if possible. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_CLIENT_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_CLIENT_H

#include "controlplane/fleet/tasks/role.h"
#include "controlplane/fleet/tasks/trouble.h"

/* Returns a new object, or NULL with the reason in `reterr`. The role must have been assumed. `ca_pem` holds
 * the CAs of this installation's brokers. Appends to `routes` (api/kafka/routes.h) the addresses of the
 * brokers that clients know by a name, so that the node needs no DNS for them. */
json_t *client_build(const struct role_use *u, const char *ca_pem, const json_t *item, struct buf *routes,
                     struct trouble *reterr);

/* Whether the `sasl` member of a result still lacks the keys of a session of the role. */
bool client_needs_session(const json_t *side);

#endif
