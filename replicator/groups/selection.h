/* selection - chooses the groups to synchronize. Without detectAndCopyNewConsumerGroups, they are the groups
 * that existed when the filter was first evaluated, and are stored in the state topic. */
#ifndef KLAMM_REPLICATOR_GROUPS_SELECTION_H
#define KLAMM_REPLICATOR_GROUPS_SELECTION_H

#include "replicator/groups/coordinator.h"
#include "replicator/groups/ledger.h"
#include "replicator/shared/settings.h"

/* `own` must be current. The first evaluation needs a complete list. `ret` lives in `a`. */
err_t selection_apply(const struct settings *settings, struct ledger *own, const struct group_list *listed,
                      struct arena *a, struct group_list *ret, struct why *reterr);

#endif
