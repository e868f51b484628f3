/* handover - klammd's part of api/replicator/handover.h. The requests are the members `blocks` and `finish`
 * of the owner's `fleet`.
 *
 * A cutover check with `blockWrites` reaches the process only after all of its blocks hold. They gain
 * `isKept` when it passes, and are otherwise lifted when it fails or ends. Its `failure` is final.
 *
 * The caller stores the replicator after a change. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_HANDOVER_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_HANDOVER_H

#include "controlplane/store/replicator.h"

/* Borrowed, and can be NULL. */
json_t *handover_get_blocks(const struct replicator *r);

/* Requests a block for the current check. */
void handover_block_topic(struct replicator *r, const char *topic);
/* `id` is new. With `forgets`, the block stays at the source, and only its record is dropped. */
void handover_unblock_topic(struct replicator *r, const char *topic, int64_t id, bool forgets);
/* Call it before the current check is ended or replaced. */
void handover_end_check(struct replicator *r);

/* Advances the requests by a fresh status. Every change appends an event (tasks/history.h). */
void handover_note_status(struct replicator *r, const json_t *status, json_t *events);
/* Adds `cutover`, `blocks` and `finish` to the process's configuration. */
void handover_add_requests(const struct replicator *r, json_t *spec);
/* Replaces these members of a copy of the status with what callers of the API see. */
void handover_shape_status(const struct replicator *r, json_t *status);

#endif
