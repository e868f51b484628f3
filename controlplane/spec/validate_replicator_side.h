/* validate_replicator_side - the rules for one element of a replicator's kafkaClusters. Pure. */
#ifndef KLAMM_CONTROLPLANE_SPEC_VALIDATE_REPLICATOR_SIDE_H
#define KLAMM_CONTROLPLANE_SPEC_VALIDATE_REPLICATOR_SIDE_H

#include "api/rest/members.h"

/* Returns a new object with the known members of `in`. Refusals are added to `reterr`, which is zeroed or
 * already filled. They never quote a value that could be a misplaced secret. */
json_t *validate_replicator_side(const json_t *in, struct refusal *reterr);

/* These return a borrowed member of such an element, or NULL if the cluster is of the other kind. */
const char *replicator_side_get_arn(const json_t *side);
const char *replicator_side_get_kafka_id(const json_t *side);

#endif
