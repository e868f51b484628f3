/* silent_brokers - makes clients notice a broker whose machine has stopped responding.
 *
 * A client refreshes its metadata when a request fails or a connection closes. A machine that loses its power
 * or its network closes nothing, so its clients would wait for their request timeout, although the partitions
 * have new leaders. The protocol has no way to announce new metadata, but a broker may close a connection.
 *
 * When another broker is fenced without a controlled shutdown, this broker connects to it. If the connection
 * is accepted or refused, the clients get an answer there too, and nothing happens. Otherwise the producers
 * and consumers of this broker are disconnected once (listener_ask_to_reconnect). A broker that fails
 * repeatedly causes at most one disconnection per minute.
 *
 * Controlled by klamm.reconnect.clients.on.broker.loss. Owned by the reactor. */
#ifndef KLAMM_BROKER_RUNTIME_SILENT_BROKERS_H
#define KLAMM_BROKER_RUNTIME_SILENT_BROKERS_H

struct broker;
struct silent_brokers;

struct silent_brokers *silent_brokers_new(struct broker *b);
/* NULL is fine. Always returns NULL. */
struct silent_brokers *silent_brokers_free(struct silent_brokers *s);
/* Call after the image's brokers have changed. NULL is fine. */
void silent_brokers_update(struct silent_brokers *s);

#endif
