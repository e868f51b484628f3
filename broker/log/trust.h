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
 * appended are read without checks, except by readers that copy or rewrite them.
 *
 * On the log's own thread. The checks read files, so they can return ERR_BUSY under fs_memory_only. */
#ifndef KLAMM_BROKER_LOG_TRUST_H
#define KLAMM_BROKER_LOG_TRUST_H

#include "broker/log/log.h"
#include "broker/log/files/segment.h"

/* Starts checking. `wants_scrub` is called when a reader waits for a segment; see log_find_urgent. */
void log_distrust(struct log *l, void (*wants_scrub)(void *arg, struct log *l), void *arg);

/* Whether `s` is an empty first segment that stands for lost ones (log_recovered.lost_head_end). */
bool log_is_lost_head(const struct log *l, const struct segment *s);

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
/* Checks the outlines of the sealed segments with records from `from` to `to`. */
err_t log_check_outlines(struct log *l, int64_t from, int64_t to);

/* ERR_BUSY until the scrub has checked all segments with records from `from` to `to`, which it is asked to do
 * one at a time. ERR_CORRUPT if one of them is damaged. */
err_t log_require_scrub(struct log *l, int64_t from, int64_t to);
/* Another copy disagrees with the records from `from` to `to`. They, and the transaction indexes that they
 * depend on, count as unchecked again, and their next scrub compares every batch with a peer. */
void log_doubt(struct log *l, int64_t from, int64_t to);
/* Whether that scrub has found all of them on peers. */
bool log_is_vouched(const struct log *l, int64_t from, int64_t to);

/* The checks on the offsets of consecutive batches, which their checksums do not cover. */
struct batch_order {
    int64_t next, end; /* the expected offset, and the one that no batch may reach */
    bool allows_gaps;
    bool has_begun;    /* the first batch may begin below `next` */
};

/* Whether `h` may come next. Advances `o`. Any thread. */
static inline bool batch_order_accept(struct batch_order *o, const struct head *h)
{
    if (h->last < o->next || h->last >= o->end || (o->has_begun && h->base < o->next) ||
        (!o->allows_gaps && h->base > o->next))
        return false;
    o->next = h->last + 1;
    o->has_begun = true;
    return true;
}

/* As log_read with `at_least_one`, for a reader that copies the span on another thread. The span need not be
 * in memory, so the reader must verify each batch's checksum and `ret_order` itself, and call log_suspect
 * if one fails. An empty span means that the range has no records. */
err_t log_read_for_copy(struct log *l, int64_t offset, size_t max_bytes, int64_t limit_offset,
                        struct log_span *ret, struct batch_order *ret_order);
/* Whether log_aborted is reliable for `span` even if nobody has seen its batches. If not, a reader that finds
 * a transactional batch in it calls log_note_transactions with its offset, and asks log_aborted again. */
bool log_knows_transactions(const struct log_span *span);
void log_note_transactions(struct log *l, int64_t offset);

/* For the files of broker/log. */

/* ERR_BUSY if `s` is suspect. */
err_t trust_check_outline(struct log *l, struct segment *s);
/* Checks a successful read at `offset` and may shorten or empty `span`. */
err_t trust_check_span(struct log *l, int64_t offset, struct log_span *span);
/* The same for log_read_for_copy. */
err_t trust_check_copy(struct log *l, int64_t offset, int64_t limit, struct log_span *span,
                       struct batch_order *ret_order);
/* ERR_BUSY while the transaction indexes that a read of [offset, upper) depends on are unverified.
 * ERR_CORRUPT if the outcome of one of its transactions is lost. */
err_t trust_check_aborted(struct log *l, int64_t offset, int64_t upper);

#endif
