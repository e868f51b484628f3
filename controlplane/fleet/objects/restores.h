/* restores - follows a cluster that is being restored through the phases of its claim
 * (controlplane/objects/phase.h). Functions that change the store must be called in a transaction. */
#ifndef KLAMM_CONTROLPLANE_FLEET_OBJECTS_RESTORES_H
#define KLAMM_CONTROLPLANE_FLEET_OBJECTS_RESTORES_H

#include "controlplane/fleet/objects/keeper.h"

/* The reason of a process whose agent is too old to download without starting it. */
#define RESTORES_AWAITING_TAKEOVER "waiting for klammd to take the source's objects over"

/* For each pass of the reconcile loop. It may begin a transaction on the keeper's key store, which the caller
 * commits. Returns whether the restore is in progress. */
bool restores_advance(struct object_keeper *k, struct cluster *c, const json_t *claim);
/* Returns a new `stateInfo` that says what a restore is doing or waiting for, or NULL. */
json_t *restores_describe_progress(struct store *s, const struct cluster *c);
/* After the description names the cluster as the owner: ends all other claims to its folder. */
void restores_take_over(struct store *s, const char *uuid);

/* Gives brokers the same access to a copy in a file:// store as to the files that they write. It blocks. */
void restores_share_directory(const struct objects_config *config, const char *folder);

#endif
