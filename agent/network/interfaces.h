/* interfaces - addresses on the interfaces of this node, by the kernel's netlink; IPv4. */
#ifndef KLAMM_AGENT_NETWORK_INTERFACES_H
#define KLAMM_AGENT_NETWORK_INTERFACES_H

#include <ifaddrs.h>
#include <jansson.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>

#include "common/buf.h"
#include "common/err.h"

/* Whether a process of this node can listen at `address`, of either family. */
bool interfaces_have(const char *address);

/* The interface of `all` that is up and has the narrowest network with `address` in it, no loopback;
 * NULL: there is none. */
const char *interfaces_choose(const struct ifaddrs *all, struct in_addr address);

/* "eth0 10.1.1.5/24, eth1 192.168.0.2/16" into `ret`: what interfaces_choose had to choose from. */
void interfaces_list(const struct ifaddrs *all, struct buf *ret);

/* Returns a new list of at most `most` addresses of the interfaces that are up, except loopback, such as
 * ["10.1.1.5/24"]. It is empty if they cannot be read. */
json_t *interfaces_report(size_t most);

/* Returns a new object with the interface of each IPv4 and IPv6 address, by address, or NULL if they cannot
 * be read. It includes the interfaces that are down. */
json_t *interfaces_map_addresses(void);

/* The address as a /32. There already, or gone already: ERR_OK. */
err_t interfaces_add(const char *interface, struct in_addr address, struct why *reterr);
err_t interfaces_remove(const char *interface, struct in_addr address, struct why *reterr);

/* Neighbours that know the address by another machine's hardware address learn this one's. Nothing
 * is answered, and a failure is nobody's: it is said again. */
void interfaces_announce(const char *interface, struct in_addr address);

#endif
