#include "agent/metrics/reading.h"

#include <math.h>

#include "api/agent/metrics.h"
#include "common/buf.h"
#include "common/map_values.h"
#include "common/mem.h"
#include "common/rng.h"

/* A longer interval spans a missed reading. */
enum { INTERVAL_MS_MIN = 1000, INTERVAL_MS_MAX = 3 * METRICS_MINUTE_MS / 2 };

struct series {
    enum series_kind kind;
    double value, count;
};

static bool is_valid_label(const char *label)
{
    size_t n = 0;

    for (; label[n]; n++)
        if ((uint8_t)label[n] < ' ' || label[n] == 0x7f)
            return false;
    return n && n <= METRICS_LABEL_BYTES_MAX;
}

/* A key is the name and the labels, each with its terminating NUL. */
static bool make_key(const struct series_id *id, struct buf *ret)
{
    buf_put(ret, id->name, strlen(id->name) + 1);
    for (size_t i = 0; i < id->labels_n; i++) {
        if (!is_valid_label(id->labels[i]))
            return false;
        buf_put(ret, id->labels[i], strlen(id->labels[i]) + 1);
    }
    return true;
}

static struct series_id split_key(struct slice key)
{
    struct series_id id = { .name = (const char *)key.p };

    for (size_t at = strlen(id.name) + 1; at < key.n; at += strlen(id.name + at) + 1)
        id.labels[id.labels_n++] = id.name + at;
    return id;
}

void reading_add(struct reading *r, const struct series_id *id, enum series_kind kind, double value,
                 double count)
{
    OWNED_BUF key = { 0 };
    struct series *s;

    if (value < 0 || count < 0 || !make_key(id, &key))
        return;
    if (!r->series.capacity) /* clients choose the names of topics and groups */
        rng_system(&r->series.seed, sizeof(r->series.seed));
    s = map_get(&r->series, key.p, key.n);
    if (!s) {
        if (r->series_n[id->labels_n] == READING_SERIES_MAX ||
            r->key_bytes[id->labels_n] + key.n > READING_KEY_BYTES_MAX) {
            r->is_truncated = true;
            return;
        }
        r->series_n[id->labels_n]++;
        r->key_bytes[id->labels_n] += key.n;
        s = mem_new(struct series);
        s->kind = kind;
        (void)map_set(&r->series, key.p, key.n, s);
    }
    s->value += value;
    s->count += count;
}

void reading_put(struct reading *r, const char *name, enum series_kind kind, double value)
{
    reading_add(r, &(struct series_id){ .name = name }, kind, value, 0);
}

void reading_done(struct reading *r)
{
    map_free_values(&r->series);
    *r = (struct reading){ 0 };
}

/* Returns NAN if the counter has no value for the interval. */
static double compare_counter(const struct series *now, const struct series *before, int64_t interval_ms)
{
    double increase = now->value - before->value, rate = increase * 1000 / (double)interval_ms;

    if (now->kind == SERIES_MEAN) /* a sum that was computed from a mean can shrink slightly */
        return now->count > before->count ? fmax(increase, 0) / (now->count - before->count) : NAN;
    if (increase < 0)
        return NAN;
    switch (now->kind) {
    case SERIES_INCREASE:
        return interval_ms > INTERVAL_MS_MAX ? rate * 60 : increase;
    case SERIES_PERCENT:
        return 100 * fmin(rate, 1);
    case SERIES_IDLE:
        return 1 - fmin(rate, 1);
    case SERIES_IDLE_PERCENT:
        return 100 * (1 - fmin(rate, 1));
    default:
        return rate;
    }
}

static double compute_sample(const struct reading *now, const struct reading *base, struct slice key,
                             const struct series *s)
{
    static const struct series zero;
    const struct series *before;

    if (s->kind == SERIES_GAUGE)
        return s->value;
    if (!base->at_ms || now->at_ms - base->at_ms < INTERVAL_MS_MIN)
        return NAN;
    before = map_get(&base->series, key.p, key.n);
    if (!before && (!base->omits_zeros || base->is_truncated))
        return NAN;
    return compare_counter(s, before ? before : &zero, now->at_ms - base->at_ms);
}

static void move_reading(struct reading *to, struct reading *from)
{
    reading_done(to);
    *to = *from;
    *from = (struct reading){ 0 };
}

void baseline_advance(struct baseline *b, struct reading *now, int64_t minute, sample_fn emit, void *ctx)
{
    struct slice key;
    void *s;

    if (minute != b->minute && b->last.at_ms)
        move_reading(&b->base, &b->last);
    b->minute = minute;
    for (size_t at = 0; map_next(&now->series, &at, &key, &s);) {
        struct series_id id = split_key(key);
        double value = compute_sample(now, &b->base, key, s);

        if (isfinite(value))
            emit(ctx, &id, value);
    }
    move_reading(b->base.at_ms ? &b->last : &b->base, now);
}

void baseline_done(struct baseline *b)
{
    reading_done(&b->base);
    reading_done(&b->last);
}
