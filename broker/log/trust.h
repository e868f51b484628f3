/* trust - keeps readers away from stored bytes that have not been checked.
 *
 * Opening a log reads little of it, so files can be damaged without the broker knowing. After
 * log_distrust, each segment that existed at that time is checked before its first use:
 *
 *   UNCHECKED --its indexes agree with its first and last batches--> PLAUSIBLE --scrub--> GOOD
 *       |                            a read verifies checksums once --+   |
 *       +-------------> SUSPECT <-------------------------------------+---+-- any reader finds an error
 *                          +--scrub--> replaced by a GOOD segment, or DAMAGED
 *
 * Reads of a SUSPECT segment return ERR_BUSY until the scrub (broker/scrub) has finished with it. A DAMAGED
 * segment serves its valid batches and returns ERR_CORRUPT for the rest. Records that this process has
 * appended are read without checks.
 *
 * On the log's own thread. The checks read files, so they can return ERR_BUSY under fs_memory_only. */
#ifndef KLAMM_BROKER_LOG_TRUST_H
#define KLAMM_BROKER_LOG_TRUST_H

#include "broker/log/log.h"
#include "broker/log/segment.h"

/* Starts checking. `wants_scrub` is called when a reader waits for a segment; see log_find_urgent. */
void log_distrust(struct log *l, void (*wants_scrub)(void *arg, struct log *l), void *arg);

/* A reader found an error at `offset`. Returns ERR_BUSY if the scrub will look at it, else ERR_CORRUPT. */
err_t log_suspect(struct log *l, int64_t offset);
/* Whether any segment has this health. */
bool log_has_health(const struct log *l, enum segment_health health);
/* Whether a segment is damaged and its repair has failed. */
bool log_has_damage(const struct log *l);
bool log_differs_from_peers(const struct log *l);
/* Makes the suspect and damaged segments urgent again. */
void log_retry_damaged(struct log *l);
/* The first segment that a reader waits for, or NULL. */
struct segment *log_find_urgent(const struct log *l);
/* Checks the outline of every sealed segment, before compaction rewrites them. */
err_t log_check_outlines(struct log *l);

/* For the files of broker/log. */

/* ERR_BUSY if `s` is suspect. */
err_t trust_check_outline(struct log *l, struct segment *s);
/* Checks a successful read at `offset` and may shorten or empty `span`. */
err_t trust_check_span(struct log *l, int64_t offset, struct log_span *span);
/* ERR_BUSY while the transaction indexes that a read of [offset, upper) depends on are unverified. */
err_t trust_check_aborted(struct log *l, int64_t offset, int64_t upper);

#endif
