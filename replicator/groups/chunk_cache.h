/* chunk_cache - the full chunks of one state topic, in an SQLite file.
 *
 * After any error other than ERR_NOT_FOUND, the cache is broken: its owner frees it and opens a new one. A
 * broken cache's file is deleted. */
#ifndef KLAMM_REPLICATOR_GROUPS_CHUNK_CACHE_H
#define KLAMM_REPLICATOR_GROUPS_CHUNK_CACHE_H

#include "replicator/groups/translate.h"

struct chunk_cache;

/* Replaces a file that is damaged or belongs to another topic. A zero `topic_id` matches no file.
 * `*ret_offset` is the next offset to read from the state topic. */
err_t chunk_cache_open(const char *path, struct uuid topic_id, struct chunk_cache **ret, int64_t *ret_offset,
                       struct why *reterr);
/* NULL is fine; returns NULL. */
struct chunk_cache *chunk_cache_free(struct chunk_cache *c);
/* As chunk_cache_free, and deletes the file. */
struct chunk_cache *chunk_cache_discard(struct chunk_cache *c);
/* Returns the reason, or NULL if the cache works. */
const char *chunk_cache_get_failure(const struct chunk_cache *c);

/* A NULL `chunk` deletes. Changes are visible at once, and reach the file with chunk_cache_save. */
err_t chunk_cache_put(struct chunk_cache *c, const struct state_key *key, const struct chunk *chunk);
err_t chunk_cache_save(struct chunk_cache *c, int64_t next_offset);

/* Searches the topic, partition and lineage of `key`. */
err_t chunk_cache_find(struct chunk_cache *c, const struct state_key *key, enum chunk_search search,
                       int64_t offset, struct chunk *ret);
/* Returns at most `max` chunks of the key's partition that precede its lineage and `source_from`, oldest
 * first. The results share the key's topic. */
err_t chunk_cache_list_before(struct chunk_cache *c, const struct state_key *key, struct state_key *ret,
                              size_t max, size_t *ret_n);

#endif
