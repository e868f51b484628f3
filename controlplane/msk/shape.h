/* shape - clusters, nodes and operations as MSK's answers show them (v1 and v2). */
#ifndef KLAMM_CONTROLPLANE_MSK_SHAPE_H
#define KLAMM_CONTROLPLANE_MSK_SHAPE_H

#include "controlplane/call/call.h"

json_t *shape_cluster_v1(struct call *c, const struct cluster *cluster);
json_t *shape_cluster_v2(struct call *c, const struct cluster *cluster);
/* "PROVISIONED" or "SERVERLESS"; NULL: a cluster that is gone. */
const char *shape_cluster_type(const struct cluster *cluster);
/* Its connectivityInfo; new. */
json_t *shape_connectivity(const struct cluster *cluster);
json_t *shape_operation_v1(struct store *s, const struct operation *o);
/* `type` is its cluster's. `full`: as DescribeClusterOperationV2, else the short form of the list. */
json_t *shape_operation_v2(struct store *s, const struct operation *o, const char *type, bool full);
json_t *shape_node(struct store *s, const struct process *p, const char *domain);

#endif
