/* copy - the store as it is at one moment, while a klammd may write to it; and what makes a store out of an
 * old copy.
 *
 * Whoever restores a copy raises the store's generation above those of all stores that came of the same
 * first one. Agents obey the highest that they have heard of (api/agent/messages.h), so of two klammds that
 * run at once one counts: the one that was restored last. */
#ifndef KLAMM_CONTROLPLANE_STORE_COPY_H
#define KLAMM_CONTROLPLANE_STORE_COPY_H

#include "controlplane/store/position.h"
#include "controlplane/store/store.h"

struct store_copy {
    uint8_t *bytes; /* an SQLite database */
    int64_t n;
    int64_t clusters, nodes;
    struct replica_position position;
};

/* By SQLite's online backup; ERR_NOT_FOUND, ERR_BUSY, ERR_CORRUPT, ERR_IO. `ret`: store_copy_done. */
err_t store_copy(const char *path, struct store_copy *ret, struct why *reterr);
void store_copy_done(struct store_copy *c);

/* The resource that controlplane/fleet/revocations/revocations.h describes. */
#define REVOCATIONS_ID "revocations"

/* After store_succeed: what was revoked after the backup stays valid, instead of being revoked again. */
err_t store_undo_revocations(struct store *s, struct why *reterr);

/* 0: it was never restored. */
int64_t store_generation(const struct store *s);
/* Whether it was restored, or was once replicated. Agents may then have joined at another address. */
bool store_may_have_moved(const struct store *s);
/* Whether an agent can have been given this revision before the store was opened. One that was restored
 * cannot know how far the lost one was, whose clock may have been ahead: it goes on above what it hears. */
bool store_has_given(struct store *s, int64_t revision);
/* It was restored, and was opened within the last minute: agents may know more than it does. */
bool store_is_fresh(const struct store *s);
/* Of the newest store that came of the same first one, as far as this one has heard of it; 0: it is the
 * newest. */
int64_t store_replaced(const struct store *s);
/* It has heard of it now: nothing is changed any more (store_trouble), also after the next start. */
void store_replace(struct store *s, int64_t generation);
/* In the open transaction, declares that the store may lack changes that were acknowledged. Every safeguard
 * against older state depends on the generation, and takes effect when the store is next opened. The new one
 * is above all that the store knows of, and no earlier join token stays valid. */
void store_begin_generation(struct store *s, int64_t now_ms);
/* An old copy becomes the store of a single klammd, in a new generation. */
err_t store_succeed(struct store *s, int64_t now_ms, struct why *reterr);

#endif
