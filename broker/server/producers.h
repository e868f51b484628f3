/* producers - a partition's producer state and its files.
 *
 * Kept current with every append, here or from the leader that is followed. After a start it is
 * read when somebody asks for it: from the newest snapshot file that can be trusted, then from the
 * batch headers behind it; the indexes of aborted transactions are made good on the way. A snapshot
 * is written whenever a segment begins and on a clean close, so that no more than a segment is
 * read.
 *
 * Partitions with a reader (partition.reader, of the loop's thread) are read a bounded time a turn, and
 * what is not in memory by other threads: whoever asks meanwhile hears ERR_BUSY. Without one the caller
 * reads it all. */
#ifndef KLAMM_BROKER_SERVER_PRODUCERS_H
#define KLAMM_BROKER_SERVER_PRODUCERS_H

#include "broker/replica/producer_batch.h"
#include "broker/replica/replicas.h"
#include "common/loop.h"

struct preload;

/* p->log was opened: the state is there at once if that is cheap. Snapshots are written from now
 * on. */
void producers_opened(struct partition *p);
/* ERR_IO: the log cannot be read, ERR_CORRUPT: a batch in it is damaged. ERR_BUSY: it is being read. */
err_t producers_ready(struct partition *p);

struct producers_wait {
    struct list node; /* list_init; list_remove ends the wait */
    void (*known)(struct producers_wait *w); /* ask again: it is there, or has failed, or its log is closed */
};
/* After ERR_BUSY, in the same turn; one that waits already goes on to. */
void producers_await(struct partition *p, struct producers_wait *w);
/* p->log is another one, that holds the same. */
void producers_moved(struct partition *p);
/* p->log was closed, and is NULL. */
void producers_forget(struct partition *p);

struct producers_reader *producers_reader_new(struct loop *loop, struct preload *preload);
/* NULL is fine; returns NULL. Nothing is read any more. */
struct producers_reader *producers_reader_free(struct producers_reader *r);

/* `b` is in the log; keeps the state current once it is there. */
void producers_appended(struct partition *p, const struct producer_batch *b);
/* `m` is in the log. When it cannot be noted that its transaction was aborted, the state is read
 * anew before anybody is told otherwise. */
void producers_marked(struct partition *p, const struct producer_marker *m);
/* A follower: the batches p[0..n) are in the log, as they came from the leader. The state of
 * a log that such producers write to stays current, so that a new leader has it at once. */
void producers_followed(struct partition *p, const uint8_t *bytes, size_t n);
/* The log was truncated or restarted: what is not in it any more is forgotten. */
void producers_truncated(struct partition *p);
/* The log was restarted with a snapshot of `state`, which is moved. */
void producers_replace(struct partition *p, struct producer_state *state);
/* Batches below `end` were fetched from peers. If the state was read without them, it is read again. */
void producers_note_repair(struct partition *p, int64_t end);
/* Writes <log end>.snapshot beside the segments; for a clean close. */
err_t producers_save(const struct partition *p);

/* Where READ_COMMITTED ends. Errors as of producers_ready. */
err_t producers_last_stable(struct partition *p, int64_t *ret);

#endif
