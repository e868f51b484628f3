/* refusals - recently refused batches of idempotent producers, which show where a producer may start.
 *
 * A partition that has no state for a producer cannot check its sequence. If it appended a batch that is
 * pipelined behind a refused one, the refused batch could never be appended, and librdkafka would report it
 * as delivered (KAFKA-15591). Requiring sequence 0 is not possible, because a producer keeps its sequence
 * when its state expires or its topic is recreated.
 *
 * Sequence 0 is always admitted. Once a batch of the producer has been refused, any other batch must be a
 * retry, because a client resends from its oldest unacknowledged batch. A batch is a retry if its sequence
 * is not above
 *
 *   - the latest one that was refused, if that came on the same connection. A batch that the client has
 *     delivered elsewhere or given up therefore does not block it; or
 *   - the lowest one that was refused, otherwise.
 *
 * Without a refusal on record, a batch is admitted unless a refusal may be unknown here: the partition had
 * another leader recently, or the table has overflowed. A batch that is not admitted is refused with a
 * retriable error, so its retry is admitted.
 *
 * A pure core. There is one table for each broker, because a batch can be refused before its partition is
 * known. */
#ifndef KLAMM_BROKER_REPLICA_REFUSALS_H
#define KLAMM_BROKER_REPLICA_REFUSALS_H

#include "common/list.h"
#include "common/map.h"

enum {
    REFUSALS_MAX = 65536,              /* pairs of a producer and a partition */
    REFUSAL_KEEP_MS = 10 * 60000,      /* longer than any client's retry backoff */
    REFUSAL_KEEP_FULL_MS = 5000,       /* in a full table, which ignores new pairs until then */
    REFUSAL_LOWEST_KEEP_MS = 30000,    /* for a client that gives up a batch and reconnects for each retry */
    REFUSAL_UNKNOWN_MS = 6 * 60000,    /* above the defaults of metadata.max.age.ms plus request.timeout.ms */
};

/* One transmission of a batch. */
struct batch_arrival {
    int64_t producer_id;
    uint64_t topic; /* a hash of the name or the ID in the request */
    int32_t partition;
    int32_t sequence;
    int16_t epoch;
    uintptr_t connection; /* may be reused after the connection has closed */
    uint64_t number;      /* refusals_number_arrival; 0: these rules do not apply to the batch */
};

struct refusals {
    struct map by_key;
    struct list by_age;
    uint64_t arrivals;
    int64_t full_ms; /* when it was last found full; 0: never */
};

void refusals_init(struct refusals *r, uint64_t seed);
/* The zero struct is fine. */
void refusals_done(struct refusals *r);

/* Orders the batches by their arrival, because their results can come in another order. */
static inline uint64_t refusals_number_arrival(struct refusals *r)
{
    return ++r->arrivals;
}

/* Call for every batch that fails, at any stage, before a later batch of its partition is decided. This
 * includes a batch that was appended but not acknowledged, because it may be truncated. */
void refusals_note(struct refusals *r, const struct batch_arrival *a, int64_t now_ms);
/* Returns whether `a` may be appended to a partition that has no state for its producer. If so, the
 * producer's refusals for that partition are forgotten. `elected_ms` is when this broker became its leader,
 * or 0 if it never had another leader. */
bool refusals_admit_start(struct refusals *r, const struct batch_arrival *a, int64_t elected_ms,
                          int64_t now_ms);

#endif
