/* conversion - the slow steps of encrypting an existing volume (encrypted.h), each on a thread.
 *
 * The functions are for the agent's loop, which polls for the result. */
#ifndef KLAMM_AGENT_VOLUME_CONVERSION_H
#define KLAMM_AGENT_VOLUME_CONVERSION_H

#include "agent/volume/marker.h"

enum conversion_step {
    CONVERSION_COPY_AHEAD, /* checks the free space, then copies and verifies while the process runs */
    CONVERSION_FINISH,     /* the process has stopped: copies the rest, until a pass finds no difference */
    CONVERSION_DELETE_OLD, /* after the switch */
};

struct conversion;

/* For the volume in `dir`, whose encrypted storage has the driver `driver`. */
struct conversion *conversion_new(const char *dir, enum volume_driver driver);
/* Cancels a step in progress and waits for its thread. NULL is fine. */
struct conversion *conversion_free(struct conversion *c);

/* No other step may be in progress. */
void conversion_start(struct conversion *c, enum conversion_step step);
/* ERR_AGAIN while the step is in progress, then its result. */
err_t conversion_poll(struct conversion *c, struct why *reterr);
/* `ret_done` rises with every byte that is copied or verified, and never exceeds `ret_total`. */
void conversion_get_progress(const struct conversion *c, int64_t *ret_done, int64_t *ret_total);

#endif
