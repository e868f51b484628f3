/* translate - converts a committed offset at the source to an offset at the target. Pure.
 *
 * replicator/groups/README.md explains the rules. */
#ifndef KLAMM_REPLICATOR_GROUPS_TRANSLATE_H
#define KLAMM_REPLICATOR_GROUPS_TRANSLATE_H

#include "replicator/state/records.h"

enum chunk_search {
    CHUNK_BY_SOURCE, /* the last chunk whose `source_from` is at most the offset */
    CHUNK_BY_TARGET, /* the first chunk whose `target_end` is above the offset */
};

/* What one replicator has copied of one partition. Its full chunks become known in order, and possibly later
 * than the position. Only the oldest can have been deleted, and never the newest. */
struct mapping {
    const struct position *position;
    /* Searches the full chunks of the position's lineage. ERR_NOT_FOUND; other errors are passed on. */
    err_t (*find_chunk)(const struct mapping *m, enum chunk_search search, int64_t offset, struct chunk *ret);
    void *ctx;
    struct str topic;
    int32_t partition;
};

/* For `uncopied_from`: no opposite replicator will copy anything more. */
#define OPPOSITE_DELETED INT64_MAX

struct directions {
    struct mapping forward;
    const struct mapping *reverse; /* of the opposite replicators, whose source is our target */
    size_t reverse_n;
    bool translates_back;               /* ENHANCED */
    int64_t source_start, target_start; /* the log start offsets */
    /* From the opposite position up to this offset, the target is known to hold only our own copies. */
    int64_t uncopied_from;
};

enum accuracy {
    TRANSLATION_EXACT,
    /* These skip nothing, but can repeat records. */
    TRANSLATION_AHEAD,     /* the group is ahead of the position */
    TRANSLATION_HELD,      /* the offset is where the opposite replicator has yet to continue */
    TRANSLATION_REPEATING, /* LEGACY: the group has read records that came from the target */
    /* These may only lower an offset that the replicator committed earlier. */
    TRANSLATION_UNCOPIED, /* the group is before the offset where copying started */
    TRANSLATION_NOT_BACK, /* LEGACY: the group's next record came from the target */
};

struct translation {
    int64_t offset;
    enum accuracy accuracy;
};

static inline bool translation_is_usable(struct translation t)
{
    return t.accuracy < TRANSLATION_UNCOPIED;
}

/* ERR_AGAIN while a chunk that is needed is not known. */
err_t translate_offset(const struct directions *d, int64_t offset, struct translation *ret);
/* Returns the first copied records at or after an offset of the mapping's source or target; a length of 0 if
 * there are none. ERR_AGAIN as above. */
err_t mapping_find_run(const struct mapping *m, enum chunk_search search, int64_t offset, struct run *ret);
/* Returns the target offset from which the runs are complete. ERR_AGAIN as above. */
err_t mapping_find_known_target(const struct mapping *m, int64_t *ret);
/* The highest position of the opposite replicators; 0 if there is none. */
int64_t directions_get_opposite_position(const struct directions *d);

#endif
