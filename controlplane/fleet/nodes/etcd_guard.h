/* etcd_guard - decides whether etcd keeps its quorum while a node's machine is down. No I/O.
 *
 * Each endpoint in klammd.yaml stands for one member. It is on a node's machine if its host is an address
 * that the agent has reported, or if it is a DNS name that begins with the node's name. Names are not
 * resolved. A member counts towards the quorum if it is healthy and no other node on its machine is in
 * maintenance or entering it. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_ETCD_GUARD_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_ETCD_GUARD_H

#include "common/buf.h"
#include "controlplane/config/etcd.h"
#include "controlplane/store/store.h"

/* Waives this check when it is among the accepted names (node_guard.h). No cluster can have this name. */
#define ETCD_GUARD_WAIVER "@etcd"

/* Returns the first endpoint on the node's machine, or NULL. */
const char *etcd_guard_find_endpoint(struct store *s, const struct etcd_config *etcd, const char *node);

/* `states` is a list of {url, healthy}, and lacks the endpoints whose state is unknown. Returns true if a
 * majority remains, or if the machine has no member that could count. Otherwise appends the reason. */
bool etcd_guard_judge(struct store *s, const struct etcd_config *etcd, const json_t *states, const char *node,
                      struct buf *ret);

#endif
