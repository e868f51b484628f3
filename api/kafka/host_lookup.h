/* host_lookup - resolves a host without blocking the caller.
 *
 * A DNS server can take many seconds to fail, for example for the name of a stopped container. A name is
 * therefore resolved on its own thread, which concurrent lookups of the same host and port share. Results are
 * not cached. Thread-safe. */
#ifndef KLAMM_API_KAFKA_HOST_LOOKUP_H
#define KLAMM_API_KAFKA_HOST_LOOKUP_H

#include <stdint.h>

#include "common/err.h"

struct addrinfo;
struct host_lookup;

/* `ret_fd` is the caller's, and becomes readable when the result is ready. It is -1 if the result is ready on
 * return: for an IP address, or if the process is out of descriptors. */
struct host_lookup *host_lookup_start(const char *host, uint16_t port, int *ret_fd);
/* The addresses live as long as `l`. ERR_INVALID if the lookup has failed or is not finished. */
err_t host_lookup_get_result(struct host_lookup *l, const struct addrinfo **ret, struct why *reterr);
/* Does not wait for the thread. NULL is fine. */
void host_lookup_release(struct host_lookup *l);

#endif
