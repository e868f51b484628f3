/* chores - what a log leaves to its flusher's threads: making, renaming, cutting back and removing
 * files. All of it may wait for the device, and nothing in memory waits for it.
 *
 *   chore_... --> l->chores --chores_begin--> l->doing --chores_run, any thread--> chores_end
 *
 * They are done in the order in which they were asked for, beside a flush of the log: a flush
 * begins when none is left, so that it promises nothing whose name is not there. A log without a
 * flusher does them at once.
 *
 * The file of the next active segment is made ahead, under a name that every start removes
 * (.cleaned, as of a compaction that was cut short). A roll takes it over and leaves giving it its
 * name to a chore; until then nothing in it is settled (log_settled_offset), which is what a crash
 * may take.
 *
 * What a full disk refuses is tried again. Those behind it are done meanwhile, for they may make
 * room, unless a truncation needs their order, or the log is yet to be made. One that gets no descriptor is
 * tried again too, and the others wait. Any other failure breaks the log. */
#ifndef KLAMM_BROKER_LOG_CHORES_H
#define KLAMM_BROKER_LOG_CHORES_H

#include "broker/log/log.h"
#include "broker/log/files/segment.h"
#include "broker/log/files/txn_index.h"
#include "common/list.h"

struct chores; /* under way */

/* Replaces `name` in the log's directory, softly (checkpoint.h); `content` is copied. */
err_t chore_replace(struct log *l, const char *name, struct slice content);
/* The same, but the file survives a power cut once the chore is done. */
err_t chore_replace_durably(struct log *l, const char *name, struct slice content);
/* As chore_replace, before anything is appended. */
err_t chore_replace_first(struct log *l, const char *name, struct slice content);
/* The files of `s`, which the log lets go, through its trash if it has one. */
err_t chore_remove(struct log *l, const struct segment *s);
/* A truncation: the checkpoint of the recovery point is lowered (log_open.lowered); the files of
 * `s` are cut to where it ends now, before the batch at `offset`, and `sync`ed; producer snapshots
 * above `offset` go. */
err_t chore_lower(struct log *l, int64_t recovery_point);
err_t chore_cut(struct log *l, struct segment *s, int64_t offset, bool sync);
err_t chore_prune(struct log *l, int64_t offset);
/* `t` at the end of the index of aborted transactions of `s`, which is made if need be; its entries whose
 * markers lie at `offset` or above go. Readers know at once (segment.aborted). */
err_t chore_note_aborted(struct log *l, struct segment *s, const struct aborted_txn *t);
err_t chore_forget_aborted(struct log *l, struct segment *s, int64_t offset);
/* The files of `s`, which is empty, are to be there. */
err_t chore_create(struct log *l, struct segment *s);
/* The same of a new log, whose directory comes first. Whatever has that name is set aside as a stray. */
err_t chore_make(struct log *l, struct segment *s);
/* `s`, whose files are there as .cleaned, takes the place of `n` segments: theirs go, then its own get their
 * names, in the order that tidy.c completes at a start. Any failure in between breaks the log. */
err_t chore_swap(struct log *l, struct segment *s, const struct segment *const *old, uint32_t n);
/* Blocks behind the end of `s`, which is sealed, go back. */
err_t chore_trim(struct log *l, struct segment *s);
/* The index files of `s` are to be there. */
err_t chore_make_indexes(struct log *l, struct segment *s);
/* What log_wake looks at is to be in memory before anything is appended. */
err_t chore_wake(struct log *l, struct segment *s);
/* The next segment's file is to be there, and the active one's index files. */
void chore_prepare(struct log *l);
/* `s` takes over the file that was made ahead. False: there is none. */
bool chore_take_prepared(struct log *l, struct segment *s);

/* There are some to be begun. */
bool chores_wait(const struct log *l);
struct chores *chores_begin(struct log *l);
err_t chores_run(struct chores *c);
/* Frees `c`. After a shortage (err_is_shortage) some are left. */
err_t chores_end(struct log *l, struct chores *c, err_t run);
/* Without a flusher that could do them: all that are left, here and now. */
err_t chores_do_all(struct log *l);
/* The log leaves its cache while no chore is under way. */
void chores_unreserve_all(struct log *l);
/* The log closes: what was made ahead goes too when it does so `clean`. */
void chores_done(struct log *l, bool clean);

#endif
