/* conn_limits - how many connections the listeners of a node take, as Apache Kafka's
 * ConnectionQuotas does.
 *
 *   max.connections                 who comes waits, not accepted, until another has gone. The
 *                                   brokers' own listener is exempt where there is another: the
 *                                   idlest client of that goes
 *   listener.name.X.max.connections the same of one listener, without an exemption; the value
 *                                   above where it has none
 *   max.connections.per.ip          who comes is accepted and closed; ...overrides: of an address
 *   max.connection.creation.rate    who comes waits, so that this is the mean of ten seconds;
 *                                   of a listener, too
 *   quotas of type ip               ip_rates.h; the brokers' own listener is exempt as above
 *   queued.max.request.bytes        request_memory.h, backlog.h
 *   the file limit                  a client is closed rather than given a descriptor from the last quarter,
 *                                   which is reserved for logs and peers
 *
 * No limit on the number or rate of connections applies to a management listener (listener.h).
 *
 * On the loop of its listeners. */
#ifndef KLAMM_BROKER_NET_CONN_LIMITS_H
#define KLAMM_BROKER_NET_CONN_LIMITS_H

#include "broker/config/topic_config.h"
#include "common/loop.h"

struct conn_limits;

struct conn_limits *conn_limits_new(struct loop *loop);
/* After its listeners. NULL is fine. Always returns NULL. */
struct conn_limits *conn_limits_free(struct conn_limits *c);

/* Reads them, those of each listener too. Connections that are there stay. */
void conn_limits_apply(struct conn_limits *c, const struct config_levels *l);

/* connection_creation_rate of addresses: all are told anew, after a clear. An empty `host` is the default. */
void conn_limits_clear_rates(struct conn_limits *c);
void conn_limits_rate(struct conn_limits *c, struct str host, double a_second);

#endif
