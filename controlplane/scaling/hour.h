/* hour - the last hour of one broker's figures: a ring of HOUR_SAMPLES, rates made of what was counted
 * between two of them. Pure.
 *
 * Brokers count from their start, so a smaller number than before is a new start: it counts from 0. */
#ifndef KLAMM_CONTROLPLANE_SCALING_HOUR_H
#define KLAMM_CONTROLPLANE_SCALING_HOUR_H

#include "api/agent/figures.h"

enum {
    HOUR_SAMPLES = 240,
    HOUR_STEP_MS = 14000, /* between two samples at least; agents report every 25 s, or when there is news */
};

struct hour_sample {
    int64_t at_ms; /* wall clock */
    int32_t span_ms; /* the period that the rates cover */
    float bytes_in, bytes_out, messages_in; /* a second */
    float cpu;                              /* cores */
    float loop;                             /* the busy share of its bottleneck; `cpu` if not reported */
    float memory_bytes, under_replicated;
    bool has_uploads, are_uploads_failing; /* these and the following are from struct upload_figures */
    float upload_lag_bytes;
    int64_t held_bytes;
};

struct hour {
    struct figures last;   /* as told last: of the newest sample, or newer */
    struct figures counted; /* what the newest sample ends with */
    int64_t last_ms;       /* when `last` arrived, by the wall clock */
    int64_t started_ms;    /* likewise for the first figures since the broker was seen to start */
    struct hour_sample samples[HOUR_SAMPLES];
    unsigned first, n;
};

/* What a broker has told. Nothing when it is what was known. */
void hour_note(struct hour *h, int64_t now_ms, const struct figures *f);
/* The i-th sample, oldest first; NULL behind the last. */
const struct hour_sample *hour_at(const struct hour *h, unsigned i);

#endif
