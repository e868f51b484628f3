/* append_queue - client batches that I/O threads check and write, in the order of their arrival.
 *
 *   add -> [thread: check] -> first in the queue: admit, sequence, offsets -> [thread: write] -> done
 *
 * The batches of a partition are checked in parallel, except for those with a note (batch_notes.h), whose
 * check takes no time. Everything that depends on the partition's state is decided on the reactor when a
 * batch's turn comes, so a queued batch is like a request that has not been read yet: markers, elections and
 * deletions may overtake it. A batch whose write has begun is appended before anything else happens to the
 * partition (partition_finish_write).
 *
 * Invariants:
 *   Q1  while a partition has a queue, a client batch that arrives for it joins the queue
 *   Q2  a write holds at most one batch of each producer ID, so that each sequence is checked against a state
 *       that includes all earlier batches
 *
 * The memory for the results of checks stays proportional to the queued bytes: a check that needs more,
 * because it names invalid records or expands the batch, is repeated when the batch is first in the queue.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_APPEND_QUEUE_H
#define KLAMM_BROKER_SERVER_APPEND_QUEUE_H

#include "broker/server/append.h"
#include "common/threads/stream.h"

struct queued_append;

/* How long a batch waits for its log. */
enum {
    APPEND_BLOCKED_MS = 2000,   /* while the log is being created, truncated or read in; then it is refused */
    APPEND_ROLL_WAIT_MS = 2000, /* for the next segment's file; then the active segment grows */
};

/* Less is checked and written faster than it is handed to a thread. */
enum { APPEND_THREAD_BYTES_MIN = 4096 };

/* The receiver of a batch's outcome. None of its functions may append, or add to a queue. */
struct append_client {
    /* The batch's turn has come. `checked` may have an error. Returns false if the client has refused the
     * batch, and then nothing else is called. */
    bool (*admit)(struct append_client *c, struct partition *p, const struct client_batch *checked,
                  uint64_t *ret_ticket);
    /* `p` may have lost its log if `result` has an error. */
    void (*done)(struct append_client *c, struct partition *p, const struct append_result *result);
    bool wants_all;  /* acks=all */
    struct batch_arrival arrival;
    const int32_t *records_named; /* the current value of client_batch_place.records_named */
    int64_t work_ns; /* set before each call: the time that threads have spent on the batch */
    struct queued_append *queued; /* NULL once the last call has begun */
};

/* Whether handing `records` to threads would cost the reactor less than appending them itself. */
bool append_queue_pays(const struct broker *b, const struct partition *p, struct slice records);

/* `p` leads. `frame` (moved) keeps `records` in memory; if it is NULL, they are copied. `at` is copied,
 * except for its arena, which is not used. `c` is kept, and is never called from here. */
void append_queue_add(struct broker *b, struct partition *p, struct slice records, struct stream_input *frame,
                      const struct client_batch_place *at, struct append_client *c);
/* `c` is not called any more. Its batch is appended only if its write has begun. `c` may be finished. */
void append_queue_cancel(struct append_client *c);
/* Before `p` stops leading or loses its log: finishes the write, and ends all other batches with `error`. */
void append_queue_stop(struct partition *p, int16_t error);

#endif
