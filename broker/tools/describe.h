/* describe - prints a topic as `kafka-topics.sh --describe` does. */
#ifndef KLAMM_BROKER_TOOLS_DESCRIBE_H
#define KLAMM_BROKER_TOOLS_DESCRIBE_H

#include "broker/tools/connection.h"

enum { ONLY_UNAVAILABLE = 1, ONLY_UNDER_REPLICATED = 2, ONLY_UNDER_MIN_ISR = 4, ONLY_AT_MIN_ISR = 8 };

typedef struct kf_metadata_response_metadata_response_topic tool_topic;

/* With `filters`, prints only the partitions that match one of them. */
err_t tool_describe_topic(struct tool_connection *c, const tool_topic *topic, unsigned filters,
                          struct why *reterr);

#endif
