/* validate_replicator - the rules of CreateReplicator and UpdateReplicationInfo that need no store. Pure.
 *
 * Both functions add every refusal to `reterr`, which must be zeroed, and return NULL if there is one. */
#ifndef KLAMM_CONTROLPLANE_SPEC_VALIDATE_REPLICATOR_H
#define KLAMM_CONTROLPLANE_SPEC_VALIDATE_REPLICATOR_H

#include "api/replicator/spec.h"
#include "api/rest/members.h"

/* Returns a new object with replicatorName, serviceExecutionRoleArn, kafkaClusters, tags and, if they are
 * given, description and logDelivery. `flow` is the element of replicationInfoList with all defaults, but
 * without the members that name the sides. `ret_indexes` gets the position of each side in kafkaClusters. */
json_t *validate_replicator(const json_t *in, size_t ret_indexes[REPLICATOR_SIDES], struct refusal *reterr);

/* Returns a new object with the resulting `flow` and, if it is given, logDelivery. `flow` is the current one,
 * and `sides` are the elements of kafkaClusters. The caller checks currentVersion. */
json_t *validate_replication_update(const json_t *in, const json_t *flow,
                                    const json_t *const sides[REPLICATOR_SIDES], struct refusal *reterr);

#endif
