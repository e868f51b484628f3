/* joining - flushes a replica that a reassignment adds, before the replica can enter the ISR. Pure.
 *
 * The replica that it replaces is deleted as soon as it enters the ISR. Without the flush, a power failure
 * could then lose records that had long been on a disk.
 *
 *   NONE --added--> COPYING --has all committed records--> FLUSHING --flushed to its end--> FLUSHED
 *
 * A leader admits a follower that fetches at the high watermark, so the follower does not fetch while it is
 * FLUSHING. It pauses only once: under steady writes, a follower that flushed before every fetch might never
 * reach the high watermark. Records that arrive after the pause are flushed like any other new records. */
#ifndef KLAMM_BROKER_REPLICA_JOINING_H
#define KLAMM_BROKER_REPLICA_JOINING_H

#include <stdbool.h>
#include <stdint.h>

enum joining { JOINING_NONE, JOINING_COPYING, JOINING_FLUSHING, JOINING_FLUSHED };

/* `added`: the metadata lists the replica as being added, and it is not in the ISR. */
enum joining joining_after_metadata(enum joining state, bool added);
/* `end` is that of the replica's log after the leader's response was appended. */
enum joining joining_after_response(enum joining state, int64_t end, int64_t leader_high_watermark);
/* Call this before each fetch, which must wait if the result is JOINING_FLUSHING. */
enum joining joining_before_fetch(enum joining state, int64_t end, int64_t recovery_point);

#endif
