/* eviction - which segments an Express broker removes from a log directory that is filling up.
 *
 * The local segments of tiered logs are a cache. It may grow until the logs take half of the space that the
 * directory can use. The other half holds new records while the object store is unavailable. Pure. */
#ifndef KLAMM_BROKER_TIER_EVICTION_H
#define KLAMM_BROKER_TIER_EVICTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct eviction_space {
    int64_t cached; /* the size of the tiered logs */
    int64_t pinned; /* the size of the other logs */
    int64_t free;
};

enum eviction_act {
    EVICTION_KEEP,
    EVICTION_DROP,
    EVICTION_AWAIT, /* would be dropped if it were known to be uploaded */
    EVICTION_ROLL,  /* an active segment, so that a later choice can drop it */
};

/* Within one log, `sealed_ms` never decreases and the uploaded segments come first. */
struct eviction_segment {
    void *owner;
    uint32_t successors; /* the later segments of its log; 0 for the active one */
    int64_t bytes, sealed_ms;
    bool is_uploaded;
    enum eviction_act act;
};

/* The number of bytes to remove, or 0. */
int64_t eviction_find_excess(struct eviction_space s);
/* Sets every `act`, and sorts `v` into the order in which to perform them. Unless `is_urgent`, newer segments
 * are not dropped in place of awaited ones, which a follower often just has not listed yet. */
void eviction_choose(struct eviction_segment *v, size_t n, int64_t excess, bool is_urgent);

#endif
