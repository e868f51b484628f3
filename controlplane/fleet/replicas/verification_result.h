/* verification_result - sums up the brokers' parts of a verification (docs/reference/klamm-api.md). Pure. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICAS_VERIFICATION_RESULT_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICAS_VERIFICATION_RESULT_H

#include <jansson.h>
#include <stdint.h>

/* `brokers` is [{brokerId, node, progress}] (verification.h). The state is "ok" only if every broker has
 * finished, compared all its replicated data and has no problem left. */
json_t *verification_result_new(int64_t id, const json_t *brokers);

#endif
