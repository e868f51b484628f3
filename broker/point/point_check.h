/* point_check - decides whether a restore point can be restored, and which records would be missing.
 *
 * It reads everything that a restore downloads: packs, the copies of topics that are not tiered, and the
 * state in each tiered partition's last object. The other tiered objects stay in the store, so it checks only
 * their names and sizes.
 *
 * It blocks, uses several threads, and only reads from the store. */
#ifndef KLAMM_BROKER_POINT_POINT_CHECK_H
#define KLAMM_BROKER_POINT_POINT_CHECK_H

#include "broker/point/point_reader.h"

/* The zero struct selects all topics. */
struct point_scope {
    const char *topics;  /* comma-separated; NULL: all */
    bool omits_internal; /* otherwise the internal topics belong to every selection */
};

bool point_scope_has(const struct point_scope *scope, const char *topic);

/* Records that cannot be read. */
struct point_gap {
    const struct point_partition *partition;
    int64_t from, to; /* `to` is -1 if the partition's end is unknown */
    struct why cause; /* names the object at fault, or the folder that lacks it */
};

struct point_verdict {
    struct point_gap *gaps; /* in the order of partitions and offsets; none if the point is complete */
    size_t gaps_n;
    int64_t bytes;     /* of the packs and segment objects that the selected topics need */
    int64_t oldest_ms; /* the newest timestamp in the oldest tiered object, or else the point's time */
};

/* Calls point_load_positions. Damage is part of the verdict; an error means that there is no verdict.
 * `verified` holds the keys of intact copies, so that checks of several points read each only once. The
 * caller releases it with map_done, and `ret` with point_verdict_done, also after an error. */
err_t point_check(struct point_reader *r, const struct point_scope *scope, struct map *verified,
                  struct point_verdict *ret, struct why *reterr);
void point_verdict_done(struct point_verdict *v);

#endif
