/* runs - where each copied record is at the target. Pure.
 *
 * A run is a sequence of records whose offsets are consecutive at both the source and the target. A chunk
 * lists, in order, all runs of one partition within a range of source offsets. An offset in that range that
 * is in no run was not copied: it is a transaction marker, or its record was aborted, compacted away, lost,
 * or came from the target. Each chunk starts where the previous one ends.
 *
 * A run is encoded as three unsigned varints: the source gap and the target gap since the end of the
 * previous run, and the length. Before the first run, those ends are `source_from` and `target_from`. */
#ifndef KLAMM_REPLICATOR_STATE_RUNS_H
#define KLAMM_REPLICATOR_STATE_RUNS_H

#include "common/buf.h"
#include "common/cursor.h"

enum { CHUNK_BYTES_MAX = 256 };

struct run {
    int64_t source, target, length;
};

/* Offsets from `from` to before `to`. The zero struct is empty. */
struct offset_range {
    int64_t from, to;
};

static inline int64_t min_i64(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t max_i64(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* Extends the range over offsets that follow it. */
static inline void range_extend(struct offset_range *r, int64_t from, int64_t to)
{
    *r = (struct offset_range){ r->to ? r->from : from, to };
}

static inline bool range_overlaps(struct offset_range r, int64_t from, int64_t to)
{
    return from < r.to && r.from < to;
}

struct chunk {
    int64_t source_from, source_to; /* the range, without its end */
    int64_t target_from; /* follows the last record that was copied before the chunk; 0 if there is none */
    int64_t source_end, target_end; /* follow the last run; equal to the `from` members without runs */
    uint16_t n;
    uint8_t bytes[CHUNK_BYTES_MAX];
};

/* An empty chunk with an empty range. */
struct chunk chunk_begin(int64_t source_from, int64_t target_from);
/* Adds a run that starts at or after `source_to` and `target_end`, and extends the range to its end. Returns
 * false, and changes nothing, if the chunk is full. */
bool chunk_add(struct chunk *c, struct run run);

struct chunk_reader {
    struct cursor left;
    int64_t source_end, target_end;
};
/* `c` must outlive the reader. */
struct chunk_reader chunk_read(const struct chunk *c);
/* Returns false after the last run. Adjacent runs can be consecutive. */
bool chunk_next(struct chunk_reader *r, struct run *ret);

void chunk_encode(const struct chunk *c, struct buf *out);
/* Returns false unless the runs are well-formed and within the range. */
bool chunk_decode(struct cursor *in, struct chunk *ret);

#endif
