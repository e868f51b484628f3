/* losses - the objects of one partition that are missing or damaged, and when each object is read. Pure.
 *
 * A replica learns of damage by reading an object, and of a missing object by listing the folder. Records
 * that the replica still has are uploaded again (tier_core.h, copy_core.h). This module keeps what is not
 * repaired yet, and forgets a loss when its object is back or replaced, or its records have expired. */
#ifndef KLAMM_BROKER_TIER_LOSSES_H
#define KLAMM_BROKER_TIER_LOSSES_H

#include "broker/tier/catalog.h"

struct loss_view {
    const struct catalog *objects;
    struct lineage lineage;
    int64_t start, local_start;
    bool is_copy;
};

/* The zero struct has no losses. */
struct losses {
    struct catalog damaged;
    struct catalog gaps;     /* the ranges below the local start that no object holds; only offsets are set */
    struct catalog vanished; /* known objects that a listing has lacked; they give the gaps their keys */
};

void losses_done(struct losses *l);
/* Whether a consumer, or a restore of the newest point, would read `s`. */
bool losses_is_needed(const struct loss_view *v, const struct remote_segment *s);

/* False if the damage was known. */
bool losses_add_damaged(struct losses *l, const struct remote_segment *s);
void losses_remove_damaged(struct losses *l, const struct remote_segment *s);
/* Forgets the damaged objects that have left the catalog or are no longer needed. */
void losses_prune_damaged(struct losses *l, const struct loss_view *v);

/* Before `listed`, a whole listing, replaces v->objects. Returns the last needed object that has vanished
 * without a replacement, or NULL. The result points into `l`. */
const struct remote_segment *losses_compare_listing(struct losses *l, const struct loss_view *v,
                                                    const struct catalog *listed);
/* Replaces `gaps`, and returns the first one that is new, or NULL. */
const struct remote_segment *losses_find_gaps(struct losses *l, const struct loss_view *v);
/* The object that used to hold the first offset of `gap`, or NULL if it is unknown. */
const struct remote_segment *losses_find_vanished(const struct losses *l, const struct remote_segment *gap);
/* The objects that the gaps lack. A range whose objects this leader never saw counts as one. */
size_t losses_count_missing(const struct losses *l);

/* Whether `s` is to be read at a wall-clock time from `from_ms` to before `to_ms`. That is so once in each
 * period, at a time that follows from its name. Brokers therefore need no record of the scrub's progress. */
bool losses_is_due(const struct remote_segment *s, int64_t period_ms, int64_t from_ms, int64_t to_ms);

#endif
