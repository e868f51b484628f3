/* replicators - the replicator as a kind of task (controlplane/fleet/tasks/driver.h). */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_REPLICATORS_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_REPLICATORS_H

#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/store/replicator.h"

void replicators_build_spec(const struct task_environment *e, const struct task_owner *o,
                            struct desired *ret);
int64_t replicators_hash_inputs(const struct task_environment *e, const struct task_owner *o);
const json_t *replicators_find_wrong_cluster(const json_t *status);
/* Records the phases of a cutover, and keeps the last one in the member `cutover` of the owner's `fleet`. */
void replicators_note_cutover(const struct task *t, const json_t *status, int64_t now_ms, json_t *events);

/* Checks that klammd could build a client configuration for `cluster`, an item of CreateReplicator's
 * kafkaClusters whose shape has been validated. The role must exist and trust kafka.amazonaws.com, a cluster
 * of this installation must accept the authentication method, and the role must be able to read every secret,
 * which must be well-formed. `arn` is that of the new replicator, which a trust policy sees as aws:SourceArn.
 * Changes nothing. `reterr` is a sentence that never quotes a secret. */
err_t replicators_check_cluster(struct fleet *f, const char *arn, const char *role_arn, const json_t *cluster,
                                struct why *reterr);
/* Fills the zeroed `ret` with the spec that a check examines. `r` need not be stored. `call` is as in struct
 * role_use. */
void replicators_build_check(struct fleet *f, const struct replicator *r, const struct call *call,
                             struct desired *ret);

#endif
