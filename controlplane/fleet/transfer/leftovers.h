/* leftovers - tombstones for volumes on nodes where their process is not placed.
 *
 * A tombstone is sent with the node's desired state until the agent reports the volume gone or the node is
 * removed, even after its cluster is deleted. They are stored as the resource leftovers/<node>, by process
 * ID. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TRANSFER_LEFTOVERS_H
#define KLAMM_CONTROLPLANE_FLEET_TRANSFER_LEFTOVERS_H

#include "controlplane/store/store.h"

/* In the open transaction. `wanted` is a process as api/agent/messages.h encodes it, and is copied. */
void leftovers_add(struct store *s, const char *node, const json_t *wanted);
bool leftovers_have(struct store *s, const char *node, const char *process_id);

/* Appends the node's tombstones to the processes of its desired state. Call it first: a process that has been
 * placed on the node since must start on an empty volume. */
void leftovers_of_node(struct store *s, const struct node *n, json_t *processes);
/* Takes the `processes` of the node's report. An error means that the store is broken. */
err_t leftovers_take_report(struct store *s, const struct node *n, const json_t *processes, bool *ret_changed,
                            struct why *reterr);

#endif
