/* node_tls - what the listeners of a node and its connections to others speak, and the exchange of
 * certificates while it runs: when a record changes them, and when their files change. On the
 * reactor's thread. */
#ifndef KLAMM_BROKER_RUNTIME_NODE_TLS_H
#define KLAMM_BROKER_RUNTIME_NODE_TLS_H

#include "broker/server/broker.h"

struct node_tls;

/* Makes `to_brokers` and `to_controllers` of `b`, by the protocols of the listeners that are dialled, and
 * its `principal_rules`. */
err_t node_tls_start(struct broker *b, struct why *reterr);
void node_tls_stop(struct broker *b);

/* The context of a listener, the caller's to free; NULL where it speaks plain text. */
err_t node_tls_listener(const struct broker *b, const struct config_listener *l, SSL_CTX **ret,
                        struct why *reterr);
/* Whose the certificates of its clients are. */
const struct principal_rules *node_tls_principals(const struct broker *b, const struct config_listener *l);
/* Who takes new contexts of the controller's listeners, which are none of `b`'s. */
void node_tls_on_controller(struct broker *b, void (*set)(void *ctx, const char *listener, SSL_CTX *c),
                            void *ctx);

/* Looks whether properties or files have changed. New connections take what is new; where that cannot be
 * read, the log says so and the old one stays, and the result is false. If config_closes_revoked, open
 * connections whose peers are no longer trusted are closed. */
bool node_tls_renew(struct broker *b);

#endif
