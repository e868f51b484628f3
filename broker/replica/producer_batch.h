/* producer_batch - a stored batch as the producer state sees it. */
#ifndef KLAMM_BROKER_REPLICA_PRODUCER_BATCH_H
#define KLAMM_BROKER_REPLICA_PRODUCER_BATCH_H

#include "broker/log/files/head.h"
#include "broker/replica/producer_state.h"

static inline struct producer_batch producers_batch_of(const struct head *h)
{
    int64_t last = h->base_sequence < 0 ? -1 : (int64_t)h->base_sequence + (h->last - h->base);

    return (struct producer_batch){
        .producer_id = h->producer_id, .epoch = h->producer_epoch,
        .first_sequence = h->base_sequence,
        .last_sequence = (int32_t)(last > INT32_MAX ? last - INT32_MAX - 1 : last),
        .base_offset = h->base, .last_offset = h->last, .timestamp = h->max_timestamp,
        .transactional = h->attributes & HEAD_ATTR_TRANSACTIONAL,
    };
}

#endif
