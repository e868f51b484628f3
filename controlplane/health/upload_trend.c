#include "controlplane/health/upload_trend.h"

#include <math.h>

enum { SHORTEST_PERIOD_MS = 3 * 60000, LONGEST_PERIOD_MS = 48 * 60000, TOLERATED_LAG_S = 60 };

static bool has_lag_grown(const struct hour *h, int64_t period_ms)
{
    int64_t end_ms = hour_at(h, h->n - 1)->at_ms;
    double highest_first = -1, lowest_last = INFINITY, bytes_in = 0;

    for (unsigned n = 1; n <= h->n; n++) {
        const struct hour_sample *s = hour_at(h, h->n - n);
        int64_t age_ms = end_ms - s->at_ms;

        if (!s->has_uploads)
            return false;
        bytes_in += s->bytes_in;
        if (age_ms <= period_ms / 3)
            lowest_last = fmin(lowest_last, s->upload_lag_bytes);
        if (age_ms >= 2 * period_ms / 3)
            highest_first = fmax(highest_first, s->upload_lag_bytes);
        if (age_ms >= period_ms)
            return lowest_last > highest_first && lowest_last > TOLERATED_LAG_S * bytes_in / n &&
                   highest_first > 0;
    }
    return false;
}

int64_t upload_trend_find_growth_ms(const struct hour *h)
{
    for (int64_t period_ms = SHORTEST_PERIOD_MS; h->n && period_ms <= LONGEST_PERIOD_MS; period_ms *= 4)
        if (has_lag_grown(h, period_ms))
            return period_ms;
    return 0;
}

int64_t upload_trend_find_failure_ms(const struct hour *h)
{
    int64_t span_ms = 0;

    for (unsigned n = 1; n <= h->n && hour_at(h, h->n - n)->are_uploads_failing; n++)
        span_ms += hour_at(h, h->n - n)->span_ms;
    return span_ms;
}

/* Held bytes also fall at once, for example when a follower learns of uploads or a topic is deleted. While
 * uploads fail, such a fall says nothing about the future, so only the other intervals count. */
bool upload_trend_measure_rate(const struct hour *h, int64_t period_ms, bool is_failing, double *ret)
{
    double bytes = 0;
    int64_t span_ms = 0;

    for (unsigned n = 1; n < h->n && span_ms < period_ms; n++) {
        const struct hour_sample *s = hour_at(h, h->n - n), *before = hour_at(h, h->n - n - 1);

        if (!s->has_uploads || !before->has_uploads)
            break;
        if (is_failing && s->held_bytes < before->held_bytes)
            continue;
        bytes += (double)(s->held_bytes - before->held_bytes);
        span_ms += s->span_ms;
    }
    *ret = span_ms ? bytes * 1000 / (double)span_ms : 0;
    return span_ms > 0;
}
