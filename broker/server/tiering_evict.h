/* tiering_evict - performs what broker/tier/eviction.h chooses. Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_TIERING_EVICT_H
#define KLAMM_BROKER_SERVER_TIERING_EVICT_H

#include <stdbool.h>

struct broker;

/* One round over all log directories. Returns whether one of them held too much; the caller then empties the
 * trash and calls again soon. With `may_list`, replicas whose segments are due ask the store about them. */
bool tiering_evict(struct broker *b, bool may_list);

#endif
