/* validate_throughput - MSK's rules for provisioned storage throughput. Pure. */
#ifndef KLAMM_CONTROLPLANE_SPEC_VALIDATE_THROUGHPUT_H
#define KLAMM_CONTROLPLANE_SPEC_VALIDATE_THROUGHPUT_H

#include <stdint.h>

#include "api/rest/members.h"

enum { PROVISIONED_MIB_MIN = 250, PROVISIONED_VOLUME_GIB_MIN = 10 };

/* Checks a provisionedThroughput object, which may be NULL, for brokers of `instance_type` with volumes of
 * `volume_gib`. An unknown instance type is left to the caller to refuse. */
bool validate_throughput(const json_t *throughput, const char *instance_type, int64_t volume_gib,
                         struct refusal *reterr);
/* The same for the members of a brokerNodeGroupInfo. A missing volumeSize passes, as its default does. */
bool validate_group_throughput(const json_t *group, struct refusal *reterr);

#endif
