/* nodes - the API operations on one node (docs/reference/klamm-api.md). */
#ifndef KLAMM_CONTROLPLANE_ADMIN_NODES_H
#define KLAMM_CONTROLPLANE_ADMIN_NODES_H

#include "controlplane/call/call.h"

void rest_klamm_describe_node(struct call *c);
void rest_klamm_list_node_events(struct call *c);
void rest_klamm_cordon_node(struct call *c);
void rest_klamm_uncordon_node(struct call *c);
void rest_klamm_start_node_maintenance(struct call *c);
void rest_klamm_end_node_maintenance(struct call *c);
void rest_klamm_cancel_node_maintenance(struct call *c);
void rest_klamm_drain_node(struct call *c);
void rest_klamm_cancel_node_drain(struct call *c);

/* The node that the path names. Refuses an unknown node, and a removed one unless `may_be_removed`. */
struct node *rest_find_node(struct call *c, bool may_be_removed);
/* Refuses every member of the body other than `allowed`. */
void rest_refuse_other_members(struct call *c, const char *allowed);
/* Commits the open transaction, wakes the reconciler and answers with the node. */
void rest_commit_node(struct call *c);

#endif
