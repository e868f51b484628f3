/* records - the format of a replicator's state topic, which is a compacted topic at the target. Pure.
 *
 *   partition 0   the owner, the baseline, and the position of each source partition
 *   partition 1   full chunks (runs.h); the newest chunk of a partition is part of its position
 *   partition 2   private to the synchronization of consumer groups
 *
 * The copier writes partitions 0 and 1 in the same transaction as the records that they describe, so readers
 * must read only committed records. A chunk that is no longer needed may be deleted with a tombstone outside
 * a transaction. Nothing else may write to partition 0.
 *
 * A key starts with the format version (1) and its kind. The owner and the baseline are JSON:
 *
 *   owner     {generation, sourceClusterId, prefix, slot}: the prefix of the target's topics is "" or
 *             "<alias>.", and the slot is the suffix of the transactional id; also `wayBack`, if it is true
 *   baseline  {included, excluded}: the topic filter, once all that it selected at first has a position */
#ifndef KLAMM_REPLICATOR_STATE_RECORDS_H
#define KLAMM_REPLICATOR_STATE_RECORDS_H

#include "api/kafka/batch.h"
#include "common/err.h"
#include "common/uuid.h"
#include "replicator/state/runs.h"

enum { STATE_POSITIONS, STATE_CHUNKS, STATE_GROUPS, STATE_PARTITIONS };

enum state_kind { STATE_OWNER = 'o', STATE_BASELINE = 'b', STATE_POSITION = 'p', STATE_CHUNK = 'c' };

struct state_key {
    enum state_kind kind;
    struct str topic; /* at the source; this and the partition are in positions and chunks */
    int32_t partition;
    int32_t lineage; /* this and `source_from` are in chunks */
    int64_t source_from;
};

/* Stored as the first header of a position's record, where release 0.3.0 ignores it: an opposite replicator
 * can belong to an installation that has not been upgraded. Later releases may append members. */
struct position_history {
    /* The copies before this target offset came from a source topic that has been deleted since. */
    struct uuid earlier_topic_id;
    int64_t earlier_end;
    int64_t first_copy;            /* no copy in any lineage precedes this target offset */
    struct offset_range intruded;  /* at the target; outside it, a single offset after a run is a marker */
    struct offset_range left_out;  /* at the source; outside it, every record that was read is in a run */
    int64_t skipped_offsets;       /* by resolutions in this lineage */
    int64_t caught_up_ms;          /* wall clock; all that the source had at that time has been read */
    int64_t tombstones_missed_end; /* the source may have removed unread tombstones before it; 0: no */
    int64_t compacted_end;         /* only the target was compacted when it had the copies before this */
};

struct position {
    struct uuid source_topic_id, target_topic_id; /* zero: unknown */
    /* Grows when copying continues after a topic was recreated or truncated. Chunks of an earlier lineage
     * are obsolete. */
    int32_t lineage;
    int64_t first_offset; /* where copying started in this lineage */
    int32_t leader_epoch; /* of the last source batch that was read; -1: unknown */
    /* Offsets that the source deleted before they were read, until an operator accepts the loss. */
    int64_t lost_offsets, lost_until;
    struct chunk open; /* its `source_to` is the next source offset to read */
    struct position_history history;
};

/* An unknown id matches any other. */
static inline bool topic_ids_match(const struct uuid *a, const struct uuid *b)
{
    return uuid_is_zero(a) || uuid_is_zero(b) || uuid_eq(a, b);
}

void state_key_encode(const struct state_key *key, struct buf *out);
/* `ret->topic` points into `bytes`. ERR_UNSUPPORTED for a later version or an unknown kind; ERR_CORRUPT. */
err_t state_key_decode(struct slice bytes, struct state_key *ret);

void position_encode(const struct position *p, struct buf *out);
/* ERR_CORRUPT. The value of a chunk is read by chunk_decode. */
err_t position_decode(struct slice bytes, struct position *ret);

/* Appends the history as one record header in Kafka's format. */
void position_encode_header(const struct position *p, struct buf *out);
/* Reads the value and the history. A record without one gets a history that assumes nothing. ERR_CORRUPT. */
err_t position_decode_record(const struct kf_record *record, struct position *ret);

#endif
