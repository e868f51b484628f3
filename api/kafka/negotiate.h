/* negotiate - chooses the version of a request from a node's ApiVersions response. */
#ifndef KLAMM_API_KAFKA_NEGOTIATE_H
#define KLAMM_API_KAFKA_NEGOTIATE_H

#include "api/kafka/msg/api_versions.h"

/* The newest version that klamm and the node support, at most `max` (-1: no bound); -1 if there is none. */
int16_t kf_negotiate_version(const struct kf_api_versions_response *node, int16_t api_key, int16_t max);

#endif
