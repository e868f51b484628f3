/* client_batch - whether a producer's bytes may be appended, and which bytes then.
 *
 * The rules are those of Apache Kafka's LogValidator for magic 2: one batch, whole, its checksum
 * right, and every record in it sound: as many as the header counts, with a key where the topic is
 * compacted, with timestamps within the topic's bounds. The header's largest timestamp is what the
 * records say.
 *
 * Records are read in place, while the checksum has them in cache; compressed ones are unpacked, at
 * most PRODUCED_PLAIN_BYTES_MAX of them. A batch is rewritten only when the topic has a codec of its own
 * (compression.type), or when offsets within it do not rise by one.
 *
 * Other answers than Apache Kafka's, on purpose:
 *   - offsets that do not rise by one are mended in uncompressed batches: Apache stores them, and
 *     consumers skip what follows them
 *   - a producer id needs an epoch
 *   - a compressed record whose own length is wrong is refused: no consumer reads it
 *   - LZ4 frames with a wrong content checksum or size are refused: librdkafka does not read them
 *   - what unpacks to more than PRODUCED_PLAIN_BYTES_MAX is MESSAGE_TOO_LARGE: Java's producer splits it
 *   - of damaged compressed bytes INVALID_RECORD or UNKNOWN_SERVER_ERROR may be said where Apache says
 *     the other: it depends on how much has been unpacked when the damage is met
 * tests/interop/records compares the two. */
#ifndef KLAMM_BROKER_REPLICA_CLIENT_BATCH_H
#define KLAMM_BROKER_REPLICA_CLIENT_BATCH_H

#include "api/kafka/msg/produce.h"
#include "api/kafka/record_walk.h"
#include "broker/log/files/head.h"
#include "broker/log/log.h"
#include "common/arena.h"
#include "common/buf.h"
#include "common/slice.h"

typedef struct kf_produce_response_batch_index_and_error_message record_error;

/* Where the batch is to go. */
struct client_batch_place {
    struct str topic;
    int32_t partition;
    const struct log_config *config;
    int16_t version;      /* of Produce */
    int64_t now_ms;
    struct arena *arena;  /* for what is said of errors */
    size_t inline_bytes;  /* the most to decompress, and 32 times the most to compress; 0: no limit */
    int32_t records_named; /* as invalid, in other batches of the request */
    const struct record_walk *summary; /* from client_batch_summarize, of the same bytes; may be NULL */
};

struct client_batch {
    struct slice bytes;   /* what to append: the client's own, or those of `anew` */
    struct head head;     /* of `bytes` */
    int16_t error;        /* of the Kafka protocol; 0: append it */
    const char *message;  /* with an error, or NULL */
    record_error *records; /* those at fault, when it is only some */
    int32_t records_n;
    struct buf anew;
    bool too_costly;      /* `error` says nothing about the batch, which is unchanged */
};

/* `records` is the field of the request (p NULL is null); its header is patched in place. */
struct client_batch client_batch_check(struct slice records, const struct client_batch_place *at);
/* The same, but a batch that decompresses to more than `plain_bytes` is too costly; 0: no such limit. */
struct client_batch client_batch_check_up_to(struct slice records, const struct client_batch_place *at,
                                             size_t plain_bytes);
/* The part of the check that grows with the batch and needs no topic. Returns false unless `records` is one
 * uncompressed batch whose checksum and records are sound, and that can be stored as it is. */
bool client_batch_summarize(struct slice records, struct record_walk *ret);
void client_batch_done(struct client_batch *b);

#endif
