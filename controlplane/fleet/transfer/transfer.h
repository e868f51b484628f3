/* transfer - moves a controller to another node together with its metadata log.
 *
 * The voters of a quorum are fixed, so a controller cannot be replaced by adding a second one. Instead it is
 * stopped, its files are copied (relay.h), and it starts on the target node with the same ID, log and vote.
 *
 *   WAIT     until both agents are connected and the cluster's other controllers are running
 *   STOP     the controller is stopped on the source node
 *   COPY     the target node has an empty volume and no process, and receives the files
 *   START    the controller is placed on the target node; the source node keeps its volume
 *   CLEAN    the source's volume has a tombstone (leftovers.h)
 *
 *   M1  at most one of the two volumes is ever used by a running controller
 *   M2  the controller is placed on the target only after the target has flushed an identical copy
 *   M3  before that, any failure starts the controller on the source again; after that, there is no way back,
 *       because the controller may have voted
 *   M4  the source's volume is deleted only after the controller has run elsewhere, or with its cluster
 *
 * Each phase is stored in the resource `transfers`, by process ID. An interrupted copy starts again. */
#ifndef KLAMM_CONTROLPLANE_FLEET_TRANSFER_TRANSFER_H
#define KLAMM_CONTROLPLANE_FLEET_TRANSFER_TRANSFER_H

#include "controlplane/config/config.h"
#include "controlplane/fleet/transfer/phase.h"
#include "controlplane/store/store.h"

/* Whether the node's agent can send and receive a controller's files. */
bool transfer_is_supported(const struct node *n);

/* In the open transaction. `p` is a controller without a transfer, and `to` is another node. The transfer
 * proceeds by itself; the caller keeps other operations off the cluster until it has ended. */
void transfer_begin(struct store *s, const struct process *p, const char *to);
/* In the open transaction. Has no effect once the controller is placed on the target, or without a
 * transfer. */
void transfer_cancel(struct store *s, const struct process *p);

/* Returns true while the transfer is under way, with what it is doing in `ret`. Afterwards `p->host` shows
 * the result; if that is still the source, `ret` has the reason. */
bool transfer_is_active(struct store *s, const struct process *p, struct why *ret);

/* The node that has a second volume of the controller, or is about to; NULL if there is none. */
const char *transfer_other_node(struct store *s, const struct process *p);

/* The rest is for the reconcile loop (fleet/drain/transfers.h). */

/* The stored transfers: a borrowed object by process ID, or NULL. */
json_t *transfer_all(struct store *s);
/* Fills in what the store knows, which is everything but `absent_ms`, `copied` and `copy_error`. */
void transfer_look(struct store *s, const char *id, struct transfer_view *ret);
/* Carries out an action in a transaction of its own. An error means that the store is broken. */
err_t transfer_act(struct store *s, const struct config *config, const char *id,
                   const struct transfer_view *v, enum transfer_action action, const char *reason,
                   struct why *reterr);
/* The node at one end of a transfer, and the revision of the controller's desired state there. */
struct node *transfer_end(struct store *s, const char *id, bool target, int64_t *ret_revision);
/* The desired state that gives node `n` an empty volume for a copy of `p`, which the caller owns; NULL if the
 * node is not receiving one. */
json_t *transfer_wanted(struct store *s, const struct process *p, const struct node *n);

#endif
