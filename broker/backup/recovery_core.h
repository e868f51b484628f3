/* recovery_core - decides whether a leader that may have lost records takes them from the store. Pure.
 *
 * Invariants (recovery_core_test.c):
 *   V1  a replica leads with its own log only if the store has no more, or cannot be read and the replica
 *       has kept its files
 *   V2  no two recoveries from one position, and no record up to RECOVERY_SKIPPED_OFFSETS above it, share an
 *       offset */
#ifndef KLAMM_BROKER_BACKUP_RECOVERY_CORE_H
#define KLAMM_BROKER_BACKUP_RECOVERY_CORE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    RECOVERY_SKIPPED_OFFSETS = 100 * 1000 * 1000,
    RECOVERY_PATIENCE_MS = 120 * 1000, /* after a power failure, the store may start later than the brokers */
};

/* A log's end, and the leader epoch of its last record or -1. */
struct recovery_reach {
    int64_t end;
    int32_t epoch;
};

struct recovery_replica {
    struct recovery_reach reach;
    bool was_emptied;         /* its files were lost */
    int32_t unfinished_epoch; /* of a download that was interrupted, or -1 */
};

bool recovery_needs_download(const struct recovery_replica *r, struct recovery_reach stored);
/* Whether it leads although the store has failed for `waited_ms`. `stored_end` is 0 if it is unknown. */
bool recovery_may_give_up(const struct recovery_replica *r, int64_t stored_end, int64_t waited_ms,
                          bool accepts_loss);
/* The offset of the first new record. `end` is the highest that is known to have been used, in `old_epoch`
 * or later. */
int64_t recovery_choose_resume_offset(int64_t end, int32_t old_epoch, int32_t new_epoch);

#endif
