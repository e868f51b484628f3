/* runner - the part of replicators.h that only the fleet and klammd's startup use.
 *
 * The runner has its own timer, so its work does not grow with the number of clusters. Everything that it
 * must know after a restart is in the store. docs/internals/control-plane.md describes the lifecycle. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_RUNNER_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_RUNNER_H

#include "controlplane/fleet/replicators/role.h"

struct fleet;
struct replicator_runner;

/* `f` is kept. `wake` is called after each commit, and `stop`, which must not return, if one fails. */
struct replicator_runner *replicator_runner_new(struct fleet *f, void (*wake)(struct fleet *f),
                                                void (*stop)(const struct why *reason));
/* NULL is fine; returns NULL. */
struct replicator_runner *replicator_runner_free(struct replicator_runner *runner);

/* A fleet that has replicators needs this before its event loop runs. `functions` is kept. */
void replicators_set_role_functions(struct fleet *f, const struct role_functions *functions);

/* These read or add the members of api/agent/replicators.h. */
void replicator_runner_take_poll(struct replicator_runner *runner, const struct node *n, const json_t *poll);
void replicator_runner_answer_poll(struct replicator_runner *runner, const struct node *n, json_t *answer);
void replicator_runner_take_report(struct replicator_runner *runner, const struct node *n,
                                   const json_t *report);

#endif
