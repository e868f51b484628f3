/* flushed - resumes the work that waits for a flush: acks=all, flush.messages and a follower's next fetch.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_RUNTIME_FLUSHED_H
#define KLAMM_BROKER_RUNTIME_FLUSHED_H

#include "broker/replica/replicas.h"

struct broker;

/* The callback for flushing_start; `ctx` is the broker. A failed flush takes the directory offline. */
void flushed_log(void *ctx, struct log *l, err_t e);
/* Rechecks everything that waits for a flush of `p`. Call it after replacing the partition's log. */
void flushed_wake_waiters(struct broker *b, struct partition *p);

#endif
