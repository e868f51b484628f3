#include "controlplane/scaling/hour.h"

static float rate(int64_t before, int64_t now, int64_t ms)
{
    return (float)(now < before ? now : now - before) * 1000.0F / (float)ms;
}

static void push(struct hour *h, const struct hour_sample *s)
{
    h->samples[(h->first + h->n) % HOUR_SAMPLES] = *s;
    if (h->n < HOUR_SAMPLES)
        h->n++;
    else
        h->first = (h->first + 1) % HOUR_SAMPLES;
}

void hour_note(struct hour *h, int64_t now_ms, const struct figures *f)
{
    const struct figures *b = &h->counted;
    int64_t ms = f->at_ms - b->at_ms;
    float cpu, loop;

    if (f->at_ms != h->last.at_ms)
        h->last_ms = now_ms;
    if (!h->started_ms || f->cpu_ms < h->last.cpu_ms)
        h->started_ms = now_ms;
    h->last = *f;
    /* The first figures, or those of a node that was started anew: what was before says nothing of them. */
    if (!b->at_ms || ms < 0) {
        h->counted = *f;
        return;
    }
    if (ms < HOUR_STEP_MS)
        return;
    cpu = rate(b->cpu_ms, f->cpu_ms, ms) / 1000.0F;
    loop = b->loop_ms && f->loop_ms ? rate(b->loop_ms, f->loop_ms, ms) / 1000.0F : cpu;
    push(h, &(struct hour_sample){ .at_ms = now_ms,
                                   .span_ms = ms < INT32_MAX ? (int32_t)ms : INT32_MAX,
                                   .bytes_in = rate(b->bytes_in, f->bytes_in, ms),
                                   .bytes_out = rate(b->bytes_out, f->bytes_out, ms),
                                   .messages_in = rate(b->messages_in, f->messages_in, ms),
                                   .cpu = cpu,
                                   .loop = loop < 1 ? loop : 1,
                                   .memory_bytes = (float)f->memory_bytes,
                                   .under_replicated = (float)f->under_replicated,
                                   .has_uploads = f->uploads.is_known,
                                   .are_uploads_failing = f->uploads.failing > 0,
                                   .upload_lag_bytes = (float)f->uploads.lag_bytes,
                                   .held_bytes = f->uploads.held_bytes });
    h->counted = *f;
}

const struct hour_sample *hour_at(const struct hour *h, unsigned i)
{
    return i < h->n ? &h->samples[(h->first + i) % HOUR_SAMPLES] : NULL;
}
