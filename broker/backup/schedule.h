/* schedule - decides which restore points are kept, and for how long. Pure.
 *
 * The wall clock alone never ends a point's time, because it can jump, and because it advances while the
 * cluster is down. The cluster must also have stored enough later points.
 *
 * Invariants (schedule_test.c):
 *   H1  a scheduled point expires only when later ones can fill the whole history
 *   H2  while the cluster runs with a correct clock, no point outlasts the retention by two intervals */
#ifndef KLAMM_BROKER_BACKUP_SCHEDULE_H
#define KLAMM_BROKER_BACKUP_SCHEDULE_H

#include "broker/point/point_history.h"

enum {
    SCHEDULE_DEFAULT_RETENTION_MS = 24 * 3600 * 1000,
    SCHEDULE_EXTRA_POINTS = 50,
    SCHEDULE_POINTS_MAX = 1000, /* the interval is lengthened to stay below it */
};

struct schedule {
    /* 0: the scheduled points are deleted. Negative: none are added, but those that exist may stay for the
     * default time. */
    int64_t retention_ms;
    int64_t interval_ms;
    int64_t round_ms; /* between any two points */
};

/* Whether the newest point is to be kept. */
bool schedule_is_due(const struct schedule *s, const struct point_history *h, int64_t now_ms);
/* Whether the last point with a deleted topic is to be kept too. Their number is limited. */
bool schedule_has_room(const struct schedule *s, const struct point_history *h);
/* Whether h->v[i] is to be deleted. `newest_number` is that of the cluster's last point. */
bool schedule_has_expired(const struct schedule *s, const struct point_history *h, size_t i,
                          int64_t newest_number, int64_t now_ms);

#endif
