/* auditor - keeps the audits of many partitions, and advances them on several threads for a few seconds of
 * each round. The round's thread waits meanwhile, so the ledgers and the topology do not change. */
#ifndef KLAMM_REPLICATOR_GROUPS_AUDITOR_H
#define KLAMM_REPLICATOR_GROUPS_AUDITOR_H

#include "replicator/groups/audit.h"
#include "replicator/groups/round.h"

enum { AUDITOR_THREADS = 4 };

/* The zero struct is empty. */
struct auditor {
    enum audit_mode mode; /* set by the owner */
    int64_t offsets_remaining, offsets_total; /* on both sides, after the last run */

    struct map entries;
    uint64_t pass;
    struct settings *settings; /* that the sessions use */
    struct kf_cluster *sessions[AUDITOR_THREADS][REPLICATOR_SIDES];
};

/* Leaves the zero struct. */
void auditor_done(struct auditor *a);
/* The next run takes the current ends of the logs as its goals. If it `rechecks`, the audits that have found
 * a fault start over. */
void auditor_begin_pass(struct auditor *a, bool rechecks);
/* Works on the source topics named in `topics`. Unless it `concludes`, it only works ahead on
 * long logs. Returns ERR_OK when the pass is complete, and ERR_BUSY if it only needs more time. */
err_t auditor_run(struct auditor *a, struct round *r, struct topology *t, const struct map *topics,
                  bool concludes, struct why *reterr);
/* NULL unless the partition's audit has reached the goals of this pass. */
struct audit *auditor_find(const struct auditor *a, const struct replicated_partition *p);

#endif
