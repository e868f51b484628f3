#include "broker/replica/batch_notes.h"

#include <stdlib.h>

#include "api/kafka/api_keys.h"
#include "api/kafka/frame.h"
#include "broker/replica/client_batch.h"

enum {
    BATCH_BYTES_MIN = 4096,             /* keeps the notes small relative to the frame */
    FRAME_BYTES_MAX = 16 * 1024 * 1024, /* bounds the memory for the decoded request */
};

struct batch_note {
    const uint8_t *records;
    struct record_walk summary;
};

static void add_topic(const struct kf_produce_request_topic_produce_data *t, struct buf *notes)
{
    for (int32_t i = 0; i < t->partition_data_n; i++) {
        struct slice records = t->partition_data[i].records;
        struct batch_note note = { .records = records.p };

        if (records.n >= BATCH_BYTES_MIN && client_batch_summarize(records, &note.summary))
            buf_put(notes, &note, sizeof(note));
    }
}

void batch_notes_add(struct slice frame, struct buf *notes)
{
    struct cursor body = cursor_over(frame);
    struct kf_produce_request request = { 0 };
    OWNED_ARENA arena = { 0 };
    const struct kf_api *api;
    struct kf_header header;

    if (frame.n < BATCH_BYTES_MIN || frame.n > FRAME_BYTES_MAX || kf_header_decode(&body, &header, &api) ||
        header.api_key != KF_API_PRODUCE ||
        kf_decode_request(&kf_produce_request_schema, header.api_version, &body, &arena, &request))
        return;
    for (int32_t i = 0; i < request.topic_data_n; i++)
        add_topic(&request.topic_data[i], notes);
}

static int compare_notes(const void *a, const void *b)
{
    uintptr_t x = (uintptr_t)((const struct batch_note *)a)->records;
    uintptr_t y = (uintptr_t)((const struct batch_note *)b)->records;

    return (x > y) - (x < y);
}

const struct record_walk *batch_notes_find(const struct buf *notes, struct slice records)
{
    const struct batch_note key = { .records = records.p }, *found;

    if (!notes->n)
        return NULL;
    found = bsearch(&key, notes->p, notes->n / sizeof(key), sizeof(key), compare_notes);
    return found ? &found->summary : NULL;
}
