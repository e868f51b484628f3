/* compaction - one partition's log under transactions, cleanings and kills (compaction_sim.c),
 * beside all that was ever written to it (compaction_written.c), what readers see of it
 * (compaction_read.c), and what a group's coordinator makes of it (compaction_group.c).
 *
 * broker/log and broker/server/producers.c are the real ones, on real files. */
#ifndef KLAMM_TESTS_SIM_COMPACTION_H
#define KLAMM_TESTS_SIM_COMPACTION_H

#include "broker/group/group.h"
#include "broker/log/clean/clean.h"
#include "broker/replica/replicas.h"
#include "tests/sim/sim.h"

enum {
    WRITERS = 5,
    KEYS_MAX = 120,
    RECORDS_MAX = 4096,
    TXNS_MAX = 512,
    BATCHES_MAX = 2048,
    WRITER_ID = 1000, /* producer ids begin here */
};

/* How it ends stays decided when its marker is cut off: the coordinator writes the same again. */
struct written_txn {
    int64_t marker; /* -1: none */
    bool decided, commit;
};

/* Of one record, at its offset; control records have the key -1. */
struct written_record {
    int64_t offset;
    int16_t key;
    bool tombstone;
    int txn; /* -1: none */
};

struct written_writer {
    int16_t epoch;
    int32_t next_sequence;
    int txn; /* open; -1: none */
    int64_t last; /* offset of its newest record */
};

/* A batch, and its writer as it was behind it. */
struct written_batch {
    int64_t next;
    int writer; /* -1: without an id */
    struct written_writer after;
};

struct written {
    struct written_record records[RECORDS_MAX];
    struct written_batch batches[BATCHES_MAX];
    struct written_txn txns[TXNS_MAX];
    int records_n, batches_n, txns_n;
    struct written_writer writers[WRITERS];
    int64_t end;
};

/* One that reads what is committed, a piece now and then, and begins anew at the end. */
struct slow_reader {
    int64_t at, begun_ms;
    int64_t last[KEYS_MAX]; /* offset of the newest record of the key; -1 */
};

struct compaction {
    struct sim s;
    const char *path, *other_path;
    struct log_config config;
    struct topic topic;
    struct partition p;
    struct written t;
    struct slow_reader reader;
    int keys;
    bool is_group; /* it is a partition of __consumer_offsets */
    int ends;      /* how often a transaction does, per mille */
    uint64_t map_bytes_max;
    int64_t first_dirty, saved_dirty; /* as broker/storage/cleaning.c keeps it; what a kill leaves */
    int64_t recovery_point;           /* likewise */
    int64_t touched;                  /* the end of what a cleaning has written anew */
};

/* --- compaction_written.c --- */

void written_init(struct written *t);
/* A record of `writer` (-1: nobody) at the end. */
void written_record(struct written *t, int writer, bool transactional, int16_t key, bool tombstone);
/* The records since the last call are a batch. */
void written_batch(struct written *t, int writer);
void written_marker(struct written *t, int writer, bool commit, int16_t epoch);
/* The writer's open transaction if its end is decided, or NULL. */
const struct written_txn *written_decided(const struct written *t, int writer);
void written_cut(struct written *t, int64_t end);
/* The record at `offset`, or NULL. */
const struct written_record *written_at(const struct written *t, int64_t offset);
/* The newest record below `limit` of every key; -1: none. What was aborted does not count, what has
 * no marker only with `open`. */
void written_newest(const struct written *t, int64_t limit, bool open, int64_t *ret);
/* Whether its transaction was aborted; `open`: whether it may yet be, or has no marker. */
bool written_aborted(const struct written *t, const struct written_record *r);
bool written_open(const struct written *t, const struct written_record *r);
/* The first record at or above `start` that is not decided, or the end. */
int64_t written_first_open(const struct written *t, int64_t start);

/* --- compaction_group.c --- */

/* What is written for `key` at `offset`; in `a`. */
struct group_record compaction_record(const struct compaction *w, struct arena *a, int16_t key,
                                      int64_t offset, bool tombstone);
/* A coordinator that loads the log has the newest committed offset of each partition. */
void compaction_check_group(struct compaction *w);

/* --- compaction_read.c --- */

/* Everything that must hold of what readers and a new leader see. */
void compaction_check(struct compaction *w);
/* Below `first_dirty` a key stands once, and nothing that was aborted. */
void compaction_check_clean(struct compaction *w);
void compaction_reader_reset(struct compaction *w);
void compaction_reader_step(struct compaction *w);
int64_t compaction_now_ms(const struct compaction *w);

#endif
