/* stop_impact - what stopping some brokers would do to a cluster's partitions. Pure.
 *
 * api/agent/admin.h describes the request and the answer of check-stop. */
#ifndef KLAMM_AGENT_ADMIN_STOP_IMPACT_H
#define KLAMM_AGENT_ADMIN_STOP_IMPACT_H

#include <jansson.h>

#include "api/kafka/msg/metadata.h"

enum { STOP_IMPACT_TOPICS_MAX = 100, STOP_IMPACT_PARTITIONS_MAX = 2000 };

typedef struct kf_metadata_response_metadata_response_topic stop_topic;
typedef struct kf_metadata_response_metadata_response_partition stop_partition;

/* Whether `ids`, a JSON list, contains `id`. */
bool stop_impact_lists(const json_t *ids, int32_t id);
/* Whether the partition's preferred leader is one of `brokers`, is in sync, and is not the leader. */
bool stop_impact_is_displaced(const stop_partition *p, const json_t *brokers);

/* Returns the members of the answer that describe partitions, as a new object. `min_isr` holds
 * min.insync.replicas for each topic of `m`. `current` lists the brokers that follow the metadata log: an ISR
 * may still name a broker that has just failed. */
json_t *stop_impact_compute(const json_t *request, const struct kf_metadata_response *m,
                            const int32_t *min_isr, const json_t *current);

#endif
