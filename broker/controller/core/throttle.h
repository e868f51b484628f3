/* throttle - client quotas on the controller: controller_mutation_rate (KIP-599) and request_percentage.
 *
 * The client is the call's principal and client id; for an Envelope, those of the embedded request. Usage is
 * soft state, so a new leader starts with full buckets. The controller only reports throttle times. It
 * mutes no connection, because brokers send their heartbeats on them. Pure. */
#ifndef KLAMM_BROKER_CONTROLLER_CORE_THROTTLE_H
#define KLAMM_BROKER_CONTROLLER_CORE_THROTTLE_H

#include "broker/controller/core/core.h"

/* The mutation quota during one request. */
struct mutation_quota {
    struct call *k;
    struct quota_match match;
    double burst_s;
    bool strict;
    int32_t throttle_ms; /* for the response */
};

/* From version `strict_since` on a client in debt is refused; older ones are only throttled. */
struct mutation_quota mutation_quota_begin(struct call *k, int16_t strict_since);
/* Charges the creation or deletion of `partitions`, unless it is refused with THROTTLING_QUOTA_EXCEEDED. */
struct refusal mutation_quota_charge(struct mutation_quota *q, int32_t partitions);
/* The same for a new topic. An internal topic is free unless a client's request was forwarded: brokers create
 * it by a direct request, and no group or transaction works without it. */
struct refusal mutation_quota_charge_creation(struct mutation_quota *q, struct str topic, int32_t partitions);

/* Charges `ns` of the controller's thread to the caller; returns the throttle time in milliseconds. */
int32_t throttle_charge_time(struct call *k, int64_t ns);

#endif
