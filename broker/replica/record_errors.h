/* record_errors - which records keep a batch out of the log, in Apache Kafka's words. */
#ifndef KLAMM_BROKER_REPLICA_RECORD_ERRORS_H
#define KLAMM_BROKER_REPLICA_RECORD_ERRORS_H

#include "api/kafka/record_walk.h"
#include "broker/replica/client_batch.h"

/* True when none can be at fault: what the walk has seen is enough to know. */
bool record_errors_none(const struct record_walk *w, const struct head *h,
                        const struct client_batch_place *at);
/* Looks at each of `records` (unpacked, walked without a fault). Fills in error, message and records
 * of `b`; a request has at most RECORD_ERRORS_MAX records named. */
enum { RECORD_ERRORS_MAX = 10000 };
void record_errors_find(struct slice records, const struct client_batch_place *at, struct client_batch *b);

#endif
