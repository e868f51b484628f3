/* handing - finds out whether the brokers and controllers enforce their newest access files (admission.h).
 *
 * A change of access is recognized by its effect: once the loop has stepped the clusters that the change has
 * marked, their files have a newer revision. If the change may take access away, the API call waits until
 * each process confirms that revision, for at most HANDING_MS. It does not wait for a process that cannot
 * confirm. A change that only grants access waits for no confirmation.
 *
 * A process that has not confirmed in time is recorded in security/unconfirmed.h, whether or not a call is
 * waiting. The waits themselves are in memory only. */
#ifndef KLAMM_CONTROLPLANE_FLEET_HANDING_H
#define KLAMM_CONTROLPLANE_FLEET_HANDING_H

#include "controlplane/store/store.h"

enum { HANDING_MS = 8000 };

struct fleet;
struct handing;

/* The state before an API call. */
struct handing_mark {
    int64_t revision, access, resources, identities; /* of the store */
    int64_t wall_ms, mono_ms;
};

struct handing_mark handing_mark(const struct store *s);
/* Whether identities or resources have changed since. */
bool handing_has_changed(const struct store *s, const struct handing_mark *mark);

/* Waits for the changes since `mark`. With `delivered` (may be NULL), even a grant waits until the agents of
 * that cluster have written the files. `done` is called once, never from within, with the borrowed list
 * [{clusterName, clusterArn, process, node, reason}] of the processes that have not confirmed. For a grant,
 * it lists those whose agent is disconnected or that have not confirmed an earlier change. */
struct handing *handing_wait(struct fleet *f, const struct handing_mark *mark,
                             const struct cluster *delivered,
                             void (*done)(void *ctx, const json_t *unconfirmed), void *ctx);
/* Nobody waits any more; `done` is not called. */
void handing_cancel(struct handing *h);

/* Whether the IAM operation `action` must be refused (book_catalog_refuses). */
bool handing_refuses(const struct fleet *f, struct str action);

/* Updates the record of a cluster's processes. Returns the milliseconds after which to look again, or 0. */
int64_t handing_follow_cluster(struct fleet *f, struct cluster *c);
/* For the end of each turn of the loop: ends the waits that are over. Returns the same. */
int64_t handings_look(struct fleet *f);
/* All end without `done`. */
void handings_done(struct fleet *f);

#endif
