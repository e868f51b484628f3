/* file_cache - bounds the descriptors that the logs of a broker keep open.
 *
 * A segment reports every open and close of its files. The least recently used segments are closed when
 *   - the cache has more than half of RLIMIT_NOFILE, which leaves clients a quarter, or
 *   - the kernel returns a descriptor from the last eighth. Clients stay out of the last quarter
 *     (broker/net/conn_limits.h), so about an eighth is left to the cache when they have all the rest.
 *
 * Two kinds of segment cannot be closed, and each has its own bound:
 *   held   a span, a flush or a chore uses the descriptor      file_cache_may_hold
 *   stuck  it has unflushed writes and no pin (file_pin.h)     file_cache_may_dirty
 *
 * A log is in the cache of its flusher (flusher.h). Every function accepts a NULL cache, which sets no bound.
 * On the loop's thread. */
#ifndef KLAMM_BROKER_LOG_FILES_FILE_CACHE_H
#define KLAMM_BROKER_LOG_FILES_FILE_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"

struct file_cache;
struct segment;

/* Part of a segment. */
struct file_cache_entry {
    struct file_cache *cache;
    struct list node; /* linked while `files` is not 0 */
    uint8_t files;    /* the descriptors that the cache has counted */
    bool stuck;
};

struct file_cache *file_cache_new(void);
/* After its last segment has been removed. Always returns NULL. */
struct file_cache *file_cache_free(struct file_cache *c);

void file_cache_add(struct file_cache *c, struct segment *s);
/* Leaves its files open. */
void file_cache_remove(struct segment *s);

/* `s` has opened `fd`. May close other segments, but never `s`. */
void file_cache_note_open(struct segment *s, int fd);
/* `s` has closed files, or has been flushed. */
void file_cache_recount(struct segment *s);
/* Makes `s` the most recently used segment. */
void file_cache_touch(struct segment *s);
/* `s` has got its first holder (1) or lost its last one (-1). */
void file_cache_count_held(struct segment *s, int change);
/* After an open failed with ERR_NOMEM: closes a few segments other than `keep`, which may be NULL.
 * Returns whether it closed any. */
bool file_cache_shed(struct file_cache *c, const struct segment *keep);

/* Counts a descriptor that belongs to no segment yet. False if the cache is too full for that. */
bool file_cache_reserve(struct file_cache *c);
void file_cache_unreserve(struct file_cache *c, unsigned n);

/* Whether a reader that can do without should open and hold `s`. */
bool file_cache_may_hold(const struct segment *s);
/* Whether one more segment may get unflushed writes. */
bool file_cache_may_dirty(const struct file_cache *c);
/* Whether logs should be flushed before they are due, so that their files can be closed. */
bool file_cache_wants_flushes(const struct file_cache *c);
/* How many descriptors one directory may use at a time for flushes of one kind, and for rolls. */
unsigned file_cache_flush_share(const struct file_cache *c);

#endif
