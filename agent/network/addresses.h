/* addresses - processes with addresses of their own: the agent puts them on the node's interface.
 *
 * Only for addresses that klamm allocated. One that the node has already is left as it is. Any other one is
 * added, as a /32, to the interface whose network it lies in, and told to that network (ARP), so that
 * a broker that has come from another node is found at once. `dir`/address says what was added:
 *
 *   10.1.1.11 eth0
 *
 * Needs CAP_NET_ADMIN for adding, CAP_NET_RAW for telling. */
#ifndef KLAMM_AGENT_NETWORK_ADDRESSES_H
#define KLAMM_AGENT_NETWORK_ADDRESSES_H

#include "common/err.h"

/* Makes sure that the node has `address`, and tells the network again whose it is; called now and then,
 * for interfaces come and go. `interface`: where to add it; NULL: found by its network. What was added for
 * `dir` before is taken away when it is another one. ERR_NOT_FOUND: no interface fits; ERR_IO: the
 * kernel refuses. `reterr` says what to do. */
err_t address_hold(const char *dir, const char *address, const char *interface, struct why *reterr);

/* Takes away what was added for `dir`. Nothing was: ERR_OK. */
err_t address_release(const char *dir, struct why *reterr);

#endif
