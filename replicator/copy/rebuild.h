/* rebuild - turns source batches into transactional batches for the target. Pure.
 *
 * A Produce request carries one batch per partition, so small batches are merged. Keys, values, headers and
 * timestamps are unchanged, except that the origin header can be appended. */
#ifndef KLAMM_REPLICATOR_COPY_REBUILD_H
#define KLAMM_REPLICATOR_COPY_REBUILD_H

#include "api/kafka/batch.h"
#include "common/list.h"
#include "replicator/state/origin.h"
#include "replicator/state/runs.h"

enum { REBUILD_BATCH_BYTES = 1 << 20, REBUILD_OUTPUT_BYTES_MAX = 32 << 20 };

struct rebuilt {
    struct list node;
    struct slice bytes;
    struct run *runs; /* with target offsets relative to the batch */
    size_t runs_n;
    int32_t count, sequence;
    int64_t oldest_timestamp; /* INT64_MAX if no record has one */
};

/* Removes it from its list. */
void rebuilt_free(struct rebuilt *batch);

/* Memory that is reused between rebuilds. The zero struct is empty. */
struct rebuild_memory {
    struct buf plain, batch, runs;
};
void rebuild_memory_done(struct rebuild_memory *m);

struct rebuild {
    /* Set by the caller. */
    struct rebuild_memory *memory;
    enum kf_codec codec;
    bool keeps_codec;         /* each batch takes the codec of its first source batch instead */
    size_t message_bytes_max; /* the target topic's max.message.bytes */
    int32_t records_max;      /* 0: no limit */
    int64_t producer_id;
    int16_t producer_epoch;
    struct slice origin; /* the value of the header to append; null: none */
    struct slice loop;   /* the origin header that names the target; null: none */
    enum record_origin verdict; /* on the records with that header in the next source batch */
    bool withholds;             /* no record may be added */
    struct list *batches; /* receives struct rebuilt */
    /* Set by the caller, and advanced. */
    int32_t sequence;
    int64_t offset; /* the next source offset; records before it are ignored */
    /* Start at zero. */
    int64_t records, loop_records;
    size_t batches_n, bytes;
    size_t oversize;      /* after ERR_TOO_LARGE: the size of the record's batch */
    size_t last_added;    /* the plain size of the last source batch */
    enum kf_codec source_codec;
    struct kf_batch_builder builder;
    int64_t oldest_timestamp;
};

/* Adds the records of a source batch. After an error, `offset` is the first record that was not added:
 *   ERR_AGAIN      `records_max` or REBUILD_OUTPUT_BYTES_MAX is reached
 *   ERR_BUSY       the record needs a `verdict`
 *   ERR_FORBIDDEN  it `withholds` the record
 *   ERR_TOO_LARGE  the record does not fit in a batch of `message_bytes_max`
 *   ERR_CORRUPT    the batch is malformed, or it or the record exceeds what a broker stores (limits.h) */
err_t rebuild_add(struct rebuild *r, const struct kf_batch *source);
/* Adds a record that has no source offset. It must be small. */
void rebuild_put(struct rebuild *r, const struct kf_record *record);
/* Whether another source batch like the last one would start a second batch. */
bool rebuild_is_full(const struct rebuild *r);
/* Completes the last batch. Call it also after an error. */
void rebuild_end(struct rebuild *r);

#endif
