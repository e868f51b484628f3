/* policy - resolves security groups into the firewall policy of each node (api/agent/firewall.h). Pure.
 *
 * A port of a process accepts the cluster's own nodes, and the source of every ingress rule of the cluster's
 * groups that covers TCP and the port's number on MSK. A rule that refers to a group accepts its members:
 *
 *   - the ranges in `members` of the group's document (controlplane/aws/ec2/ec2.h);
 *   - the nodes of the clusters and tasks that have the group;
 *   - on a multi-VPC port only, the networks of that listener's VPC connections that have the group.
 *
 * On a multi-VPC port, the rules of the groups of these VPC connections apply too. Prefix lists match
 * nothing. Processes that listen on a loopback address are left out, since only their node can reach them.
 *
 * The port of a task is treated in the same way, with its owner in place of the cluster and the port number
 * of its kind. */
#ifndef KLAMM_CONTROLPLANE_FLEET_FIREWALL_POLICY_H
#define KLAMM_CONTROLPLANE_FLEET_FIREWALL_POLICY_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

/* Indexes the members of groups, and caches lists. It must be replaced after a change of the groups, the
 * VPCs, the VPC connections, or the nodes of a cluster or a task. The addresses of a node are the
 * member `addresses` of its DOCUMENT_FIREWALL. */
struct policy_resolver;

struct policy_resolver *policy_resolver_new(struct store *s, const struct config *config);
/* Accepts NULL. */
void policy_resolver_free(struct policy_resolver *r);
/* Whether the groups that rules refer to have the same nodes. */
bool policy_have_same_members(const struct policy_resolver *a, const struct policy_resolver *b);

/* Returns the policy of a node as a new object, whether or not enforcement is on. Its lists are shared. */
json_t *policy_resolve(struct policy_resolver *r, const char *node);

/* A hash of all that policies take from the cluster itself. */
uint64_t policy_hash_cluster(struct store *s, const struct config *config, struct cluster *c);
/* The same for the tasks that listen on the node; 0 if there are none. */
uint64_t policy_hash_tasks(struct store *s, const char *node);

/* False if the groups allow no machine other than the cluster's nodes to reach a port for clients. */
bool policy_admits_clients(struct store *s, const struct config *config, const struct cluster *c);

/* Returns the ID of the cluster's i-th security group, or NULL after the last. A cluster that was created
 * without groups has the default group. */
const char *policy_get_group(const struct config *config, const struct cluster *c, size_t i);

#endif
