/* replicator_model - a Kafka cluster as a client sees it: logs, leaders, idempotent producers, and
 * transactions whose markers are written later. An acknowledged write is never lost. */
#ifndef KLAMM_TESTS_SIM_REPLICATOR_MODEL_H
#define KLAMM_TESTS_SIM_REPLICATOR_MODEL_H

#include "api/kafka/batch.h"
#include "common/arena.h"
#include "tests/sim/sim.h"

enum { MODEL_BROKERS = 3, MODEL_TOPICS = 3, MODEL_PARTITIONS = 2, MODEL_PRODUCERS = 8, MODEL_WINDOW = 5 };

enum model_outcome { MODEL_OPEN, MODEL_COMMITTED, MODEL_ABORTED, MODEL_MARKER };

struct model_batch {
    struct kf_batch batch;
    enum model_outcome outcome;
    int64_t first_offset, marker_offset; /* of its transaction */
    int64_t generation;                  /* of the process that wrote it */
};

struct model_producer {
    int16_t epoch;
    int32_t next_sequence;
    int64_t open_offset; /* -1: no open transaction */
    int32_t sequences[MODEL_WINDOW];
    int64_t offsets[MODEL_WINDOW];
    int written;
};

struct model_log {
    struct model_batch *batches;
    size_t n;
    int64_t start, end;
    int32_t leader, epoch; /* leader -1: offline */
    struct model_producer producers[MODEL_PRODUCERS];
};

struct model_transaction {
    int16_t epoch;
    enum model_outcome outcome; /* of the current or the last transaction */
    uint32_t partitions;        /* a bit for each one that still needs a marker */
    int64_t began_ms;
};

struct model {
    struct sim *sim;
    const char *id;
    const char *names[MODEL_TOPICS]; /* NULL: no such topic */
    struct model_log logs[MODEL_TOPICS][MODEL_PARTITIONS];
    struct model_transaction transactions[MODEL_PRODUCERS]; /* the producer id is the id's last digit */
    int32_t coordinator;
    size_t message_bytes_max;
    int error_per_mille;
    struct arena memory;
};

void model_init(struct model *m, struct sim *sim, const char *id);
void model_done(struct model *m);
/* Stamps the offset and the leader epoch on a copy of `bytes`. Returns the base offset. */
int64_t model_append(struct model *m, struct model_log *log, struct slice bytes, int64_t generation);
void model_write_marker(struct model *m, struct model_log *log, int producer, int16_t epoch, bool commits);
/* Writes some pending markers, and aborts the transactions that have timed out. */
void model_tick(struct model *m);
/* Returns the response, in `a`. A record without a key is rejected, as by a compacted topic. */
const void *model_serve(struct model *m, int32_t broker, int64_t generation, int16_t api_key,
                        const void *request, struct arena *a);

#endif
