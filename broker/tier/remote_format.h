/* remote_format - the contents of a segment object. broker/tier/README.md specifies them. Pure.
 *
 *     header | index | block 0 | block 1 | ... | state
 *
 * All parts but the header are sections (section.h). A block holds whole batches and the aborted transactions
 * that overlap them, so one ranged read serves any consumer. The state holds the leader epochs and the
 * producer snapshot at the object's end, which a new replica needs.
 *
 * The parsers take the contents of a section without its tag, and return false if they are malformed. */
#ifndef KLAMM_BROKER_TIER_REMOTE_FORMAT_H
#define KLAMM_BROKER_TIER_REMOTE_FORMAT_H

#include "broker/log/files/epochs.h"
#include "broker/log/trust.h"
#include "broker/tier/remote_name.h"
#include "broker/tier/section.h"

enum {
    REMOTE_VERSION = 1,
    REMOTE_HEADER_BYTES = 8,
    REMOTE_ENTRY_BYTES = 20,
    REMOTE_BLOCKS_MAX = 200,
    REMOTE_HEAD_BYTES_MAX = REMOTE_HEADER_BYTES + REMOTE_BLOCKS_MAX * REMOTE_ENTRY_BYTES + SECTION_TAG_BYTES,
    /* Of batches; a single batch can exceed both. */
    REMOTE_BLOCK_BYTES = 4 << 20,
    REMOTE_OBJECT_BYTES = 256 << 20,
};

struct remote_header {
    uint8_t version;
    bool is_encrypted;
    uint32_t blocks_n;
};

struct remote_block_entry {
    int64_t end; /* the offset after its last batch */
    int64_t max_timestamp;
    int64_t position; /* in the object; not stored */
    uint32_t bytes;   /* without the tag */
};

struct remote_index {
    struct remote_block_entry *blocks;
    uint32_t blocks_n;
    int64_t state_position;
    bool may_need_other_key; /* it could not be loaded, and damage is not the only explanation */
};

/* Sections are numbered in the order of the object. */
enum { REMOTE_SECTION_INDEX, REMOTE_SECTION_FIRST_BLOCK };

/* The size of the header and the index with its tag. */
static inline size_t remote_head_bytes(uint32_t blocks_n)
{
    return REMOTE_HEADER_BYTES + (size_t)blocks_n * REMOTE_ENTRY_BYTES + SECTION_TAG_BYTES;
}

void remote_put_header(const struct remote_header *h, struct buf *out);
/* Accepts any version, but checks the other fields only for REMOTE_VERSION. */
bool remote_parse_header(struct slice bytes, struct remote_header *ret);

void remote_index_done(struct remote_index *x);
/* Sets the positions from the sizes. */
void remote_place_blocks(struct remote_index *x);
void remote_put_index(const struct remote_index *x, struct buf *out);
/* Also checks the index against the object's name and size. */
bool remote_parse_index(struct slice bytes, const struct remote_segment *s, struct remote_index *ret);
/* Whether a damaged index has one of the 64-bit values of the object's name. Decrypted with a wrong key, it
 * would be random. */
bool remote_index_resembles_name(struct slice bytes, const struct remote_segment *s);
/* The first block that ends above `offset`, or blocks_n. */
uint32_t remote_find_block(const struct remote_index *x, int64_t offset);

struct remote_block {
    struct slice aborted; /* entries as in a .txnindex file, in the order of their markers */
    struct slice batches; /* whole and in order */
};

/* The batches follow. */
void remote_put_block_prefix(struct slice aborted, struct buf *out);
bool remote_parse_block(struct slice bytes, struct remote_block *ret);
/* Whether p[0..n) consists of whole batches in this order, with correct checksums. */
bool remote_verify_batches(const uint8_t *p, size_t n, struct batch_order order);
/* Whole batches from the first that ends at or above `offset`: none that begins at or above `limit`, and at
 * most `max_bytes` unless `at_least_one`. `ret_end` is the offset after them, or `offset`. */
struct slice remote_cut_batches(struct slice batches, int64_t offset, int64_t limit, size_t max_bytes,
                                bool at_least_one, int64_t *ret_end);

/* Appends the entries of `aborted` that overlap the offsets from `from` to `to`. */
void remote_select_aborted(struct slice aborted, int64_t from, int64_t to, struct buf *ret);

void remote_put_state(const struct epochs *epochs, struct slice producers, struct buf *out);
bool remote_parse_state(struct slice bytes, struct epochs *ret_epochs, struct slice *ret_producers);

#endif
