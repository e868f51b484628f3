/* relay - chooses the requests that copy a controller's files from one agent to another. Pure.
 *
 * Agents connect only to klammd, so the files pass through it, one chunk at a time and only in memory. The
 * copy is complete when the target lists the same names, sizes and checksums as the source. The requests are
 * those of api/agent/transfer.h, without their `revision`. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TRANSFER_RELAY_H
#define KLAMM_CONTROLPLANE_FLEET_TRANSFER_RELAY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/err.h"

enum relay_step { RELAY_LIST, RELAY_CLEAR, RELAY_READ, RELAY_WRITE, RELAY_COMPARE, RELAY_DONE };

/* Starts as all zeros. */
struct relay {
    enum relay_step step;
    json_t *files, *chunk;
    size_t file;
    int64_t offset;
};

/* Returns the next request, which the caller owns. `r` must not be at RELAY_DONE. */
json_t *relay_request(const struct relay *r, bool *ret_to_target);
/* Takes the answer to that request. After an error the copy must start again. */
err_t relay_take(struct relay *r, const json_t *answer, struct why *reterr);
/* Frees the members and resets `r` to the start. */
void relay_done(struct relay *r);

#endif
