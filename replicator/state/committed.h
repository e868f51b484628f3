/* committed - walks one partition of a read_committed Fetch response as a consumer does. Pure. */
#ifndef KLAMM_REPLICATOR_STATE_COMMITTED_H
#define KLAMM_REPLICATOR_STATE_COMMITTED_H

#include "api/kafka/batch.h"
#include "api/kafka/msg/fetch.h"
#include "common/map.h"

struct committed_walk {
    struct slice left;
    struct kf_fetch_response_aborted_transaction *aborted; /* sorted by first offset */
    int32_t aborted_n, aborted_at;
    struct map aborting; /* the producers that are within an aborted transaction */
};

/* `data` must outlive the walk. */
void committed_begin(struct committed_walk *w, const struct kf_fetch_response_partition_data *data);
void committed_done(struct committed_walk *w);
/* Returns the next batch, after checking its CRC. `*ret_has_data` is false for a marker, an aborted batch or
 * an empty one, which only advance the position. The first batch can start before the requested offset.
 * ERR_AGAIN after the last complete batch; ERR_CORRUPT; ERR_UNSUPPORTED for the formats before Kafka 0.11. */
err_t committed_next(struct committed_walk *w, struct kf_batch *ret, bool *ret_has_data);

#endif
