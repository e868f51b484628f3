/* replicators - MSK's operations on replicators.
 *
 * They only validate and store what is requested. controlplane/fleet/tasks runs the processes. */
#ifndef KLAMM_CONTROLPLANE_MSK_REPLICATORS_H
#define KLAMM_CONTROLPLANE_MSK_REPLICATORS_H

#include "controlplane/call/call.h"
#include "controlplane/store/replicator.h"

enum { REPLICATORS_MAX = 100 }; /* in one installation */

void rest_create_replicator(struct call *c);
void rest_describe_replicator(struct call *c);
void rest_list_replicators(struct call *c);
void rest_update_replication_info(struct call *c);
void rest_delete_replicator(struct call *c);

/* Applies the rules of CreateReplicator to the body, and those about the role only if `has_role`. Returns the
 * result of validate_replicator with all aliases and a new `arn`, or refuses the call and returns NULL. */
json_t *rest_validate_replicator(struct call *c, bool has_role);
/* Returns the result of validate_replication_update for the body, or refuses the call and returns NULL. */
json_t *rest_validate_replicator_update(struct call *c, const struct replicator *r);

bool rest_is_replicator_arn(const char *text);
/* Returns the replicator of the path's first parameter, or refuses the call and returns NULL. */
struct replicator *rest_find_replicator(struct call *c);
/* Refuses the call and returns false unless the replicator is RUNNING or UPDATING. `action` completes the
 * sentence "You can't ... a replicator". */
bool rest_check_replicator_runs(struct call *c, const struct replicator *r, const char *action);
/* Stores the replicator, commits the open transaction, and notifies the fleet unless this is a dry run. */
void rest_commit_replicator(struct call *c, struct replicator *r);
/* Returns a new object, or NULL if the replicator has no stateInfo. */
json_t *rest_shape_replicator_state_info(const struct replicator *r);

#endif
