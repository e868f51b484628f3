/* pin - what a kept restore point needs of one partition's segment objects. Pure. */
#ifndef KLAMM_BROKER_TIER_PIN_H
#define KLAMM_BROKER_TIER_PIN_H

#include "broker/tier/remote_name.h"

/* The sequence number of a copy's object (copy_core.h) is at least COPY_POINT_SEQUENCES times the number of
 * the newest restore point at the beginning of its upload, modulo COPY_POINTS_MAX. */
#define COPY_POINTS_MAX INT64_C(10000000000)
#define COPY_POINT_SEQUENCES INT64_C(100000000)

struct tier_pin {
    int64_t number; /* of the point */
    int64_t start, floor;
    int32_t leader_epoch;
};

/* The first sequence number of the uploads that began after a point. */
static inline int64_t pin_find_sequence(int64_t point_number)
{
    return point_number % COPY_POINTS_MAX * COPY_POINT_SEQUENCES;
}

/* Whether an object can hold records of the point. */
static inline bool pin_overlaps(const struct tier_pin *p, const struct remote_segment *s)
{
    return p->start < p->floor && s->base < p->floor && s->end > p->start && s->epoch <= p->leader_epoch &&
           !remote_is_marker(s);
}

/* The same for a copy. Its later objects can reflect the compaction of records that the point lacks. */
static inline bool pin_admits_copy(const struct tier_pin *p, const struct remote_segment *s)
{
    return pin_overlaps(p, s) &&
           (s->writer_epoch < p->leader_epoch ||
            (s->writer_epoch == p->leader_epoch && s->max_timestamp < pin_find_sequence(p->number)));
}

#endif
