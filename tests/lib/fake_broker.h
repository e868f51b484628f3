/* fake_broker - a minimal broker on 127.0.0.1, in threads, for the unit tests of Kafka clients.
 *
 * It is broker 1 and the controller of the cluster "east", and reports itself as coordinator 7. It supports
 * Metadata up to version 11 and FindCoordinator, and refuses every SASL mechanism. */
#ifndef KLAMM_TESTS_LIB_FAKE_BROKER_H
#define KLAMM_TESTS_LIB_FAKE_BROKER_H

#include <openssl/types.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

enum { FAKE_CONNECTIONS_MAX = 16 };

struct fake_connection {
    struct fake_broker *broker;
    pthread_t thread;
    int fd;
};

struct fake_broker {
    SSL_CTX *tls;          /* NULL: plain text */
    int listener, refuser; /* the refuser is bound to 127.0.0.2 and does not listen */
    pthread_t thread;
    struct fake_connection connections[FAKE_CONNECTIONS_MAX];
    atomic_int connections_n, metadata_requests;
    atomic_bool has_seen_name;  /* "two.test", by SNI */
    atomic_bool requires_login; /* closes the connection at a Metadata request */
    _Atomic int16_t coordinator_error;
    uint16_t port, advertised_port;
};

/* `tls` is moved. */
void fake_broker_start(struct fake_broker *b, SSL_CTX *tls);
/* Closes the connections, and keeps listening. */
void fake_broker_disconnect(const struct fake_broker *b);
void fake_broker_stop(struct fake_broker *b);

#endif
