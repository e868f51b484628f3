/* transfers - answers klammd's ASK_TRANSFER requests (api/agent/transfer.h).
 *
 * A step runs on the agent's loop, so the controller cannot start and its volume cannot be removed meanwhile.
 * An answer is kept for as long as klammd lists the request. */
#ifndef KLAMM_AGENT_TRANSFER_TRANSFERS_H
#define KLAMM_AGENT_TRANSFER_TRANSFERS_H

#include <jansson.h>
#include <stdint.h>

#include "common/err.h"

struct transfers {
    /* Opens the data directory of a process that is stopped at `revision`. The caller closes it. */
    err_t (*open)(void *ctx, const char *process, int64_t revision, int *ret_dir, struct why *reterr);
    void *ctx;
    json_t *answers; /* initially NULL */
};

/* `asks` is the list in a poll's response, or NULL. */
void transfers_want(struct transfers *t, const json_t *asks);
/* Appends to the `answers` of a report. */
void transfers_answer(const struct transfers *t, json_t *answers);

#endif
