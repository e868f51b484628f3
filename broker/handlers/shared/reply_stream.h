/* reply_stream - builds the main array of a large response over several turns (request_steps.h).
 *
 * Each element is encoded as soon as it is complete. The response therefore takes little more memory than its
 * encoding, and holds no pointers into a metadata image that may change between turns. */
#ifndef KLAMM_BROKER_HANDLERS_SHARED_REPLY_STREAM_H
#define KLAMM_BROKER_HANDLERS_SHARED_REPLY_STREAM_H

#include "api/kafka/repeats.h"
#include "broker/handlers/shared/request_steps.h"

/* In the request's arena, zeroed except for the first three fields. */
struct reply_stream {
    const struct kf_schema *element;
    /* Handles the next entry of the request, and may call reply_stream_put. False: there was none left. */
    bool (*step)(struct reply_stream *s);
    /* Returns the response, with `elements` as its array (KF_SET_ENCODED). */
    const void *(*finish)(struct reply_stream *s, struct kf_encoded *elements);
    struct kf_encoded elements;
    struct arena scratch;   /* cleared after each step */
    struct repeats repeats; /* for the handler's use */
    /* Private. */
    struct request_steps steps;
    bool failed;
};

/* Runs the steps and answers the request. */
void reply_stream_run(struct reply_stream *s, struct loop *loop, struct request *r);
void reply_stream_put(struct reply_stream *s, const void *element);

#endif
