/* waits - who waits for a partition that this broker leads: appends until the high watermark has
 * reached them, or until this broker's own log has settled them (acks=1 with flush.messages), or before
 * they are made until the log takes them; deletions until every live replica has let go of the records.
 *
 * A wait ends once, with a call of its `done`: with KF_ERR_NONE when what it waits for is there, with
 * an error when this broker leads no more. How long to wait is the waiting one's business:
 * append_wait_cancel and deletion_wait_cancel end it without a call.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_WAITS_H
#define KLAMM_BROKER_SERVER_WAITS_H

#include "broker/replica/replicas.h"

struct broker;

struct append_wait {
    struct list by_partition; /* alone: not waiting */
    int64_t required;         /* the high watermark that is awaited */
    /* `w` is not waiting any more and may be freed. Called from within a follower's fetch or an
     * append: appends to other partitions are made later (loop_defer), not from in here. */
    void (*done)(struct append_wait *w, int16_t error);
};

/* Ends with KF_ERR_NONE at once, without a call, when the high watermark is there: false. */
bool append_wait_begin(struct partition *p, struct append_wait *w, int64_t required,
                       void (*done)(struct append_wait *w, int16_t error));
/* The same until log_settled_offset is there. */
bool settle_wait_begin(struct partition *p, struct append_wait *w, int64_t required,
                       void (*done)(struct append_wait *w, int16_t error));
/* The same until log_may_append does not answer ERR_BUSY: the log's files are being made, or cut, or read in
 * after a silence (log_wake). */
bool blocked_wait_begin(struct partition *p, struct append_wait *w,
                        void (*done)(struct append_wait *w, int16_t error));
/* The same while log_roll_pending holds for `bytes`. The wait may end early: the caller checks again. */
bool roll_wait_begin(struct partition *p, struct append_wait *w, int64_t bytes,
                     void (*done)(struct append_wait *w, int16_t error));
void append_wait_cancel(struct append_wait *w); /* not waiting is fine; one zeroed is not */

struct deletion_wait {
    struct list by_partition; /* alone: not waiting */
    int64_t required;         /* the low watermark that is awaited */
    /* `w` is not waiting any more. `low_watermark` is -1 with an error. */
    void (*done)(struct deletion_wait *w, int16_t error, int64_t low_watermark);
};

void deletion_wait_begin(struct partition *p, struct deletion_wait *w, int64_t required,
                         void (*done)(struct deletion_wait *w, int16_t error,
                                      int64_t low_watermark));
void deletion_wait_cancel(struct deletion_wait *w); /* the same */
/* The offset up to which all live replicas have let go of records. */
int64_t deletion_low_watermark(const struct broker *b, const struct partition *p);

/* For flushing.c: the log has settled more, or takes appends; deletions_release too. */
void settle_waits_release(struct partition *p);
void blocked_waits_release(struct partition *p);
/* For leading.c: the high watermark has risen; a replica's log start may have moved; this broker
 * leads no more. */
void append_waits_release(struct partition *p);
void append_waits_fail(struct partition *p, int16_t error);
void deletions_release(struct broker *b, struct partition *p);
void deletions_fail(struct partition *p, int16_t error);

#endif
