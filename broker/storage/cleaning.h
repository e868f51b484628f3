/* cleaning - compaction (broker/log/clean/clean.h) of the logs of this node, one at a time.
 *
 *   every log.cleaner.backoff.ms, and after a cleaning: of all compacted logs that are due the one
 *   with the largest dirty part --begin--> cleaner's thread --posted--> end --> checkpoint
 *
 * The thread alone reads, writes and syncs; the reactor looks at sizes and renames. It sleeps where
 * log.cleaner.io.max.bytes.per.second says so. Where cleanings ended is kept (cleaned.h).
 * A log with a damaged batch is left alone until the scrub has repaired it (scrubbing.h).
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_STORAGE_CLEANING_H
#define KLAMM_BROKER_STORAGE_CLEANING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker;
struct clean_producer;
struct cleaning;
struct partition;

/* NULL: no thread can be started. */
struct cleaning *cleaning_new(struct broker *b);
/* Gives up what is under way and waits for the thread. NULL is fine; returns NULL. */
struct cleaning *cleaning_free(struct cleaning *c);

bool cleaning_is_busy_with(const struct broker *b, const struct partition *p);
/* The log of `p` is about to be closed. */
void cleaning_forget(struct broker *b, struct partition *p);

/* Something was done to the files of `p`: a cleaning may have ended with it. */
void cleaning_flushed(struct broker *b, const struct partition *p);

/* Producers of `p`, which are known (producers_ready): their last batches must stay. To be freed. */
struct clean_producer *cleaning_producers(const struct partition *p, size_t *ret_n);

#endif
