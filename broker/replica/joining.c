#include "broker/replica/joining.h"

enum joining joining_after_metadata(enum joining state, bool added)
{
    if (!added)
        return JOINING_NONE;
    return state == JOINING_NONE ? JOINING_COPYING : state;
}

enum joining joining_after_response(enum joining state, int64_t end, int64_t leader_high_watermark)
{
    return state == JOINING_COPYING && end >= leader_high_watermark ? JOINING_FLUSHING : state;
}

enum joining joining_before_fetch(enum joining state, int64_t end, int64_t recovery_point)
{
    return state == JOINING_FLUSHING && recovery_point >= end ? JOINING_FLUSHED : state;
}
