/* digests - reads the committed records of a partition, and keeps only what is needed to compare them. */
#ifndef KLAMM_REPLICATOR_GROUPS_DIGESTS_H
#define KLAMM_REPLICATOR_GROUPS_DIGESTS_H

#include "replicator/groups/partition_io.h"

struct digest {
    int64_t offset, end; /* the offsets that it covers */
    bool is_record;      /* or else a transaction marker or an aborted batch */
    bool is_from_peer;   /* its origin header names the same topic on the other cluster */
    bool is_tombstone, is_append_time;
    int64_t timestamp;
    uint64_t key, value, headers; /* hashes; origin headers are left out */
};

/* The caller sets the first three members, and zeroes the rest. */
struct digest_reader {
    struct partition_address address;
    const char *peer_cluster_id;
    int *fetches_left; /* NULL: no limit */
    struct buf window; /* the digests of the last fetch */
    int64_t window_from, window_to;
    int fetches; /* consecutive ones, which grow unless their number is limited */
};

void digest_reader_done(struct digest_reader *r);
#define OWNED_READER __attribute__((cleanup(digest_reader_done))) struct digest_reader

/* Returns the first digest that covers `*offset` or a later offset below `until`. Advances `*offset` to it,
 * or as far as the partition is known to be empty. ERR_NOT_FOUND if there is none; ERR_BUSY if no fetch is
 * left; other errors as partition_fetch. */
err_t digest_reader_find(struct digest_reader *r, int64_t *offset, int64_t until, struct digest *ret,
                         struct why *reterr);
/* The same for the first record. */
err_t digest_reader_find_record(struct digest_reader *r, int64_t *offset, int64_t until, struct digest *ret,
                                struct why *reterr);
/* Returns the first part in which two records differ, such as "key", or NULL if they are equal. */
const char *digest_find_difference(const struct digest *a, const struct digest *b);

#endif
