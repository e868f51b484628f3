/* segment - one append-only file of record batches with its indexes.
 *
 *   <base>.log      [batch][batch]...[batch]|size      what may lie behind `size` is not ours
 *   <base>.index, <base>.timeindex (index.h)
 *
 * Invariants (segment_check):
 *   S1  base <= next; every batch in [0, size) has offsets in [base, next), ascending
 *   S2  after a failed append the file is back at `size`, or the log is broken
 *   S3  a reference keeps the object; a hold also keeps `fd` open, even when the names are gone.
 *       Without a hold, opening a file of another segment may close this one's (file_cache.h)
 *   S4  a file with unflushed writes is open or pinned (file_pin.h)
 *
 * Owned by its log; only segment_ref and segment_unref are for any thread. While it is held, any thread may
 * use `fs` and `fd`, and read `cut` atomically. */
#ifndef KLAMM_BROKER_LOG_FILES_SEGMENT_H
#define KLAMM_BROKER_LOG_FILES_SEGMENT_H

#include "broker/log/files/file_cache.h"
#include "broker/log/files/file_pin.h"
#include "broker/log/files/head.h"
#include "broker/log/files/index.h"
#include "broker/log/files/scan.h"
#include "broker/log/files/trash.h"

/* Writing to blocks that are there already costs a third less than asking for each page's (see
 * docs/internals/decisions.md). */
enum { SEGMENT_ROOM_FROM = 8 * 1024 * 1024, SEGMENT_ROOM_BYTES = 16 * 1024 * 1024 };

/* Until chores have brought .txnindex to where it should be. */
struct aborted_wait {
    uint32_t chores;    /* 0: the file says all, */
    int64_t from;       /* else what it says of markers below this offset, and nothing more, */
    struct buf entries; /* and these, as in the file, say the rest */
};

enum segment_health { SEGMENT_GOOD, SEGMENT_UNCHECKED, SEGMENT_PLAUSIBLE, SEGMENT_SUSPECT, SEGMENT_DAMAGED };

/* See trust.h. The zero struct describes a segment that this process has written. */
struct segment_trust {
    enum segment_health health;
    bool urgent;                        /* waits for the scrub */
    bool has_transactions;              /* a verified batch was transactional */
    bool has_open_transaction;          /* at its end, since `open_since`; known after a scrub */
    bool lacks_snapshot;                /* so transactions without a batch in it may be open too */
    bool lacks_tail;                    /* its last records are missing */
    bool has_gaps;                      /* a scrub has found its gaps to be those of an earlier compaction */
    bool differs;                       /* from another replica */
    bool compares_all;                  /* its next scrub compares every batch with a peer */
    bool is_vouched;                    /* in its last scrub, peers had every batch */
    bool reported;                      /* its repair has failed */
    uint8_t attempts;                   /* to compare it with a peer */
    int64_t bytes, end;                 /* the position and the offset below which `health` applies */
    int64_t verified_from, verified_to; /* the checksums between these positions are correct */
    int64_t open_since;
};

struct segment {
    struct fs *fs;
    const char *dir;              /* the log's path; NULL once the log let go */
    int64_t base;
    int64_t next;                 /* one past the last offset; of a sealed one the next base */
    int64_t size;
    int64_t max_timestamp;        /* -1 unknown */
    int64_t max_timestamp_offset; /* last offset of the batch that holds it */
    int64_t first_timestamp;      /* of the first batch, the roll's clock; -1 unknown */
    int64_t created_ms;
    int64_t room;                 /* blocks are there up to here, ahead of `size`; 0: none were asked for */
    struct index index;
    int fd;                       /* -1: closed */
    uint32_t refs;                /* atomic */
    uint32_t holds;               /* atomic; the references that use `fd` */
    struct file_pin *pin;         /* NULL: none */
    struct file_cache_entry cached;
    bool dirty;                   /* written to since the last flush began */
    bool expects_appends;         /* worth a pin even when it is not dirty */
    uint32_t cut;                 /* truncations so far */
    uint32_t since_entry;         /* bytes since the last index entry */
    bool index_loaded;
    bool index_missing;           /* no .index lay beside it: scan it and make one */
    bool unreadable;              /* sending a span of it failed: the device does not give it back */
    bool txn_dirty;               /* .txnindex changed since it was synced */
    bool unnamed;                 /* its file gets its name yet (chores.h) */
    int64_t txn_bytes;            /* of .txnindex (aborted.h); -1: not looked for yet */
    struct segment_trust trust;
    struct aborted_wait aborted;  /* what is yet to be done to that file */
};

