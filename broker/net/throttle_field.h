/* throttle_field - throttle_time_ms of any response, decoded or encoded. Pure. */
#ifndef KLAMM_BROKER_NET_THROTTLE_FIELD_H
#define KLAMM_BROKER_NET_THROTTLE_FIELD_H

#include "api/kafka/codec.h"

/* `msg`, or a shallow copy in `a` whose throttle time is at least `ms`. Versions without the field stay. */
const void *throttle_field_raise(struct arena *a, const struct kf_schema *s, int16_t version, const void *msg,
                                 int32_t ms);
/* Finds the field in an encoded body. False if the version lacks it, or if it is neither the first field nor
 * the last of a response without tagged fields. Fetch and all forwarded responses qualify. */
bool throttle_field_find(const struct kf_schema *s, int16_t version, struct slice body, size_t *ret_at);

#endif
