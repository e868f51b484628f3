#include "broker/backup/schedule.h"

#include "common/clock.h"

/* A time in the future counts like one in the past: either clock may have been wrong. */
static int64_t find_age_ms(const struct kept_point *k, int64_t now_ms)
{
    return now_ms > k->keep.kept_ms ? now_ms - k->keep.kept_ms : k->keep.kept_ms - now_ms;
}

static int64_t find_interval_ms(const struct schedule *s)
{
    int64_t ms = s->interval_ms < s->retention_ms ? s->interval_ms : s->retention_ms;

    return ms > s->retention_ms / SCHEDULE_POINTS_MAX ? ms : s->retention_ms / SCHEDULE_POINTS_MAX;
}

bool schedule_is_due(const struct schedule *s, const struct point_history *h, int64_t now_ms)
{
    for (size_t i = 0; s->retention_ms > 0 && i < h->n; i++)
        if (h->v[i]->keep.is_scheduled)
            return find_age_ms(h->v[i], now_ms) >= find_interval_ms(s);
    return s->retention_ms > 0;
}

bool schedule_has_room(const struct schedule *s, const struct point_history *h)
{
    return s->retention_ms > 0 &&
           (int64_t)h->n < s->retention_ms / find_interval_ms(s) + SCHEDULE_EXTRA_POINTS;
}

/* Each scheduled point can come up to one round late. */
static bool is_replaced(const struct schedule *s, const struct point_history *h, size_t i)
{
    int64_t wanted_n = s->retention_ms / clock_after_ms(find_interval_ms(s), s->round_ms), later_n = 0;

    while (i > 0)
        later_n += h->v[--i]->keep.is_scheduled;
    return later_n > 0 && later_n >= wanted_n;
}

/* Point numbers jump at a restore. */
static int64_t count_later_points(const struct kept_point *k, int64_t newest_number)
{
    bool is_same_era = k->name.number / POINT_NUMBER_MARGIN == newest_number / POINT_NUMBER_MARGIN;

    return is_same_era ? newest_number - k->name.number : newest_number % POINT_NUMBER_MARGIN;
}

bool schedule_has_expired(const struct schedule *s, const struct point_history *h, size_t i,
                          int64_t newest_number, int64_t now_ms)
{
    const struct kept_point *k = h->v[i];
    int64_t retention_ms = s->retention_ms > 0 ? s->retention_ms : SCHEDULE_DEFAULT_RETENTION_MS;

    if (k->keep.is_scheduled && !s->retention_ms)
        return true;
    if (find_age_ms(k, now_ms) <= retention_ms)
        return false;
    if (k->keep.is_scheduled && s->retention_ms > 0)
        return is_replaced(s, h, i);
    /* Only half, because rounds can fail or be slow. */
    return count_later_points(k, newest_number) >= retention_ms / s->round_ms / 2;
}
