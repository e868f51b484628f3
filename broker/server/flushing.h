/* flushing - the flushers of the directories (broker/log/flusher.h).
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_FLUSHING_H
#define KLAMM_BROKER_SERVER_FLUSHING_H

#include "broker/replica/replicas.h"

struct broker;

/* For every one of b->dirs; also b->file_cache and b->search_threads. ERR_BUSY when there is no descriptor to
 * be had: stop all the same. `ended` runs after each flush (flushed.h). */
err_t flushing_start(struct broker *b, void (*ended)(void *broker, struct log *l, err_t e));
/* Waits for what is under way; logs may live on. Idempotent. */
void flushing_stop(struct broker *b);

/* p->log is open, or came to another directory. */
void flushing_bind(struct broker *b, const struct partition *p);

/* The directory's; NULL before flushing_start and after flushing_stop. */
struct flusher *flushing_of(const struct broker *b, const struct log_dir *d);
/* Its device has not answered for a while (flusher.h): what can wait does. Any thread. */
bool flushing_lags(const struct broker *b, const struct log_dir *d);

/* How far this replica's log counts for the high watermark, and for its leader: with
 * klamm.durable.acks what is flushed, else what is settled (broker/log/log.h). */
int64_t flushing_counts(const struct partition *p);
/* A follower's next fetch waits: it would say that it has what does not count yet, or its log is
 * being cut. That of a new log, which is its first one, waits for no files: they are there by its answer. */
bool flushing_holds_fetch(const struct partition *p, bool first);
/* Whether the next fetch must wait because of broker/replica/joining.h. If so, requests the flush. */
bool flushing_holds_joining(struct partition *p);

#endif
