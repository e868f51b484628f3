/* connections - finds the connected clients that a firewall policy (api/agent/firewall.h) would block. */
#ifndef KLAMM_AGENT_NETWORK_CONNECTIONS_H
#define KLAMM_AGENT_NETWORK_CONNECTIONS_H

#include "api/agent/firewall.h"

/* Returns a new list, `blockedClients`, with one item for each cluster, client address and port. Returns NULL
 * if the policy is NULL or invalid, or if the kernel's tables cannot be read. Callable from any thread. */
json_t *connections_find_blocked(const json_t *policy);

/* The same for a valid policy and `table`, which has the format of /proc/net/tcp or /proc/net/tcp6. */
json_t *connections_find_blocked_in(const json_t *policy, const char *table);

#endif
