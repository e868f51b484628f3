/* point_copy - copies a restore point, with the objects that it needs, to another folder of the same store.
 *
 * Packs and the copies of topics that are not tiered come first, because a running cluster replaces them
 * soonest. The point comes last, so the destination has it only when the rest is there. Objects that the
 * destination already has are skipped, so a repeated call continues an earlier one. Unless the copy is
 * partial, each tiered object is read and verified first.
 *
 * It blocks, and uses several threads. */
#ifndef KLAMM_BROKER_POINT_POINT_COPY_H
#define KLAMM_BROKER_POINT_POINT_COPY_H

#include <stdatomic.h>

#include "broker/point/point_check.h"

struct point_copy {
    struct object_store *store;
    const char *from, *to; /* folders of `store`, with their final '/'; the reader's store shows `from` */
    struct point_scope scope;
    bool is_partial; /* missing objects are left out, instead of failing the copy */
    const atomic_bool *is_cancelled;
};

/* Calls point_load_positions. `object_bytes` is the point's size. ERR_CLOSED after a cancellation.
 * tier_is_damage is also true of an object that its cluster has deleted meanwhile. */
err_t point_copy(struct point_reader *r, int64_t object_bytes, const struct point_copy *o,
                 struct why *reterr);

#endif
