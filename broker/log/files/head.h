/* head - the 61 bytes in front of every record batch, as the log reads them (api/kafka/batch_head.h). */
#ifndef KLAMM_BROKER_LOG_FILES_HEAD_H
#define KLAMM_BROKER_LOG_FILES_HEAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/kafka/batch_head.h"
#include "common/crc32c.h"
#include "common/endian.h"

enum {
    HEAD_BYTES = BATCH_HEAD_BYTES,
    HEAD_OVERHEAD = BATCH_OVERHEAD,
    HEAD_CRC_FROM = BATCH_AT_ATTRIBUTES,
    HEAD_ATTR_CODEC = KF_ATTR_CODEC,
    HEAD_ATTR_APPEND_TIME = KF_ATTR_LOG_APPEND_TIME,
    HEAD_ATTR_TRANSACTIONAL = KF_ATTR_TRANSACTIONAL,
    HEAD_ATTR_CONTROL = KF_ATTR_CONTROL,
    HEAD_ATTR_HORIZON = KF_ATTR_DELETE_HORIZON,
};

struct head {
    int64_t base, last;      /* offsets */
    int64_t size;            /* of the whole batch */
    int32_t epoch;
    uint32_t crc;
    int16_t attributes;
    int64_t base_timestamp, max_timestamp;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t base_sequence;
    int32_t count;
};

/* False when the 61 bytes at `p` cannot begin a batch of magic 2. The batch's own
 * length may still run past what is there: the caller compares. */
static inline bool head_parse(const uint8_t *p, struct head *ret)
{
    int32_t length = (int32_t)be32_get(p + BATCH_AT_LENGTH);
    int32_t delta = (int32_t)be32_get(p + BATCH_AT_LAST_DELTA);

    ret->base = (int64_t)be64_get(p);
    if (p[BATCH_AT_MAGIC] != 2 || length < HEAD_BYTES - HEAD_OVERHEAD || delta < 0 || ret->base < 0 ||
        ret->base > INT64_MAX - delta - 1)
        return false;
    ret->last = ret->base + delta;
    ret->size = (int64_t)length + HEAD_OVERHEAD;
    ret->epoch = (int32_t)be32_get(p + BATCH_AT_LEADER_EPOCH);
    ret->crc = be32_get(p + BATCH_AT_CRC);
    ret->attributes = (int16_t)be16_get(p + BATCH_AT_ATTRIBUTES);
    ret->base_timestamp = (int64_t)be64_get(p + BATCH_AT_BASE_TIMESTAMP);
    ret->max_timestamp = (int64_t)be64_get(p + BATCH_AT_MAX_TIMESTAMP);
    ret->producer_id = (int64_t)be64_get(p + BATCH_AT_PRODUCER_ID);
    ret->producer_epoch = (int16_t)be16_get(p + BATCH_AT_PRODUCER_EPOCH);
    ret->base_sequence = (int32_t)be32_get(p + BATCH_AT_SEQUENCE);
    ret->count = (int32_t)be32_get(p + BATCH_AT_COUNT);
    return ret->count >= 0;
}

/* `p` is the whole batch of h->size bytes. */
static inline bool head_crc_ok(const struct head *h, const uint8_t *p)
{
    return crc32c(0, p + HEAD_CRC_FROM, (size_t)h->size - HEAD_CRC_FROM) == h->crc;
}

#endif
