/* copy_core - decides how an Express broker backs up a partition that is not tiered. Pure.
 *
 * Such a partition keeps all records on disk, and its objects, the *copy*, are read only by a restore. The
 * leader uploads new records as for a tiered partition. Because compaction shrinks the log but not the copy,
 * it occasionally uploads the whole log again, from the front, and deletes the objects that it has replaced.
 *
 * Compaction can remove the first batches of an epoch, so replicas disagree on where epochs begin. A copy's
 * objects therefore span epochs. An object is valid for the records whose epoch is at most its writer's, and
 * the newest object wins: the one with the highest writer epoch, then with the highest sequence number, which
 * takes the place of the timestamp in its name.
 *
 * The shell uses the catalog of tier_core.h, and reports to it with tier_note_*.
 *
 * Invariants (copy_core_test.c):
 *   C1  the objects cover the log from the start of the newest restore point to the uploaded end
 *   C2  the objects that the newest restore point uses reflect no compaction of records beyond it
 *   C3  a record that a tombstone has deleted is not in the copy without that tombstone
 *   C4  the objects that a kept point admits (pin.h) cover it, and C2 and C3 hold for them */
#ifndef KLAMM_BROKER_TIER_COPY_CORE_H
#define KLAMM_BROKER_TIER_COPY_CORE_H

#include "broker/tier/tier_core.h"

/* Supplements a tier_view. */
struct copy_view {
    int64_t active_base; /* of the active segment, which is never compacted */
    int64_t restorable_stable; /* the last stable offset in the point of tier_view.restorable_start, or -1 */
    int64_t point_number;      /* of the newest restore point that the broker knows */
};

/* The zero struct is that of a new leader. */
struct copy_core {
    int64_t sequence;      /* of the last upload that was begun */
    int64_t pass_sequence; /* the first of the current or last rewrite; 0: there was none */
    int64_t pass_end, pass_goal;
    int64_t piece_sequence; /* of the last object that a rewrite has stored; 0: none */
    size_t settled_n; /* the objects that the last rewrite has stored */
    bool needs_rewrite; /* set by the shell: an object is damaged, or was lost */
};

/* Returns TIER_IDLE, TIER_LIST, TIER_DELETE or TIER_UPLOAD. */
struct tier_action copy_decide(struct copy_core *c, struct tier_core *objects, const struct tier_view *v,
                               const struct copy_view *more);
/* After TIER_DELETE, with the same views. */
void copy_collect_replaced(const struct copy_core *c, const struct catalog *objects,
                           const struct tier_view *v, const struct copy_view *more, struct catalog *ret);
/* After TIER_UPLOAD, in addition to tier_note_stored. */
void copy_note_stored(struct copy_core *c, const struct remote_segment *s);

/* The offset below which the log may be compacted. Nothing may be during a rewrite, or its first objects
 * could hold a record whose tombstone the later ones lack. */
static inline int64_t copy_limit_compaction(const struct copy_core *c, int64_t uploaded)
{
    return c->pass_end < c->pass_goal ? 0 : uploaded;
}

/* The first offset at or above `start` at which no object is valid. */
int64_t copy_find_uploaded(const struct catalog *objects, struct lineage l, int64_t start);
/* The newest object that contains `offset`, or NULL. `ret_end` is where it ends or a newer one begins. */
const struct remote_segment *copy_find_newest(const struct catalog *objects, int64_t offset,
                                              int64_t *ret_end);

#endif
