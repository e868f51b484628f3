/* point_history - keeps restore points, and tells which objects the kept ones need.
 *
 * A point may be kept only while it is the newest. Nothing that it needs has been deleted by then, and a
 * broker that knows of a later point finds the keep marker in its next listing.
 *
 * The functions that take a place block. Errors are as in broker/tier/remote_io.h. */
#ifndef KLAMM_BROKER_POINT_POINT_HISTORY_H
#define KLAMM_BROKER_POINT_POINT_HISTORY_H

#include "broker/point/point_reader.h"

/* Stores the keep marker of `r`, whose positions are loaded, unless it has one. Without `is_scheduled`, the
 * point is kept even if the history is off. */
err_t point_keep(struct point_reader *r, bool is_scheduled, int64_t now_ms, struct why *reterr);

struct kept_point {
    struct point_name name;
    struct point_keep keep;
    bool is_unreadable; /* its marker is damaged, so it may need any object */
    struct arena arena;
};

/* The zero struct has no points. */
struct point_history {
    struct kept_point **v; /* newest first */
    size_t n;
    uint64_t digest; /* as in point_listing */
};

/* Loads the keep markers of `l`. `ret` shares with `known` those that it has, and `known` is only read. Call
 * point_adopt_history after a success. */
err_t point_load_history(const struct point_place *at, const struct point_listing *l,
                         const struct point_history *known, struct point_history *ret, struct why *reterr);
/* Replaces `known` with `loaded`, which becomes empty. */
void point_adopt_history(struct point_history *known, struct point_history *loaded);
void point_history_done(struct point_history *h);

/* NULL if the point lacks the partition. */
const struct keep_range *point_find_range(const struct kept_point *k, const struct uuid *topic_id,
                                          int32_t partition);
/* False if the point needs nothing of that folder. */
bool point_find_pin(const struct kept_point *k, const struct uuid *topic_id, int64_t generation,
                    int32_t partition, struct tier_pin *ret);
bool point_history_needs_topic(const struct point_history *h, const struct uuid *topic_id,
                               int64_t generation);
/* For point_cleanup. `history` is a struct point_history. */
bool point_history_has_point(const void *history, const struct point_name *name);
bool point_history_needs_pack(const void *history, const struct pack_ref *ref);

#endif
