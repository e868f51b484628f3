/* ec2_networks - the EC2 actions on VPCs and subnets, and the rules that tie clusters, VPC connections and
 * security groups to them. controlplane/fleet/network/vpcs.h describes how they are stored.
 *
 * A function that checks something refuses the call if the check fails. */
#ifndef KLAMM_CONTROLPLANE_AWS_EC2_EC2_NETWORKS_H
#define KLAMM_CONTROLPLANE_AWS_EC2_EC2_NETWORKS_H

#include "controlplane/call/call.h"
#include "controlplane/fleet/network/vpcs.h"

enum { EC2_VPCS_MAX = 100, EC2_SUBNETS_MAX = 1000 }; /* in addition to those of klammd.yaml */

/* Return all VPCs or subnets, in the arena: first those of klammd.yaml, then the others by ID. */
struct vpc *ec2_list_vpcs(struct call *c, size_t *ret_n);
struct vpc_subnet *ec2_list_subnets(struct call *c, size_t *ret_n);

/* Find what the parameter VpcId or SubnetId names. They return false if the call is refused. */
bool ec2_find_named_vpc(struct call *c, struct vpc *ret);
bool ec2_find_named_subnet(struct call *c, struct vpc_subnet *ret);

/* Append the element <vpc> or <subnet> to c->xml. */
void ec2_put_vpc(struct call *c, const char *id);
void ec2_put_subnet(struct call *c, const char *id);

/* Returns "cluster NAME", "KIND NAME" of a task or "VPC connection ARN", in the arena, if one uses the VPC,
 * subnet or security group; otherwise NULL. */
const char *ec2_find_user(struct call *c, const char *id);

/* Checks that the subnets and security groups of a new cluster are in one VPC. A cluster without groups in a
 * VPC from the API gets that VPC's default group. `spec` is valid, or NULL. */
void ec2_prepare_cluster(struct call *c, json_t *spec);
/* Does the same for the document of a new VPC connection (controlplane/msk/vpc_connections.h). */
void ec2_prepare_connection(struct call *c, json_t *connection);
/* Checks that the subnets and security groups of a replicator's vpcConfig exist in one VPC. NULL passes. */
void ec2_check_vpc_config(struct call *c, const json_t *config);

void ec2_create_vpc(struct call *c);
void ec2_delete_vpc(struct call *c);
void ec2_modify_vpc_attribute(struct call *c);
void ec2_create_subnet(struct call *c);
void ec2_delete_subnet(struct call *c);
void ec2_modify_subnet_attribute(struct call *c);

#endif
