/* limit_link - blocking loopback TCP connections for limit.c and feed.c, optionally with TLS. */
#ifndef KLAMM_TESTS_BENCH_LIMIT_LINK_H
#define KLAMM_TESTS_BENCH_LIMIT_LINK_H

#include <stddef.h>
#include <stdint.h>

#include <openssl/ssl.h>

/* One end of a connection. Every function exits the process on an error or at the end of the stream. */
struct link {
    int fd;
    SSL *tls;
};

/* Connects two new ends to each other through an ephemeral port. */
void link_connect_pair(struct link *client, struct link *server);
/* Connects to an IPv4 address. */
void link_connect(struct link *link, const char *address, uint16_t port);
/* Performs a TLS handshake. The server passes a PEM key and certificate, and the client NULL. */
void link_start_tls(struct link *link, const char *keystore);
/* After the handshake, makes link_send() write many TLS records with one system call. */
void link_combine_writes(struct link *link);
void link_send(struct link *link, const void *bytes, size_t size);
void link_receive(struct link *link, void *bytes, size_t size);

#endif
