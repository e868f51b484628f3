/* feed_frame - encodes the produce requests of feed.c and checks their responses (Produce version 9). */
#ifndef KLAMM_TESTS_BENCH_FEED_FRAME_H
#define KLAMM_TESTS_BENCH_FEED_FRAME_H

#include "api/kafka/compress.h"
#include "common/buf.h"

struct frame_options {
    const char *topic;
    struct slice payload; /* record values are consecutive slices of it */
    size_t record_bytes;
    long batch_records;
    enum kf_codec codec;
    int16_t acks;
};

/* Appends a request, with its size prefix, that has one batch for each of the partitions. The batches have
 * no producer ID, so a broker appends them each time that the request is sent. */
void frame_encode_request(const struct frame_options *options, const int32_t *partitions, size_t count,
                          struct buf *out);
/* `response` excludes the size prefix. Exits the process unless it acknowledges `count` batches. */
void frame_check_response(struct slice response, size_t count);

#endif
