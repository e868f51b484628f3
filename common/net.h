/* net - sockets that listen, and addresses. */
#ifndef KLAMM_COMMON_NET_H
#define KLAMM_COMMON_NET_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

/* A non-blocking socket that listens at `a`, the caller's to close; one of IPv6 takes IPv4 as well. -1: errno
 * says why. */
int net_listen(const struct addrinfo *a, int backlog);
/* Whether closing the TCP socket resets the connection, also when the process dies. Otherwise the kernel
 * keeps sending the unacknowledged bytes for minutes, and a request that was given up can arrive after its
 * successors. */
void net_set_reset_on_close(int fd, bool resets);
/* The port that a socket is bound to; 0: none. */
uint16_t net_port(int fd);
/* AF_INET or AF_INET6 of an address as text; AF_UNSPEC: it is none, but may be a name. */
int net_family(const char *host);

#endif