/* The object alone, nothing on disk is touched; one reference. `dir` is kept while the
 * log holds it. */
struct segment *segment_new(struct fs *fs, const char *dir, int64_t base, int64_t now_ms);
struct segment *segment_ref(struct segment *s);
/* NULL is fine. Always returns NULL. */
struct segment *segment_unref(struct segment *s);
/* A reference that keeps `fd`, which is open. */
struct segment *segment_hold(struct segment *s);
/* NULL is fine. */
void segment_release(struct segment *s);
static inline bool segment_is_held(const struct segment *s)
{
    return __atomic_load_n(&s->holds, __ATOMIC_ACQUIRE);
}
/* The log lets go: its path ends, holders can still read. */
void segment_detach(struct segment *s);

/* Makes the file of a segment, which must not be there (ERR_EXISTS), and drops stale indexes of its
 * name. */
err_t segment_create(struct fs *fs, const char *dir, int64_t base, int *ret_fd);
err_t segment_open(struct segment *s);      /* opened already: nothing happens */
/* `fd` stays open if the segment is held, or dirty and cannot be pinned. */
void segment_close_files(struct segment *s);
/* Its writes no longer need a flush. Returns its pin, or NULL, which the caller frees. */
struct file_pin *segment_mark_clean(struct segment *s);
/* Loads the indexes of a sealed segment and its largest timestamp, once. */
err_t segment_load(struct segment *s);

/* It has shown that it grows, and the `bytes` that come next have no blocks yet. */
static inline bool segment_wants_room(const struct segment *s, int64_t bytes)
{
    return s->size >= SEGMENT_ROOM_FROM && s->size + bytes > s->room;
}
/* Returns how many bytes the caller should allocate from `size` on: for them and some more, up to `most`. */
int64_t segment_claim_room(struct segment *s, int64_t bytes, int64_t most);
void segment_give_room_back(struct segment *s);
/* Batch `h` lies at s->size: indexes, timestamps, next and size move over it. Room in the
 * index was made before (index_make_room). */
void segment_note(struct segment *s, const struct head *h, int32_t index_interval_bytes);
/* The final time entry, indexes out to their files. */
err_t segment_seal(struct segment *s);

/* Where the first batch with last offset >= `offset` begins, and its head. ERR_AGAIN
 * when the segment has none, ERR_CORRUPT when what lies there is no batch. */
err_t segment_find(struct segment *s, int64_t offset, int64_t *ret_position, struct head *ret_head);
/* Where the first batch with base offset >= `offset` begins; size when there is none. */
err_t segment_find_from(struct segment *s, int64_t offset, int64_t *ret_position);
/* The largest begin (or end) of a batch that is <= `position`, looked for from `from`,
 * which begins a batch. */
err_t segment_fit(struct segment *s, int64_t from, int64_t position, int64_t *ret_position);
/* Goes over the heads from the last index entry: next and timestamps as they are. */
err_t segment_rescan(struct segment *s);

/* Ends at `position`, where a batch with base offset `offset` begins. In memory: the files are
 * chore_cut's (chores.h). */
err_t segment_cut(struct segment *s, int64_t offset, int64_t position);
/* Removes the files of the segment that begins at `base`, through the trash if there is one. */
err_t segment_remove(struct fs *fs, const char *dir, int64_t base, struct log_trash *trash,
                     int64_t due_ms);

/* All files of the segment that begins at `base`; without aborts it has no .txnindex. */
err_t segment_rename(struct fs *fs, const char *dir, int64_t base, enum file_state from, enum file_state to);

static inline bool segment_empty(const struct segment *s)
{
    return s->size == 0;
}
void segment_check(const struct segment *s);

#endif
