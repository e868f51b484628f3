/* flusher - brings the logs of one directory to its device in the background: who waits for a
 * device waits for nobody else's, so every directory has a flusher of its own.
 *
 *   appended --> dirty --FLUSHER_BYTES, or FLUSHER_AGE_MS, or flush.ms--> flushed, so that recovery after a
 *      |                                                                  crash has little to scan
 *      +-- somebody waits for it (log_set_eager, flush.messages) --at the end of the turn--> flushed
 *
 * A log that was appended to joins the dirty ones by itself once it has a flusher. Those that
 * somebody waits for go first, several at a time; what comes during a flush is in the log's next
 * one (group commit). Recovery points rise on the loop's thread. Nothing dirty: no timer, no
 * wake-up.
 *
 * Threads are made as they are needed, none before the first; without any the loop's thread does
 * the work.
 *
 * All functions but flusher_lags on the loop's thread. */
#ifndef KLAMM_BROKER_LOG_FLUSHER_H
#define KLAMM_BROKER_LOG_FLUSHER_H

#include "broker/log/files/file_cache.h"
#include "broker/log/log.h"
#include "common/loop.h"

enum {
    FLUSHER_TICK_MS = 500, FLUSHER_BYTES = 16 * 1024 * 1024, FLUSHER_AGE_MS = 5000,
    FLUSHER_LAG_MS = 200,
    FLUSHER_FLUSHES = 4, FLUSHER_CHORES = 2, /* at a time: neither waits for the other */
    FLUSHER_THREADS = FLUSHER_FLUSHES + FLUSHER_CHORES,
};

struct flusher;

/* `ended` (NULL is fine) hears on the loop's thread of every flush: with ERR_OK the recovery point
 * rose, and log_dir_checkpoint is due some time soon; otherwise the log is broken. And of chores
 * (chores.h), which are done by the same threads: the settled offset (log.h) may have risen. It
 * does not close logs. ERR_BUSY when there is no descriptor to be had. */
typedef void (*flusher_ended_fn)(void *arg, struct log *l, err_t e);
err_t flusher_new(struct loop *loop, flusher_ended_fn ended, void *arg, struct flusher **ret);
/* NULL is fine. Waits for what is under way; its logs may live on without it. */
struct flusher *flusher_free(struct flusher *f);
DEFINE_OWNED(flusher)

/* Bounds the descriptors of its logs and flushes. Before its first log; `cache` outlives the flusher. */
void flusher_set_cache(struct flusher *f, struct file_cache *cache);

/* Another FLUSHER_AGE_MS for this one. INT64_MAX: it flushes nothing that nobody waits for, and has no
 * timer while there are no chores. */
void flusher_set_age(struct flusher *f, int64_t age_ms);

/* Something has been under way for FLUSHER_LAG_MS: who has to do with the device had better not
 * wait for it. */
bool flusher_lags(struct flusher *f);

/* What the directory's threads do beside flushing and chores, such as closing a log that nobody uses any
 * more: `run` on one of them, then `done` on the loop's. Kept until `done`, which may free it; flusher_free
 * waits for it. In no order. */
struct flusher_task {
    void (*run)(struct flusher_task *t);
    void (*done)(struct flusher_task *t);
};
void flusher_do(struct flusher *f, struct flusher_task *t);

/* After log_new; NULL takes it off again. log_close does so by itself. Waits for a flush of this
 * log that is under way, unless it has that flusher already: log_flushing tells. */
void log_set_flusher(struct log *l, struct flusher *f);
/* Of a log that nothing is under way for (log_flushing), and that is to be closed as after a crash: any
 * thread may do so. Chores that wait are left undone. */
void log_abandon(struct log *l);
/* Flushed at the end of every turn in which it was appended to. */
void log_set_eager(struct log *l, bool eager);
/* Requests one urgent flush of everything that has been appended. */
void log_flush_soon(struct log *l);

#endif
