/* replicators - runs the replicators of the store: places them on nodes, builds their specs, and follows what
 * their processes report.
 *
 * The API stores what a caller has asked for: a new replicator (CREATING), new settings (UPDATING), a
 * deletion (DELETING), resolutions and a cutover. It records the event of that request, commits, and calls
 * replicators_notify_change. This module does the rest: it sets the node, the generation and the revision,
 * the states RUNNING and FAILED and the state's code and message, and it removes a deleted replicator from
 * the store. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICATORS_REPLICATORS_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICATORS_REPLICATORS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/err.h"

struct fleet;
struct replicator;

/* The pointers are borrowed until control returns to the event loop. */
struct replicator_observation {
    const char *node;     /* NULL: the replicator is not placed */
    const json_t *status; /* the latest of its current generation (api/replicator/status.h), or NULL */
    int64_t reported_ms;  /* when that status arrived, by the wall clock; 0: there is none */
    bool is_fresh;        /* the status describes the present: the process runs, and its node reports */
};

/* `r` may belong to a fork of the store. */
struct replicator_observation replicators_observe(struct fleet *f, const struct replicator *r);

/* Call it after committing any change of `r` to the fleet's store. */
void replicators_notify_change(struct fleet *f, const struct replicator *r);

/* Checks that klammd could build a client configuration for `cluster`, an item of CreateReplicator's
 * kafkaClusters whose shape has been validated. The role must exist and trust kafka.amazonaws.com, a cluster
 * of this installation must accept the authentication method, and the role must be able to read every secret,
 * which must be well-formed. `arn` is that of the new replicator, which a trust policy sees as aws:SourceArn.
 * Changes nothing. `reterr` is a sentence that never quotes a secret. */
err_t replicators_check_cluster(struct fleet *f, const char *arn, const char *role_arn, const json_t *cluster,
                                struct why *reterr);

#endif
