/* handshakes - performs the TLS handshakes of an HTTP server on background threads.
 *
 * A handshake takes milliseconds of CPU time, and after a failover every agent needs one at once. While many
 * are waiting for a thread, the listener is paused and new connections wait in the kernel's queue. The
 * threads never wait for a peer; guard.h limits how long a handshake can last. */
#ifndef KLAMM_CONTROLPLANE_HTTP_HANDSHAKES_H
#define KLAMM_CONTROLPLANE_HTTP_HANDSHAKES_H

#include <event2/bufferevent.h>
#include <event2/listener.h>
#include <openssl/ssl.h>

struct handshakes;

/* Returns NULL if the threads cannot be started. */
struct handshakes *handshakes_new(struct event_base *base, SSL_CTX *tls, struct evconnlistener *listener);
/* Call it before evhttp frees its connections. Accepts NULL. */
void handshakes_free(struct handshakes *all);

/* For evhttp's bevcb: returns the buffer of a new connection, or NULL. Nothing is read from the buffer until
 * its handshake has succeeded. If the handshake fails, the buffer reports an error. */
struct bufferevent *handshakes_open_buffer(struct handshakes *all);

#endif
