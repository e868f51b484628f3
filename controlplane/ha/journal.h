/* journal - the content of the store in etcd, below `data/DATASET/`.
 *
 *   log/SEQUENCE    the rows that one commit changed (store/changes.h)
 *   rows/HASH       one row, as of the checkpoint or later
 *   checkpoint      the commit up to which the rows are complete
 *
 * A commit takes effect when the head (control.h) moves to it. That transaction requires that the leader
 * still holds its key, and that the head is unchanged, so it is applied at most once however often it is
 * sent. A large commit stages its other pieces first. Checkpoints fold the log into the rows, and trim it.
 *
 * The rows, followed by the log after the checkpoint, yield the current state. Both are sealed (records.h).
 * Nothing depends on etcd's history, so compaction is harmless. Errors include those of etcd_call. */
#ifndef KLAMM_CONTROLPLANE_HA_JOURNAL_H
#define KLAMM_CONTROLPLANE_HA_JOURNAL_H

#include "controlplane/ha/control.h"
#include "controlplane/store/seal.h"

enum { JOURNAL_CHECKPOINT_COMMITS = 1000, JOURNAL_CHECKPOINT_BYTES = 8 << 20 };

struct journal {
    struct etcd *etcd;
    uint8_t key[SEAL_KEY_BYTES], naming_key[SEAL_KEY_BYTES];
    char installation[CONTROL_DIGEST_BYTES];
};

/* `sealing_key` is that of seal_key. `e` is borrowed. */
void journal_init(struct journal *j, struct etcd *e, const uint8_t sealing_key[SEAL_KEY_BYTES]);
/* A digest of `text` that reveals nothing without the installation's key. */
void journal_digest(const struct journal *j, struct str text, char ret[CONTROL_DIGEST_BYTES]);

/* Returns a random ID that is positive, and exact as a JSON number in any reader. */
int64_t journal_make_id(void);

/* Copies every row into a new dataset, makes it the head in place of `c`'s, deletes all others, and moves `r`
 * to it. The import begins a new generation, unless `r` belongs to a single klammd and etcd has no live data.
 * It fails with ERR_NOT_LEADER if the head has changed or a leader has appeared. */
err_t journal_import(struct journal *j, const struct control *c, struct replica *r, struct why *reterr);

/* Commits `changes`, and advances `head`. After any error except ERR_NOT_LEADER and ERR_NO_SPACE, the outcome
 * is unknown. */
err_t journal_commit(struct journal *j, struct control_head *head, struct slice changes, struct why *reterr);

/* Brings `r` to the head of `c`, by the log or, if that is not enough, by loading the rows. The file always
 * holds the state after some commit. Unless the head is known to continue from the file's content, that is
 * saved at `copy_path` before it is replaced. ERR_CONFLICT: the file has commits that etcd lacks, and is left
 * alone. */
err_t journal_catch_up(struct journal *j, const struct control *c, struct replica *r, const char *copy_path,
                       struct why *reterr);

struct journal_checkpoint {
    int64_t sequence, log_bytes;
    int64_t modified; /* 0: not read yet */
};

/* For the leader: takes a checkpoint if one is due, or if `is_forced`. `known` caches the last one. */
err_t journal_checkpoint(struct journal *j, const struct control_head *head, bool is_forced,
                         struct journal_checkpoint *known, struct why *reterr);

#endif
