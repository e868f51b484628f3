/* networks - from which networks clients may reach some of the listeners.
 *
 * klamm.networks.listeners names the listeners. klamm.networks.file has a line for each network
 * that is let in at one of them: its name, a blank, and the network, "VPC_TLS 10.9.0.0/16". Nobody
 * else is, and nobody at all until the file can be read. It is read again when it changes: who is
 * connected from a network that is no longer there is cut off. On the reactor's thread. */
#ifndef KLAMM_BROKER_RUNTIME_NETWORKS_H
#define KLAMM_BROKER_RUNTIME_NETWORKS_H

#include "broker/server/broker.h"

enum { NETWORKS_LOOK_MS = 250, NETWORKS_BYTES_MAX = 1024 * 1024 };

struct networks;

/* Before the listeners accept anybody. NULL: no listener is named. */
struct networks *networks_new(struct broker *b);
/* Applies the file now if it has changed. Returns an error while it cannot be read. NULL is fine. */
err_t networks_refresh(struct networks *n);
/* NULL is fine; returns NULL. Before the listeners. */
struct networks *networks_free(struct networks *n);

#endif
