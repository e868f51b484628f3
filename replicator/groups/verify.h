/* verify - turns the audits and the groups' offsets into the findings of a cutover check. */
#ifndef KLAMM_REPLICATOR_GROUPS_VERIFY_H
#define KLAMM_REPLICATOR_GROUPS_VERIFY_H

#include "replicator/groups/auditor.h"

struct verification {
    json_t *findings; /* the first of `findings_n` */
    json_t *warnings;
    int64_t findings_n, records_compared;
    bool has_skipped; /* an operator has accepted the loss of a record */
    struct why moved; /* the name of a group that was left out because it has moved */
};

/* `r` is a final round in which the auditor has completed a pass. `problems` are those of all threads that
 * concern the cutover. After an error, `ret` is not set. */
err_t verify_clusters(const struct round *r, const struct auditor *auditor, const json_t *problems,
                      struct verification *ret, struct why *reterr);
void verification_done(struct verification *v);

/* The rest is shared by verify.c and verify_groups.c. */

struct verifier {
    const struct round *round;
    const struct auditor *auditor;
    struct verification result;
    struct map warning_counts; /* by format */
};

/* In place of an enum cutover_risk: a finding that cannot be accepted, and a mere warning. */
enum { VERIFY_FINDING = RISKS, VERIFY_WARNING };

void verify_report(struct verifier *v, int risk, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
err_t verify_groups(struct verifier *v, struct why *reterr);

#endif
