/* unconfirmed - the record of the brokers and controllers that have not confirmed a change of access in time.
 *
 * It is one resource of the store, so it survives a restart of klammd: {process ID: {revision, reason}}.
 * Adding a process records the event ACCESS_UNCONFIRMED, and its confirmation ACCESS_CONFIRMED. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_UNCONFIRMED_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_UNCONFIRMED_H

#include "api/rest/unconfirmed.h"
#include "controlplane/store/store.h"

/* Returns the revision of the files that `p` has yet to confirm; 0 if it is not recorded. */
int64_t unconfirmed_revision(struct store *s, const struct process *p);
/* Returns the name of the recorded reason, borrowed; NULL if `p` is not recorded. */
const char *unconfirmed_recorded_reason(struct store *s, const struct process *p);

/* Notes in the object `changes` that `p` is to be recorded, or with CONFIRMED removed, if that changes
 * anything. The recorded revision never decreases. */
void unconfirmed_note(struct store *s, json_t *changes, const struct process *p, int64_t revision,
                      enum unconfirmed_reason reason);
/* Stores and empties `changes`. All records are one document, so many changes should share a call. Marks
 * their clusters, because a process may have confirmed since it was noted. An error means that the store is
 * broken. */
err_t unconfirmed_store(struct store *s, json_t *changes, struct why *reterr);
/* Removes the processes that no longer exist. Errors as above. */
err_t unconfirmed_sweep(struct store *s, struct why *reterr);

/* Returns {clusterName, clusterArn, process, node, reason} as a new reference. */
json_t *unconfirmed_describe(const struct process *p, enum unconfirmed_reason reason);

#endif
