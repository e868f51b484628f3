/* cleaned - up to where each compacted log of this node is clean: in memory, and in the
 * cleaner-offset-checkpoint of its directory, which other threads write.
 *
 * A checkpoint may say less than is clean, never more: else records that come to lie below it would
 * never be compacted. So where a log is cut, or a new one takes a name that was used before, the
 * checkpoint is written before the log takes appends.
 *
 * Owned by the reactor, but for cleaned_write. */
#ifndef KLAMM_BROKER_STORAGE_CLEANED_H
#define KLAMM_BROKER_STORAGE_CLEANED_H

#include "broker/log/dir/log_dir.h"
#include "broker/replica/replicas.h"

struct broker;
struct cleaned;

/* Of one partition's log; kept by its name over topics' lives. */
struct cleaned_log {
    const struct log_dir *dir; /* whose checkpoint names it; NULL: none does */
    char *topic;
    int32_t index;
    int64_t first_dirty;       /* -1: it was never cleaned */
    uint64_t keys;             /* of the last cleaning; 0 unknown */
    uint64_t turn;             /* when `dir` or `first_dirty` changed last */
    bool damaged;
};

/* Reads the checkpoints; without one, or with one that does not parse, all is cleaned anew. */
struct cleaned *cleaned_new(struct broker *b);
/* Nobody writes any more. NULL is fine; returns NULL. */
struct cleaned *cleaned_free(struct cleaned *c);

/* Made when there is none; lives as long as `c`. */
struct cleaned_log *cleaned_of(struct cleaned *c, const struct partition *p);
/* It lies in `d` and is clean up to `first_dirty`: the next cleaned_write says so. */
void cleaned_up_to(struct cleaned *c, struct cleaned_log *k, const struct log_dir *d, int64_t first_dirty);

/* These may be called of a broker without one, too. `p` is deleted; lies in another directory, as clean as
 * before: the checkpoints are written at the end of the turn. */
void cleaned_forget(struct broker *b, const struct partition *p);
void cleaned_moved(struct broker *b, const struct partition *p);
/* The log of `p` ends here, as it was made or cut just now: what is above is dirty when it comes. */
void cleaned_ends(struct broker *b, const struct partition *p);

/* Any thread. `durable`: over a power cut too. */
err_t cleaned_write(struct cleaned *c, const struct log_dir *d, bool durable);

#endif
