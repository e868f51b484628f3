/* remote_io - reads, writes, compares, lists and deletes the objects of one partition.
 *
 * Every function blocks, and runs on any thread. Errors are those of object_store.h. In addition, a read
 * returns ERR_CORRUPT if an object fails a check, and ERR_UNSUPPORTED if it needs another release or key. */
#ifndef KLAMM_BROKER_TIER_REMOTE_IO_H
#define KLAMM_BROKER_TIER_REMOTE_IO_H

#include "api/objects/object_store.h"
#include "broker/log/log.h"
#include "broker/replica/producer_state.h"
#include "broker/tier/remote_format.h"
#include "broker/tier/tier_core.h"

/* The pointers are borrowed. */
struct remote_place {
    struct object_store *store;
    const uint8_t *data_key; /* NULL: objects are not encrypted */
    struct remote_key folder;
};

/* Whether repeating a read cannot help. */
static inline bool tier_is_damage(err_t e)
{
    return e == ERR_CORRUPT || e == ERR_NOT_FOUND;
}

/* --- remote_folder.c --- */

/* The objects that end above `after`, sorted; all of them if it is negative. Ignores other names. */
err_t remote_list(const struct remote_place *at, int64_t after, struct catalog *ret, struct why *reterr);
err_t remote_store_marker(const struct remote_place *at, const struct remote_segment *marker,
                          struct why *reterr);
err_t remote_delete(const struct remote_place *at, const struct catalog *objects, struct why *reterr);
/* Deletes the segments and markers of all partitions under a topic's folder, and counts them. */
err_t remote_delete_topic(const struct remote_place *topic, int64_t *deleted_n, struct why *reterr);

/* --- remote_load.c --- */

/* A verified block. `block` points into `memory`, which the caller frees. */
struct loaded_block {
    uint8_t *memory;
    struct remote_block block;
};

/* Whether remote_read_small reads `s` with one request. */
bool remote_is_small(const struct remote_segment *s);
/* Reads the only block of such an object into `memory`, which has room for the object. The block has no
 * batches if the object has none. */
err_t remote_read_small(const struct remote_place *at, const struct remote_segment *s, uint8_t *memory,
                        struct remote_block *ret, struct why *reterr);
/* As remote_load_block, but into `memory`, which has room for the block and its tag. */
err_t remote_read_block(const struct remote_place *at, const struct remote_segment *s, uint32_t number,
                        const struct remote_block_entry *entry, uint8_t *memory, struct remote_block *ret,
                        struct why *reterr);
err_t remote_load_index(const struct remote_place *at, const struct remote_segment *s,
                        struct remote_index *ret, struct why *reterr);
err_t remote_load_block(const struct remote_place *at, const struct remote_segment *s, uint32_t number,
                        const struct remote_block_entry *entry, struct loaded_block *ret, struct why *reterr);

/* The leader epochs and producers below an offset. The zero struct is empty. */
struct remote_state {
    struct epochs epochs;
    struct producer_state producers;
};

void remote_state_done(struct remote_state *s);
/* The state at `offset`, which is at most s->end. If it is lower, which takes an unclean election, producers
 * that wrote later in the object are left out. */
err_t remote_load_state(const struct remote_place *at, const struct remote_segment *s, int64_t offset,
                        struct remote_state *ret, struct why *reterr);

/* Reads the state only to verify it. It is the last part, so this also shows that the object is whole. */
err_t remote_check_state(const struct remote_place *at, const struct remote_segment *s,
                         const struct remote_index *x, struct why *reterr);

/* Verifies the index and the state, and with `reads_blocks` also every block. */
err_t remote_verify(const struct remote_place *at, const struct remote_segment *s, bool reads_blocks,
                    struct why *reterr);

struct remote_match {
    int64_t offset, timestamp; /* -1: no record matches */
};

/* The first record of `s` between `from` and `to` whose timestamp is at least `timestamp`. */
err_t remote_search_time(const struct remote_place *at, const struct remote_segment *s, int64_t from,
                         int64_t to, int64_t timestamp, struct remote_match *ret, struct why *reterr);

/* --- remote_upload.c --- */

struct remote_upload {
    /* In: the offsets and epochs of TIER_UPLOAD, and a nonce. Out: the stored object, which ends with the
     * span's last batch if there is one. */
    struct remote_segment segment;
    struct log_span span;  /* at most REMOTE_OBJECT_BYTES, or one batch */
    struct batch_order order;
    struct buf aborted;    /* log_aborted for the span */
    /* In: the log's epochs, and the producers at segment.base. Out: the producers at segment.end, which are
     * undefined after an error. */
    struct remote_state state;
    int64_t now_ms, producer_expiration_ms;
    bool is_copy;           /* as in copy_core.h; needs neither `aborted` nor `state` */
    bool may_lack_aborted;  /* see log_knows_transactions */
    bool has_transactions;  /* out */
    bool has_source_failed; /* out: the error is that of the local file */
};

/* Verifies the batches and stores the object. ERR_STALE if the span was truncated meanwhile, or if it has
 * transactions and `may_lack_aborted` is set. */
err_t remote_upload(const struct remote_place *at, struct remote_upload *u, struct why *reterr);

/* --- remote_copy.c --- */

/* Stores a verified copy of `s` in another topic's folder, without its producers. Holds it in memory. */
err_t remote_copy(const struct remote_place *from, const struct remote_place *to,
                  const struct remote_segment *s, struct why *reterr);
/* Stores an object without records for at most INT32_MAX offsets of one epoch, which readers then skip. */
err_t remote_store_empty(const struct remote_place *at, int64_t base, int64_t end,
                         const struct epochs *epochs, struct why *reterr);

/* --- remote_compare.c --- */

enum { LOCAL_SPANS_MAX = 8 };

/* A replica's own records from `from` to `to`. The spans may extend beyond that range. */
struct local_records {
    int64_t from, to;
    struct log_span spans[LOCAL_SPANS_MAX];
    unsigned spans_n;
    struct buf aborted; /* log_aborted for the range */
    bool is_incomplete; /* a segment could not be read */
    bool reads_blocks;  /* even if the summary agrees */
};

/* Compares `s` with the local records where they overlap. If the summary in its name agrees, that takes two
 * small reads; otherwise the blocks are read. Damage and differences are findings, which `reterr` describes.
 * ERR_UNSUPPORTED if the object may need another key, ERR_STALE if a span was truncated meanwhile. */
err_t remote_compare(const struct remote_place *at, const struct remote_segment *s,
                     const struct local_records *local, struct tier_findings *ret, struct why *reterr);

#endif
