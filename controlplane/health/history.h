/* history - turns a cluster's successive assessments into events. A core: it performs no I/O.
 *
 * `recorded` holds the WARNING and CRITICAL causes that events have announced. The caller stores it in the
 * transaction of those events, so a restart of klammd neither repeats nor loses one.
 *
 * A cause is recorded once it has lasted for a delay, which is longer during planned work. It is cleared once
 * it has been absent for HISTORY_CLEAR_MS. That delay doubles each time the cause returns within
 * HISTORY_FLAP_MS, which bounds the events of a flapping cause. Missing information never clears a cause. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_HISTORY_H
#define KLAMM_CONTROLPLANE_HEALTH_HISTORY_H

#include "controlplane/health/health.h"

enum {
    HISTORY_CRITICAL_MS = 5000,
    HISTORY_WARNING_MS = 15000,
    HISTORY_PLANNED_MS = 30000,
    HISTORY_CLEAR_MS = 5000,
    HISTORY_FLAP_MS = 600000,
    HISTORY_DOUBLINGS_MAX = 7,
};

struct health_history {
    json_t *recorded; /* causes without their messages, by "code/node/severity" */
    json_t *timers;   /* by the same keys; not stored */
};

/* `recorded` is copied, and may be NULL. */
void history_init(struct health_history *history, const json_t *recorded);
void history_done(struct health_history *history);

/* Returns a new list of {type, message, detail}. It is empty unless `recorded` has changed. */
json_t *history_step(struct health_history *history, const struct health *h);

#endif
