/* log_internal - struct log, shared by the files that handle one event each:
 * log.c (open, close, roll), recover.c, wake.c, append.c, read.c, lookup.c, cut.c, retain.c, flush.c.
 * Nobody else includes it. */
#ifndef KLAMM_BROKER_LOG_LOG_INTERNAL_H
#define KLAMM_BROKER_LOG_LOG_INTERNAL_H

#include "broker/log/chores.h"
#include "broker/log/files/epochs.h"
#include "broker/log/flusher.h"
#include "broker/log/log.h"
#include "broker/log/remote.h"
#include "broker/log/files/segment.h"
#include "broker/log/tail.h"

/* Other threads read these offsets. */
#define PUBLISH(field, value) __atomic_store_n(&(field), (value), __ATOMIC_RELEASE)
#define OBSERVE(field) __atomic_load_n(&(field), __ATOMIC_ACQUIRE)

/* Sealed segments whose files may stay open between reads. */
enum { LOG_WARM = 4 };

/* The file of the segment that comes next (chores.h). */
enum log_prepared { LOG_UNPREPARED, LOG_PREPARES, LOG_PREPARED };

struct log {
    struct fs *fs;
    char *dir;
    struct log_config config;
    const bool *no_space;
    struct log_trash *trash;
    err_t (*lowered)(void *arg, struct log *l, int64_t recovery_point);
    void *arg;

    struct segment **segments;  /* ascending; the last one is active; never empty */
    uint32_t segments_n;
    struct tail *tail;          /* newest batches of the active segment; NULL when idle */
    struct epochs epochs;
    bool epochs_wait;           /* what changed of them are entries at the log's end, which the next
                                 * opening drops anyway: the next append stores them */

    int64_t start, end, recovery_point, high_watermark, bytes; /* PUBLISH, OBSERVE */
    int64_t remote_start;       /* log_start_offset of a tiered log, at most `start`; otherwise -1 */
    int64_t uploaded;           /* log_set_uploaded */
    int64_t awaited_end;        /* log_find_awaited_end */

    void *owner;
    void (*rolled)(struct log *l, int64_t base);
    void (*wants_scrub)(void *arg, struct log *l); /* NULL: nothing is checked (trust.h) */
    void *wants_scrub_arg;
    struct flusher *flusher;    /* NULL: none */
    struct file_cache *cache;   /* the flusher's; NULL: none */
    unsigned reserved;          /* descriptors of chores and `prepared_fd` (file_cache_reserve) */
    struct list flusher_node, flusher_logs;
    int64_t flushed_bytes, dirty_since_ms;
    bool eager;                 /* flushed at the end of every turn that appends */
    struct log_flush *flushing;
    bool flush_continues;       /* the last flush left segments to the next one, or log_flush_soon */
    bool flush_refused;         /* for want of descriptors: tried again at the flusher's next tick */
    bool flush_deferred;        /* waits until other flushes have returned their descriptors */
    struct list chores;         /* chore.node: to be done by the flusher's threads */
    struct chores *doing;       /* NULL: none are under way */
    bool cutting;               /* until the chores of a truncation are done, or its first files are
                                 * there: nothing is appended */
    bool woken;                 /* what log_wake has found missing was read in */
    int64_t settled_start;      /* log_settled_start's */
    bool chores_refused;        /* for want of space or descriptors: tried again later */
    uint32_t chores_turn;       /* of the next one that replaces a file */
    enum log_prepared prepared;
    int prepared_fd;            /* -1: closed */
    bool rolling;               /* log_set_rolling */
    bool prepared_again;        /* because opening it would have waited for the device */
    int64_t held;               /* what is appended from here on is answered once it is flushed
                                 * (flush.messages); INT64_MAX: nothing is */
    int64_t jitter_ms;          /* of the active segment's roll */
    struct log_recovered recovered;
    int64_t warm[LOG_WARM];     /* bases of sealed segments read last, the newest first */
    bool metadata_log;
    bool broken;
    bool writing;               /* between the begin and the end of a log_write */
    bool has_remote_file;       /* LOG_REMOTE_FILE is written, or its chore is queued */
    int64_t unsynced_start;     /* tiered: the offsets jumped here, and no flush has followed; otherwise 0 */
    bool names_dirty;           /* files came, went or were replaced since the last sync */
    bool dir_new;               /* the directory itself is not synced into its parent yet */
    bool used;                  /* appended to or read since the last log_retain */
};

