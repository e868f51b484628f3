/* update - what all updates of a running cluster have in common.
 *
 *   cluster = update_cluster(c, needs_version)   the cluster; refuses one that is not ACTIVE or not current
 *   ... what else is wrong is refused too, and after that nothing is begun: call_refused(c) ...
 *   o = update_begin(c, cluster, type)           opens a transaction with a new operation in it
 *   ... what changes of the spec, o->source, o->target, o->plan (controlplane/reconcile/plan.h) ...
 *   update_answer(c, cluster, o)                 commits, wakes the reconciler, answers
 */
#ifndef KLAMM_CONTROLPLANE_MSK_UPDATE_H
#define KLAMM_CONTROLPLANE_MSK_UPDATE_H

#include "controlplane/call/call.h"

/* As MSK: an update needs the cluster's currentVersion and the state ACTIVE. When that is refused the cluster
 * still comes back, for the checks that follow; NULL: there is no such cluster. */
struct cluster *update_cluster(struct call *c, bool needs_version);
struct operation *update_begin(struct call *c, struct cluster *cluster, const char *type);
/* MSK's rule for configurations, versions and types: no broker holds more partitions than the type named may
 * (NULL: the type that it is). False: refused, by `parameter`. */
bool update_partitions_fit(struct call *c, const struct cluster *cluster, const char *type,
                           const char *parameter);
/* Refuses `parameter` unless klammd has an object store. */
void update_check_object_store(struct call *c, const char *parameter);
void update_answer(struct call *c, struct cluster *cluster, struct operation *o);

/* `how` of the plan, "restart" or "apply", from a new revision on; `brokers` NULL: all of them. */
void update_touch(struct call *c, struct operation *o, const char *how, json_t *brokers, bool controllers);

/* Refuses public access for a cluster with the spec `json` where MSK has none, as it takes strangers in. */
void rest_check_public(struct call *c, const json_t *json);

/* Whether the members of UpdateConnectivity in `given` open a way that clients of other networks have not. */
bool rest_opens_ways(const struct cluster *cluster, const json_t *given);

/* Refuses authorities of a spec's clientAuthentication that do not exist; those that `old`, another spec
 * or NULL, has already are taken. */
void rest_check_authorities(struct call *c, const json_t *spec, const json_t *old);

/* A new operation of a cluster, stored in the open transaction. */
struct operation *rest_new_operation(struct call *c, const struct cluster *cluster, const char *type);

bool update_has_broker(struct cluster *cluster, long id);

#endif
