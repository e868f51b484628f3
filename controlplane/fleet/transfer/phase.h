/* phase - chooses the next step of a controller's transfer (transfer.h). Pure. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TRANSFER_PHASE_H
#define KLAMM_CONTROLPLANE_FLEET_TRANSFER_PHASE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/err.h"

enum {
    /* Less than the time after which a disconnected node can be removed. */
    TRANSFER_ABSENT_MS_MAX = 5000,
    TRANSFER_FAILURES_MAX = 3,
};

/* The numbers are stored. */
enum transfer_phase { PHASE_WAIT, PHASE_STOP, PHASE_COPY, PHASE_START, PHASE_CLEAN, PHASE_FAILED };

enum transfer_action {
    TRANSFER_NOTHING,
    TRANSFER_ADVANCE, /* to the next phase; from PHASE_CLEAN, to the end */
    TRANSFER_RETRY,   /* run on the source again, and return to PHASE_WAIT */
    TRANSFER_FAIL,    /* run on the source again, and end */
    TRANSFER_DISCARD, /* the controller is being deleted: delete the second volume too */
    TRANSFER_FORGET,  /* the record is from a backup: delete nothing */
};

struct transfer_side {
    bool removed;
    int64_t absent_ms; /* 0: its agent is connected */
    bool has_leftover; /* a volume of the controller still awaits deletion there */
};

struct transfer_view {
    enum transfer_phase phase;
    struct transfer_side source, target;
    bool deleted, restored, cancelled;
    bool running, stopped; /* the controller, as last reported */
    bool others_running;   /* the other controllers of its cluster */
    bool copied;
    const char *copy_error; /* NULL: none */
    int failures;           /* of earlier copies */
};

/* `ret` receives the reason for waiting, retrying or failing. */
enum transfer_action transfer_decide(const struct transfer_view *v, struct why *ret);

#endif
