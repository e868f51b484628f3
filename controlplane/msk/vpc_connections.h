/* vpc_connections - by which clients of another VPC may come to a cluster, one way each.
 *
 * A connection is a resource of the store under its ARN:
 *   {clusterArn, authentication, vpcId, subnets, securityGroups, tags, createdMs, rejected}
 * What of it counts at brokers: controlplane/fleet/security/admission.h. It outlives its cluster, and is
 * INACTIVE then, as it is while the cluster has the way turned off. */
#ifndef KLAMM_CONTROLPLANE_MSK_VPC_CONNECTIONS_H
#define KLAMM_CONTROLPLANE_MSK_VPC_CONNECTIONS_H

#include "controlplane/call/call.h"

/* Borrowed; NULL: `arn` is of none. */
const json_t *vpc_connection_find(struct call *c, const char *arn);

void rest_create_vpc_connection(struct call *c);
void rest_describe_vpc_connection(struct call *c);
void rest_delete_vpc_connection(struct call *c);
void rest_list_vpc_connections(struct call *c);
void rest_list_client_vpc_connections(struct call *c);
void rest_reject_client_vpc_connection(struct call *c);

#endif
