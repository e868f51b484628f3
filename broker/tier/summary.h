/* summary - a checksum over the offsets, record counts, checksums and transaction outcomes of batches. Pure.
 *
 * An object's name holds the summary of its batches, so a replica can compare the object with its own log
 * without downloading it. broker/tier/README.md specifies the calculation.
 *
 * It covers whether each batch is aborted, not the entries of the transaction index: replicas with different
 * local starts legitimately have different entries. */
#ifndef KLAMM_BROKER_TIER_SUMMARY_H
#define KLAMM_BROKER_TIER_SUMMARY_H

#include "broker/log/files/head.h"
#include "broker/log/files/txn_index.h"
#include "broker/tier/remote_name.h"

struct summary {
    struct aborted_txn *aborted; /* sorted by producer, then by marker */
    size_t aborted_n;
    uint32_t checksum;
    int64_t records_n, bytes;
};

/* `aborted` has entries as in a .txnindex file, in any order. It is copied. */
void summary_init(struct summary *m, struct slice aborted);
void summary_done(struct summary *m);

/* Whether `h` is a data batch of one of those transactions. */
bool summary_is_aborted(const struct summary *m, const struct head *h);
/* Batches are added in the order of their offsets. */
void summary_add(struct summary *m, const struct head *h);

void summary_put_in_name(const struct summary *m, struct remote_segment *s);
/* False does not prove a difference, because the names of older objects have no summary. */
bool summary_matches_name(const struct summary *m, const struct remote_segment *s);

#endif
