/* own - by which address the other machines reach this one. */
#ifndef KLAMM_AGENT_NETWORK_OWN_H
#define KLAMM_AGENT_NETWORK_OWN_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* The address from which this machine would dial `url` (https://HOST:PORT; of several with commas between,
 * the first that resolves and has a route). Nothing is sent. False: there is none. */
bool own_address(const char *url, char *ret, size_t n);

/* Returns a new list of the addresses of `name`, which is empty if it does not resolve. */
json_t *own_resolve_name(const char *name);

/* Shuts down this process's IP connections from addresses that the node has lost. The threads that use them
 * then reconnect at once instead of after a timeout. */
void own_end_connections(bool (*is_held)(const char *address));

#endif
