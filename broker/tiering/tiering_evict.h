/* tiering_evict - performs what broker/tier/eviction.h chooses. Owned by the reactor. */
#ifndef KLAMM_BROKER_TIERING_TIERING_EVICT_H
#define KLAMM_BROKER_TIERING_TIERING_EVICT_H

#include "broker/server/housekeeping.h"

/* One round over all log directories. Returns whether one of them held too much; the caller then empties the
 * trash and calls again soon. */
bool tiering_evict(struct broker *b, struct eviction_round round);
/* Whether the files of an evicted segment may still be on their way to the trash. */
bool tiering_is_evicting(struct broker *b);

#endif