static inline struct segment *log_active(const struct log *l)
{
    return l->segments[l->segments_n - 1];
}

/* Index of the segment that may hold `offset`: the last one with base <= offset, or 0. */
uint32_t log_floor(const struct log *l, int64_t offset);
/* `s` is read: it stays open, and the one read longest ago is closed for it. Without this a
 * consumer of a long backlog would open them all. */
void log_warm(struct log *l, const struct segment *s);
/* A new active segment at `base`; the old one is sealed. An empty active one is replaced. ERR_BUSY:
 * its file is being made by another thread: the old one goes on. */
err_t log_roll(struct log *l, int64_t base, int64_t now_ms);
/* The active segment's roll is due before `more` bytes up to `last` come in. `timestamp` is
 * the largest of them or -1, `now_ms` 0 when the caller does not know it. */
bool log_roll_due(struct log *l, int64_t more, int64_t last, int64_t timestamp, int64_t now_ms);
/* The clock that segment.ms runs by: the first batch's timestamp; -1 unknown. */
int64_t log_first_timestamp(struct segment *s);
/* Appends a segment object to the array (moved). */
void log_push_segment(struct log *l, struct segment *s);
/* Moves its segments to `cache`, which may be NULL. */
void log_set_cache(struct log *l, struct file_cache *cache);
/* The descriptors that `f` keeps open. */
unsigned log_flush_files(const struct log_flush *f);
/* Removes segment `i` from the array, and from disk (chores.h). */
err_t log_drop_segment(struct log *l, uint32_t i);
/* Has the epochs written when they changed; the next flush makes them durable. */
err_t log_store_epochs(struct log *l);
/* Something was appended, or chores wait: the flusher's business now. */
void log_flusher_note(struct log *l);
/* A new segment holds its descriptor until its file has been renamed, so a flusher bounds their number. */
bool log_may_begin_roll(const struct log *l);
void log_set_rolling(struct log *l, bool rolling);
/* The device has kept its flusher waiting for a while; false without one. */
bool log_device_lags(const struct log *l);
/* A truncation to `end` came between a flush and its end. */
void log_flush_cut(struct log *l, int64_t end);
/* Appends from `first` on are in the log: whether their answers wait for a flush. */
void log_hold(struct log *l, int64_t first);
/* Everything the open does once the object exists: see recover.c. */
err_t log_recover(struct log *l, const struct log_open *o, struct why *reterr);
/* Producer snapshots above the log's end tell of batches that are cut; those at no segment's base
 * are left from earlier closes, and only the newest of all is of use. `names`: of the directory,
 * listed just now. */
err_t log_prune_listed(struct log *l, const char *names);
/* The indexes of aborted transactions to the device: for a clean close. */
err_t log_sync_aborted(struct log *l);
/* Completes or undoes what a compaction or deletion left half done; `names` lists the directory,
 * before and after. */
err_t log_tidy(struct log *l, char **names, struct why *reterr);

/* Sets and stores `remote_start`. */
err_t log_set_remote_start(struct log *l, int64_t start);
/* Reads `remote_start` of a log that is being opened. `checkpoint` is log_open.log_start. */
err_t log_load_remote_start(struct log *l, int64_t checkpoint);
/* remote_generation has changed: the log forgets everything below its local start. */
void log_reset_remote(struct log *l);
/* Replaces the epochs and `remote_start` of a log that is about to restart at `offset`. */
err_t log_install_history(struct log *l, int64_t offset, const struct log_history *h);

#endif
