/* verify - compares both clusters at the end of a cutover. */
#ifndef KLAMM_REPLICATOR_GROUPS_VERIFY_H
#define KLAMM_REPLICATOR_GROUPS_VERIFY_H

#include "replicator/groups/round.h"

struct verification {
    json_t *findings; /* the first of `findings_n` */
    int64_t findings_n, records_compared;
    int64_t records_uncopied; /* in the samples; an operator has accepted their loss */
    struct why moved;         /* the name of a group that was left out because it has moved */
};

/* `r` is a final round whose topology has the stable and end offsets of both sides.
 * `problems` are those of all threads. After an error, `ret` is not set. */
err_t verify_clusters(const struct round *r, const json_t *problems, struct verification *ret,
                      struct why *reterr);

#endif
