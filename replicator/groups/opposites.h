/* opposites - follows the state topics of the replicators that copy from our target to our source with
 * identical names. Such a topic outlives its replicator. */
#ifndef KLAMM_REPLICATOR_GROUPS_OPPOSITES_H
#define KLAMM_REPLICATOR_GROUPS_OPPOSITES_H

#include "replicator/groups/ledger.h"

enum { OPPOSITES_MAX = 100 };

/* The zero struct is empty. */
struct opposites {
    struct ledger *items[OPPOSITES_MAX]; /* including those whose owner is not known yet */
    size_t n;
    struct map unrelated; /* the names of other replicators' state topics */
};

void opposites_done(struct opposites *o);
/* Finds the state topics in the source's complete metadata. */
err_t opposites_locate(struct opposites *o, struct kf_cluster *source, const struct kf_metadata_response *m,
                       const char *data_dir, struct why *reterr);
/* As ledger_refresh. Afterwards, each item has either copied nothing or is an opposite replicator. */
err_t opposites_refresh(struct opposites *o, const char *target_cluster_id, struct why *reterr);
/* Whether an opposite replicator, rather than a consumer, committed this offset at the source. */
bool opposites_wrote(const struct opposites *o, struct note_key key, int64_t offset);

#endif
