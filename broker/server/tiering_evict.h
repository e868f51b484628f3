/* tiering_evict - performs what broker/tier/eviction.h chooses. Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_TIERING_EVICT_H
#define KLAMM_BROKER_SERVER_TIERING_EVICT_H

#include <stdbool.h>

struct broker;

struct eviction_round {
    bool may_list;  /* replicas whose segments are due ask the store about them */
    bool is_urgent; /* as in eviction_choose */
};

/* One round over all log directories. Returns whether one of them held too much; the caller then empties the
 * trash and calls again soon. */
bool tiering_evict(struct broker *b, struct eviction_round round);
/* Whether the files of an evicted segment may still be on their way to the trash. */
bool tiering_is_evicting(struct broker *b);

#endif
