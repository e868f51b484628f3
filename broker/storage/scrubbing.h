/* scrubbing - schedules the checks and repairs of segments (broker/scrub/job.h), one at a time.
 *
 *   a reader waits for a segment (broker/log/trust.h)   at once, at full speed
 *   a pass over all segments                            after startup and every klamm.scrub.interval.ms,
 *                                                       at klamm.scrub.bytes.per.second
 *   a verification (SIGUSR1)                            a faster pass that compares every batch with a peer
 *
 * A damaged segment is rewritten with the damaged range from a peer while the replica stays in sync. If the
 * peer's batches do not fit, the whole replica is replaced (directories.h). If no peer has the range, the
 * segment is kept, reported (replica_status.h) and tried again.
 *
 * Owned by the reactor; the jobs run on one thread of their own. */
#ifndef KLAMM_BROKER_STORAGE_SCRUBBING_H
#define KLAMM_BROKER_STORAGE_SCRUBBING_H

#include "broker/scrub/progress.h"

struct broker;
struct partition;
struct scrubbing;

struct scrubbing *scrubbing_new(struct broker *b);
/* Cancels the job and waits for the thread. NULL is fine; returns NULL. */
struct scrubbing *scrubbing_free(struct scrubbing *s);

/* The log of `p` was opened: its existing segments are checked before use. */
void scrubbing_adopt(struct broker *b, struct partition *p);
/* Applies klamm.scrub.bytes.per.second, also to the segment that is being read. NULL is fine. */
void scrubbing_configure(struct scrubbing *s);
/* Begins a verification, replacing any pass that is running. */
void scrubbing_verify(struct scrubbing *s);
/* Compaction must wait: it uses the same temporary file names. */
bool scrubbing_is_rewriting(const struct scrubbing *s, const struct partition *p);
/* Brings `bytes_done` up to date within the current segment. */
void scrubbing_refresh_progress(struct scrubbing *s);
const struct scrub_progress *scrubbing_progress(const struct scrubbing *s);

#endif
