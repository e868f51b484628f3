/* neighbor - recognizes IPv4 peers on a directly attached network, such as the containers next to this one.
 *
 * A connection through a container's published port never comes from a neighbor. Depending on the engine, its
 * source is the gateway, an address behind the gateway, a loopback address or the container's own address. */
#ifndef KLAMM_COMMON_NEIGHBOR_H
#define KLAMM_COMMON_NEIGHBOR_H

#include <ifaddrs.h>
#include <netinet/in.h>

/* Returns this machine's address on the network that it shares with `peer`, or 0 if `peer` is not a neighbor
 * or that cannot be determined. Addresses are in network byte order. */
in_addr_t neighbor_find_local_address(in_addr_t peer);

/* The same for given interfaces and the text of /proc/net/route. Pure. */
in_addr_t neighbor_choose_local_address(in_addr_t peer, const struct ifaddrs *interfaces, const char *routes);

#endif
