/* policy - resolves security groups into the firewall policy of each node (api/agent/firewall.h). Pure.
 *
 * A port of a process accepts the cluster's own nodes, and the source of every ingress rule of the cluster's
 * groups that covers TCP and the port's number on MSK. A rule that refers to a group accepts its members:
 *
 *   - the ranges in `members` of the group's document (controlplane/aws/ec2/ec2.h);
 *   - the nodes of the clusters and replicators that have the group;
 *   - on a multi-VPC port only, the networks of that listener's VPC connections that have the group.
 *
 * On a multi-VPC port, the rules of the groups of these VPC connections apply too. Prefix lists match
 * nothing. Processes that listen on a loopback address are left out, since only their node can reach them. */
#ifndef KLAMM_CONTROLPLANE_FLEET_FIREWALL_POLICY_H
#define KLAMM_CONTROLPLANE_FLEET_FIREWALL_POLICY_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

/* Followed by a node's name, the ID of the resource {addresses, digest}: the node's own addresses, and the
 * digest of its desired policy. Either member may be absent. */
#define POLICY_NODE_RESOURCE "firewall/"

/* Returns that resource, borrowed, or NULL. */
json_t *policy_find_node(struct store *s, const char *node);

/* Returns a new object with the policy of every node, by name, whether or not enforcement is on. */
json_t *policy_resolve_all(struct store *s, const struct config *config);

/* False if the groups allow no machine other than the cluster's nodes to reach a port for clients. */
bool policy_admits_clients(struct store *s, const struct config *config, const struct cluster *c);

/* Returns the ID of the cluster's i-th security group, or NULL after the last. A cluster that was created
 * without groups has the default group. */
const char *policy_get_group(const struct config *config, const struct cluster *c, size_t i);

#endif
