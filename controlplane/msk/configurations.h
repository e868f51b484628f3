/* configurations - what other calls ask of them. */
#ifndef KLAMM_CONTROLPLANE_MSK_CONFIGURATIONS_H
#define KLAMM_CONTROLPLANE_MSK_CONFIGURATIONS_H

#include "controlplane/call/call.h"

/* Whether {arn, revision} names a revision that is there; false: refused. */
bool configuration_exists(struct call *c, const json_t *info);
/* Refuses the request if the configuration in `spec` restricts access, but the cluster has no authorizer.
 * `on_network`: the spec of a new cluster is about to get SECURITY_ON_NETWORK. */
void configuration_check_authorizer(struct call *c, const struct cluster_spec *spec, bool on_network);
/* Refuses the request if the configuration in `spec` does not suit its storage mode or instance type. */
void configuration_check_storage_mode(struct call *c, const struct cluster_spec *spec);
/* {arn, revision} of a request for `cluster`, checked, as a new object; NULL: refused. */
json_t *configuration_wanted(struct call *c, const struct cluster *cluster, const json_t *info);
/* The operation gives the cluster that configuration; the one before is put back when a process does not
 * start with it. */
void configuration_set(struct cluster *cluster, struct operation *o, json_t *info);

#endif
