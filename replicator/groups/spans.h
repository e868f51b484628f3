/* spans - finds the records that both sides of a partition share, from the runs of this replicator and of the
 * opposite ones. Pure. */
#ifndef KLAMM_REPLICATOR_GROUPS_SPANS_H
#define KLAMM_REPLICATOR_GROUPS_SPANS_H

#include "api/replicator/spec.h"
#include "replicator/groups/translate.h"

/* Mappings are numbered: first this replicator's, and then the reverse ones. */
enum { MAPPING_NONE = -1, MAPPING_FORWARD };

/* A run as seen from this replicator, whichever side has the originals. */
struct span {
    int64_t at[REPLICATOR_SIDES]; /* both INT64_MAX if there is no such run */
    int64_t length;
    int mapping;
};

static inline const struct mapping *directions_get_mapping(const struct directions *d, int mapping)
{
    return mapping == MAPPING_FORWARD ? &d->forward : &d->reverse[mapping - 1];
}

static inline enum replicator_side mapping_get_written_side(int mapping)
{
    return mapping == MAPPING_FORWARD ? REPLICATOR_TARGET : REPLICATOR_SOURCE;
}

/* Drops the part of the span that precedes `offset` on `side`. */
void span_trim(struct span *s, enum replicator_side side, int64_t offset);
/* Returns the mapping's first records at or after `offset` on `side`. Errors as translate_offset. */
err_t span_find(const struct directions *d, int mapping, enum replicator_side side, int64_t offset,
                struct span *ret);
/* Returns the lowest offset on the other side of any shared record at or after `offset` on `side`, or
 * INT64_MAX. */
err_t span_find_lowest_twin(const struct directions *d, enum replicator_side side, int64_t offset,
                            int64_t *ret);
/* Returns where `side` can have copies whose runs were deleted, because the originals are gone. This leaves
 * out the copies from a topic that was deleted. */
err_t span_find_forgotten(const struct directions *d, enum replicator_side side, struct offset_range *ret);

struct origin_verdict {
    bool is_loop, is_certain;
    int64_t until;
};

/* Judges a transactional source record whose origin header names the target (replicator/state/origin.h).
 * `opposites` describe the current source topic. A copy from a topic that the target no longer has is a loop
 * unless the caller `restores` it. */
err_t span_judge_origin(const struct mapping *opposites, size_t n, const struct uuid *target_id,
                        bool restores, int64_t offset, struct origin_verdict *ret);

#endif
