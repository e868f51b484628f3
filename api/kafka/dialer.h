/* dialer - opens non-blocking connections to the addresses of a host, one after the other. It follows
 * routes.h. A socket becomes writable when its attempt has succeeded or failed. */
#ifndef KLAMM_API_KAFKA_DIALER_H
#define KLAMM_API_KAFKA_DIALER_H

#include <stddef.h>
#include <stdint.h>

#include "api/kafka/host_lookup.h"

/* The zero struct has no addresses. */
struct dialer {
    struct host_lookup *lookup;
    const struct addrinfo *next;
    bool is_resolving;
};

/* Starts the first attempt, or else sets `is_resolving` and returns a descriptor that becomes readable when
 * dialer_connect_first is due. Descriptors are the caller's. Call dialer_done after a failure too. */
err_t dialer_start(struct dialer *d, const char *host, uint16_t port, int *ret_fd, struct why *reterr);
/* ERR_INVALID if the host has not resolved. */
err_t dialer_connect_first(struct dialer *d, int *ret_fd, struct why *reterr);
/* Returns the socket of the next attempt, or -1 if no remaining address can be tried. */
int dialer_connect_next(struct dialer *d);
size_t dialer_count_left(const struct dialer *d);
void dialer_done(struct dialer *d);

#endif
