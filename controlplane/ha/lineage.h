/* lineage - decides whether etcd still has the commits that a klammd or an agent has seen. Pure.
 *
 * A restored etcd looks like any other. Only a witness of a later commit reveals that it went back in time: a
 * klammd by its database, or an agent by the point that came with its last instructions. The control keys
 * list the recent terms and where each ended, much as Kafka's leader epochs do, so a point can be checked
 * even after other commits have reused its sequence. */
#ifndef KLAMM_CONTROLPLANE_HA_LINEAGE_H
#define KLAMM_CONTROLPLANE_HA_LINEAGE_H

#include "controlplane/ha/control.h"

enum lineage_verdict {
    LINEAGE_INCLUDED, /* the head continues from the point */
    LINEAGE_UNKNOWN,  /* the point is older than the listed terms, or was replaced by an import */
    LINEAGE_LOST,
};

/* Orders by generation, term and sequence. Returns a number below, equal to or above 0. */
int lineage_compare(const struct replica_point *a, const struct replica_point *b);
/* Returns the head's point, without term_id. */
struct replica_point lineage_get_head(const struct control *c);

/* For a point that an agent presents. The loss of an earlier generation's commits has already been declared.
 */
bool lineage_has_lost(const struct control *c, const struct replica_point *p);
/* For a klammd's database, which belongs to `dataset`. A database that is LINEAGE_LOST must be left alone,
 * and one that is LINEAGE_UNKNOWN may be replaced only after it has been copied. */
enum lineage_verdict lineage_judge_copy(const struct control *c, int64_t dataset,
                                        const struct replica_point *p);
/* Returns the klammd with the newest commits that etcd has lost without a new generation, or NULL. */
const struct control_member *lineage_find_ahead(const struct control *c);
/* Returns the klammd other than `name` whose database is the newest, if that is newer than `p`; or NULL. */
const struct control_member *lineage_find_newer(const struct control *c, const char *name,
                                                const struct replica_point *p);
/* Returns the newest point among `own`, the head and the klammds. */
struct replica_point lineage_find_newest(const struct control *c, const struct replica_point *own);
/* Returns the highest generation and the highest term that the head or any klammd has. */
struct replica_point lineage_find_highest(const struct control *c);

#endif
