#include "broker/backup/recovery_core.h"

#include "broker/tier/tier_core.h"

/* Records of a later epoch show that it has since followed another leader. */
static bool is_unfinished(const struct recovery_replica *r)
{
    return r->unfinished_epoch >= 0 && r->reach.epoch <= r->unfinished_epoch;
}

bool recovery_needs_download(const struct recovery_replica *r, struct recovery_reach stored)
{
    if (is_unfinished(r) || (r->was_emptied && r->reach.end <= stored.end))
        return true;
    return r->reach.end < stored.end || (r->reach.epoch >= 0 && r->reach.epoch < stored.epoch);
}

bool recovery_may_give_up(const struct recovery_replica *r, int64_t stored_end, int64_t waited_ms,
                          bool accepts_loss)
{
    if (r->was_emptied || is_unfinished(r) || (!r->reach.end && stored_end))
        return false;
    return accepts_loss || waited_ms >= RECOVERY_PATIENCE_MS;
}

/* The partition can be lost again before the store has a new position. Each recovery has a higher epoch, and
 * therefore skips further. A restore's margin is no election. */
int64_t recovery_choose_resume_offset(int64_t end, int32_t old_epoch, int32_t new_epoch)
{
    int64_t elections = new_epoch > old_epoch ? (new_epoch - old_epoch) % TIER_RESTORE_EPOCHS : 0;

    return (end / RECOVERY_SKIPPED_OFFSETS + 2 + elections) * RECOVERY_SKIPPED_OFFSETS;
}
