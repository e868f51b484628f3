/* catalog - the known objects of one partition, and which of them hold this replica's records. Pure.
 *
 * One leader wrote all records of an epoch, so an epoch and an offset identify a batch in the whole cluster.
 * An object is therefore valid exactly where its epoch is the one that the replica's own leader epochs give
 * for the offset. Objects may overlap, and after an unclean election an object may be valid in part or not at
 * all.
 *
 * The zero struct is empty. Pointers into a catalog are valid until it changes. */
#ifndef KLAMM_BROKER_TIER_CATALOG_H
#define KLAMM_BROKER_TIER_CATALOG_H

#include "broker/log/files/epochs.h"
#include "broker/tier/remote_name.h"

struct catalog {
    struct remote_segment *v; /* sorted by end, except between catalog_push and catalog_sort */
    size_t n, capacity;
    int64_t widest;           /* no object spans more offsets */
    int64_t record_bytes;     /* of all objects */
    size_t markers_n;
};

/* A replica's leader epochs, and its log end. */
struct lineage {
    const struct epochs *epochs;
    int64_t end;
};

void catalog_done(struct catalog *c);
void catalog_push(struct catalog *c, const struct remote_segment *s);
void catalog_sort(struct catalog *c);
/* Adds `s` in order. */
void catalog_insert(struct catalog *c, const struct remote_segment *s);
/* Replaces the objects that end above `after` with those of the sorted `listed`, which becomes empty. */
void catalog_replace(struct catalog *c, int64_t after, struct catalog *listed);
/* Removes the objects of `gone`, which are in the order of `c`. */
void catalog_remove(struct catalog *c, const struct catalog *gone);

/* An object with `epoch` that contains `offset`, or NULL. */
const struct remote_segment *catalog_find_epoch(const struct catalog *c, int64_t offset, int32_t epoch);
/* The object that contains `offset` and has the highest epoch up to `epoch`, or NULL. */
const struct remote_segment *catalog_find_latest(const struct catalog *c, int64_t offset, int32_t epoch);
/* An object that is valid at `offset`, or NULL. `ret_end` is where it ceases to be valid. */
const struct remote_segment *catalog_find(const struct catalog *c, struct lineage l, int64_t offset,
                                          int64_t *ret_end);
/* The same, but skips a gap. `offset` is advanced to where the result becomes valid. */
const struct remote_segment *catalog_find_next(const struct catalog *c, struct lineage l, int64_t *offset,
                                               int64_t *ret_end);
/* Appends the objects with `epoch` that overlap the offsets from `from` to `to`. */
void catalog_collect(const struct catalog *c, int64_t from, int64_t to, int32_t epoch, struct catalog *ret);
/* The size of the valid records from `from` to `to`, each counted once. An object that is needed only in part
 * counts with that share of its offsets. */
int64_t catalog_estimate_bytes(const struct catalog *c, struct lineage l, int64_t from, int64_t to);
/* The first offset at or above `from` at which no object is valid. */
int64_t catalog_find_gap(const struct catalog *c, struct lineage l, int64_t from);

#endif
