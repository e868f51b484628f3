/* partition_io - blocking requests about one partition. An error code in a response is ERR_FORBIDDEN,
 * ERR_OUT_OF_RANGE, ERR_AGAIN if it is retriable, or else ERR_INVALID. */
#ifndef KLAMM_REPLICATOR_GROUPS_PARTITION_IO_H
#define KLAMM_REPLICATOR_GROUPS_PARTITION_IO_H

#include "api/kafka/cluster.h"
#include "replicator/groups/notes.h"
#include "replicator/state/committed.h"

struct partition_address {
    struct kf_cluster *session;
    struct str topic;
    int32_t partition, leader;
};

err_t partition_convert_error(int16_t code);
/* Returns -1 if the partition is missing or has no leader. `topic` may be NULL. */
int32_t partition_find_leader(const struct kf_metadata_response_metadata_response_topic *topic,
                              int32_t partition);

/* Fetches with read_committed. A response can exceed `bytes` by one batch. */
err_t partition_fetch(const struct partition_address *p, int64_t offset, int32_t bytes, int32_t wait_ms,
                      struct arena *a, const struct kf_fetch_response_partition_data **ret,
                      struct why *reterr);
/* Produces with acks=all and without a transaction. After an error, some records can have been written. */
err_t partition_append(const struct partition_address *p, const struct record_list *records,
                       struct why *reterr);
/* Returns the first offset whose timestamp is at least `timestamp`, or -1 if there is none. */
err_t partition_find_timestamp(const struct partition_address *p, int64_t timestamp, int64_t *ret,
                               struct why *reterr);
/* Returns the offset that follows a leader epoch, or -1 if the leader does not know the epoch. */
err_t partition_find_epoch_end(const struct partition_address *p, int32_t epoch, int64_t *ret,
                               struct why *reterr);

#endif
