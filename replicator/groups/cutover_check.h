/* cutover_check - observes both clusters for the cutover that the spec asks for, and reports its state. */
#ifndef KLAMM_REPLICATOR_GROUPS_CUTOVER_CHECK_H
#define KLAMM_REPLICATOR_GROUPS_CUTOVER_CHECK_H

#include "replicator/groups/cutover.h"
#include "replicator/groups/verify.h"

/* The zero struct checks nothing. */
struct cutover_check {
    struct cutover state;
    struct map ends, commits; /* hashes by topic and by group, from the last complete observation */
    bool has_ends, has_commits;
    int64_t partitions, groups;
    json_t *topics; /* whose producers switch, as the keys of an object */
    struct auditor auditor;
    bool is_stuck;
    bool is_due, is_in_pass; /* a verification is needed, and has begun */
    struct verification verification;
    struct why interruption; /* of the last verification */
};

void cutover_check_done(struct cutover_check *c);
/* Starts, restarts or ends the check. */
void cutover_check_follow(struct cutover_check *c, const struct replicator_spec *spec);

/* Reports a round that could not start. */
void cutover_check_report_outage(struct cutover_check *c, const char *reason);
/* `r` is a final round, and `t` is its topology. */
void cutover_check_observe(struct cutover_check *c, struct round *r, struct topology *t);
/* Continues the verification, or works ahead while the check waits. Returns true if the next round is due at
 * once. */
bool cutover_check_verify(struct cutover_check *c, struct round *r, struct topology *t);
/* Returns the status's `cutover`, or NULL if there is no check. */
json_t *cutover_check_describe(const struct cutover_check *c, const struct replicator_spec *spec);

#endif
