/* upload_trend - whether a broker's uploads keep up, and how fast its volume fills if they do not. Pure. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_UPLOAD_TREND_H
#define KLAMM_CONTROLPLANE_HEALTH_UPLOAD_TREND_H

#include "controlplane/store/store.h"

/* The lag rises and falls as segments close, so it counts as growing only if, in a recent period of 3, 12 or
 * 48 minutes, it was always higher in the last third than in the first, and exceeded a minute's input.
 * Returns the length of the shortest such period, or 0. */
int64_t upload_trend_find_growth_ms(const struct hour *h);

/* The length of the newest samples in which uploads were failing, or 0. */
int64_t upload_trend_find_failure_ms(const struct hour *h);

/* The growth per second of the bytes that wait for an upload, during the last `period_ms`. `is_failing` says
 * that uploads are failing on some broker of the cluster. Returns false if there are too few samples. */
bool upload_trend_measure_rate(const struct hour *h, int64_t period_ms, bool is_failing, double *ret);

#endif
