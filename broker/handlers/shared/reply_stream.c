#include "broker/handlers/shared/reply_stream.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/codec_errors.h"
#include "broker/net/request_accounting.h"
#include "common/log.h"

static void release_scratch(struct reply_stream *s)
{
    arena_done(&s->scratch);
    repeats_done(&s->repeats);
}

static void cancel_stream(struct request *r)
{
    struct reply_stream *s = r->parked;

    release_scratch(s);
    buf_done(&s->elements.bytes);
}

static bool step_stream(struct request_steps *steps)
{
    struct reply_stream *s = container_of(steps, struct reply_stream, steps);

    arena_clear(&s->scratch);
    return !s->failed && s->step(s);
}

static void finish_stream(struct request_steps *steps)
{
    struct reply_stream *s = container_of(steps, struct reply_stream, steps);
    struct request *r = steps->r;
    /* The reply frees `s`. */
    struct kf_encoded elements = s->elements;

    r->cancelled = NULL;
    release_scratch(s);
    if (s->failed)
        request_close(r, "cannot encode the response");
    else
        request_reply(r, kf_api(r->api_key)->response, s->finish(s, &elements));
    buf_done(&elements.bytes);
}

void reply_stream_run(struct reply_stream *s, struct loop *loop, struct request *r)
{
    s->steps.step = step_stream;
    s->steps.finish = finish_stream;
    r->parked = s;
    r->cancelled = cancel_stream;
    request_steps_run(&s->steps, loop, r);
}

void reply_stream_put(struct reply_stream *s, const void *element)
{
    const struct request *r = s->steps.r;
    const struct kf_schema *response = kf_api(r->api_key)->response;
    struct kf_error_observer errors = { request_count_error, s->steps.r };
    struct why reason;

    if (!kf_encode_element_observed(response, s->element, r->api_version, element, &errors, &s->elements,
                                    &reason))
        return;
    log_event(LOG_ERROR, "reply_not_encoded", "api=%s version=%d reason=\"%s\"", kf_schema_name(response),
              r->api_version, reason.text);
    s->failed = true;
}
