/* records - sealed values of any size in etcd. Private to the journal.
 *
 * A record is sealed under its name, and then cut into pieces with the keys NAME.0000, NAME.0001 and so on.
 * Each piece begins with a stamp (8 bytes) and the number of pieces (4 bytes), both big-endian. */
#ifndef KLAMM_CONTROLPLANE_HA_RECORDS_H
#define KLAMM_CONTROLPLANE_HA_RECORDS_H

#include "controlplane/etcd/kv.h"
#include "controlplane/store/seal.h"

enum { RECORD_PIECE_BYTES = 256 * 1024, RECORD_TIMEOUT_MS = 30000 };

/* Collects operations, and commits them whenever a transaction is full. */
struct record_writer {
    struct etcd *etcd;
    const uint8_t *key;
    struct {
        const char *key; /* NULL: unused */
        int64_t revision;
    } created, modified; /* the conditions of every transaction */
    struct etcd_txn txn; /* valid after record_make_room */
};

void record_writer_done(struct record_writer *w);
#define OWNED_RECORD_WRITER __attribute__((cleanup(record_writer_done))) struct record_writer

/* These fail as etcd_commit does, and with ERR_NOT_LEADER if a condition does not hold. */
err_t record_make_room(struct record_writer *w, size_t operations, size_t bytes, struct why *reterr);
err_t record_flush(struct record_writer *w, struct why *reterr);
/* Adds the first piece last, and leaves room for a small value in its transaction. `ret_first` (may be NULL)
 * gets a copy of that piece. `replaces`: delete further pieces of an earlier record. */
err_t record_put(struct record_writer *w, const char *name, int64_t stamp, struct slice plain, bool replaces,
                 struct buf *ret_first, struct why *reterr);
err_t record_delete(struct record_writer *w, const char *name, struct why *reterr);

struct record {
    const char *name;
    int64_t stamp;   /* the highest of its pieces */
    bool is_intact;  /* if not, it was written only in part or has been altered */
    struct slice plain;
};

/* Returning ERR_CLOSED ends the walk without an error. */
typedef err_t (*record_visit_fn)(void *ctx, const struct record *r, struct why *reterr);
/* Visits the records of a range in the order of their names. `range->limit` is ignored. */
err_t records_walk(struct etcd *e, const uint8_t key[SEAL_KEY_BYTES], const struct etcd_range *range,
                   record_visit_fn visit, void *ctx, struct why *reterr);

#endif
