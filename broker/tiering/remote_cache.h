/* remote_cache - the indexes and blocks of remote objects that consumers are reading, in bounded memory.
 *
 * An entry counts toward the limit from the moment its load begins. Read-ahead only displaces entries that
 * have been read to their end or have been idle for a while, so many readers slow each other down but do not
 * evict each other's records. A load that finds no room does not begin, and its reader asks again later. An
 * entry larger than the limit is loaded when the cache is otherwise empty.
 *
 * The memory of evicted blocks serves later loads, because a page fault costs more than filling the page.
 * Such spare memory also stays within the limit.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_TIERING_REMOTE_CACHE_H
#define KLAMM_BROKER_TIERING_REMOTE_CACHE_H

#include "broker/tier/remote_io.h"

struct remote_cache;
struct tier_partition;
struct tiering;

enum { REMOTE_PART_INDEX = -1 };

struct remote_part {
    const struct remote_segment *segment;
    int32_t number;                  /* of a block, or REMOTE_PART_INDEX */
    struct remote_block_entry entry; /* of a block, unless the object is small */
};

/* The visible part of an entry. It stays valid until the end of the loop's turn. */
struct remote_cached {
    err_t result; /* ERR_BUSY while it is loading */
    struct remote_index index;
    struct remote_block block;
    unsigned read_ahead; /* for the reader: 0 at first */
};

struct remote_cache *remote_cache_new(struct tiering *all);
/* After the pools. */
void remote_cache_free(struct remote_cache *c);
void remote_cache_set_limit(struct remote_cache *c, int64_t bytes);
int64_t remote_cache_count_bytes(const struct remote_cache *c);

/* Finds the part or begins to load it. NULL if there is no room, or the quota is exhausted. When a load ends,
 * the partition's readers are woken. A failure is remembered for a second. */
struct remote_cached *remote_cache_get(struct tier_partition *t, const struct remote_part *part,
                                       bool is_read_ahead);
/* A reader has reached the end of the block, so it is the first to be evicted. */
void remote_cache_release(struct remote_cache *c, struct remote_cached *block);

#endif
