/* resolver - translates offsets with the state topics, and reads the logs where the runs do not suffice. */
#ifndef KLAMM_REPLICATOR_GROUPS_RESOLVER_H
#define KLAMM_REPLICATOR_GROUPS_RESOLVER_H

#include "replicator/groups/opposites.h"
#include "replicator/groups/topology.h"

/* The owner sets the members up to `translates_back`, and zeroes the rest. */
struct resolver {
    struct ledger *own;
    struct opposites opposites;
    const struct topology *topology;
    const char *cluster_ids[REPLICATOR_SIDES];
    bool translates_back;
    struct map scans; /* how far the logs have been read */
    uint64_t round;
    int fetches_left;
};

/* Valid until a ledger is refreshed. It points into itself. */
struct partition_runs {
    struct directions directions;
    struct mapping reverse[OPPOSITES_MAX];
};

struct resolution {
    struct translation translation;
    int64_t source;  /* where the group continues at the source */
    bool is_two_way; /* an opposite replicator's runs were considered */
    /* For TRANSLATION_HELD: the record at the offset has not been copied back, and the opposite position has
     * stopped. This is that replicator's state topic; otherwise NULL. */
    const char *stalled_topic;
};

/* Frees `own` too. */
void resolver_done(struct resolver *r);
/* Renews the limit on fetches, and drops the scans that have not been used for a while. */
void resolver_begin_round(struct resolver *r);

/* ERR_AGAIN if the partition has no position for the current topics, or a start offset is unknown. */
err_t resolver_get_runs(const struct resolver *r, const struct replicated_partition *p,
                        struct partition_runs *ret, struct why *reterr);
/* `leader_epoch` was committed with the offset; -1 if none was. After an error, try again in a later round.
 */
err_t resolver_translate(struct resolver *r, const struct replicated_partition *p, int64_t offset,
                         int32_t leader_epoch, struct resolution *ret, struct why *reterr);

#endif
