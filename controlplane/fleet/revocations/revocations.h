/* revocations - keeps a restore from bringing back access that was revoked after the backup.
 *
 * klammd records the grants (grants.h) and client certificates that it has revoked, and the current
 * access settings of each cluster. Every agent stores a sealed copy of this record and returns it
 * with each poll. A restored klammd repeats the changes that are newer than its backup before it
 * responds to that poll, so no node is sent the older state.
 *
 * The record is the document DOCUMENT_REVOCATIONS:
 *
 *   generation   of the store that last wrote it
 *   sequence     of its newest change: the time in ms, increased if necessary so that it always grows
 *   known        the sequence up to which the changes of earlier generations are already in the store
 *   until        if present, the sequence after which they are in the store too (revocations_reopen)
 *   revoked      {name: sequence}, oldest first, at most REVOCATIONS_MAX. The name of a grant is hashed. That
 *                of a certificate is the hash of its CA's ARN, a slash and its serial number, since a backup
 *                does not know of certificates that were issued later.
 *   dropped      the sequence of the newest entry that was dropped from `revoked`
 *   clusters     {uuid: {sequence, settings}}
 *
 * An agent holds {generation, sequence, sealed} as the member `revocations` of polls and their
 * responses. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REVOCATIONS_REVOCATIONS_H
#define KLAMM_CONTROLPLANE_FLEET_REVOCATIONS_REVOCATIONS_H

#include "controlplane/store/seal.h"
#include "controlplane/store/store.h"

enum { REVOCATIONS_MAX = 2000 };

/* Initialize `store` and `seal`, which are borrowed, and zero the rest. */
struct revocations {
    struct store *store;
    const uint8_t *seal;
    json_t *grants;         /* their names at the last update, as a set */
    json_t *certificates;   /* the names of the revoked ones, as a set */
    int64_t store_revision; /* at the last update */
    int64_t authorities_revision;
    int64_t compared_ms; /* when `grants` was last compared with the store */
    json_t *copy;        /* for agents; NULL until one needs it */
};

void revocations_done(struct revocations *r);

/* Records what has changed since the last call, in a transaction of its own. An error: the store is
 * broken. */
err_t revocations_update(struct revocations *r, int64_t now_ms, struct why *reterr);
/* Whether an update would record the access settings of the cluster. */
bool revocations_lack_settings(const struct revocations *r, const struct cluster *c);
/* An update can postpone changes, by 20 ms for each 1,000 grants. Returns when to update again; 0:
 * no need. */
int64_t revocations_due_in_ms(const struct revocations *r, int64_t now_ms);

/* In the transaction that begins a new generation: the store had all changes up to the sequence `known`, and
 * its own after `until`. It may lack those in between. */
void revocations_reopen(struct store *s, int64_t known, int64_t until);
/* Whether an agent's copy, which may be NULL, has changes that the store lacks because it was
 * restored. */
bool revocations_are_missing(struct revocations *r, const json_t *copy);
/* Repeats those changes, in a transaction of its own. A copy that cannot be unsealed is logged and
 * ignored. An error: the store is broken. */
err_t revocations_repeat(struct revocations *r, const json_t *copy, int64_t now_ms,
                         struct why *reterr);

/* Returns the sequence of an agent's copy if this klammd wrote it, 0 if not, and -1 for NULL, which
 * an older agent sends. */
int64_t revocations_held(const struct revocations *r, const json_t *copy);
/* Returns a borrowed copy for an agent that holds the sequence `held`, or NULL if it needs none. */
json_t *revocations_copy(struct revocations *r, int64_t held);

#endif
