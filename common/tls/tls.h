/* tls - TLS 1.2 and 1.3 by OpenSSL: contexts that servers and clients share, and the calls that a
 * non-blocking socket wants.
 *
 * A context is immutable and counted by OpenSSL: a connection keeps the one that it began with.
 * Whoever uses connections has SIGPIPE blocked or ignored. Contexts are for any thread, a
 * connection is for one at a time. */
#ifndef KLAMM_COMMON_TLS_TLS_H
#define KLAMM_COMMON_TLS_TLS_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/err.h"
#include "common/tls/tls_store.h"

enum tls_peer { TLS_PEER_NONE, TLS_PEER_REQUESTED, TLS_PEER_REQUIRED };

/* Borrowed for the call. */
struct tls_options {
    bool server;
    const struct tls_store *own;     /* key and certificates; NULL: none, for clients alone */
    const struct tls_store *trusted; /* NULL: whom the system trusts */
    enum tls_peer peer;              /* of a server: the client's certificate */
    const char *protocols;           /* "TLSv1.2,TLSv1.3"; NULL or "": both */
    const char *ciphers;             /* Java's names, comma separated; NULL or "": OpenSSL's choice */
};

/* Skips obsolete protocols and cipher suites (tls_usable.h).
 * ERR_INVALID names the value that does not fit. */
err_t tls_context_new(const struct tls_options *o, SSL_CTX **ret, struct why *reterr);
SSL_CTX *tls_context_ref(SSL_CTX *c); /* NULL is fine */
SSL_CTX *tls_context_free(SSL_CTX *c); /* NULL is fine; returns NULL */

/* A connection over `fd`, which stays the caller's. */
SSL *tls_accept_new(SSL_CTX *c, int fd);
/* `host` is told to the server; with `check_host` its certificate must name it, or the address. */
SSL *tls_connect_new(SSL_CTX *c, int fd, const char *host, bool check_host);
/* Says goodbye when it can without waiting. NULL is fine; returns NULL. */
SSL *tls_free(SSL *s);

/* ERR_AGAIN: when the socket has one of `ret_events` (EPOLLIN, EPOLLOUT). Else the peer is none
 * that we talk with, and `reterr` says why. */
err_t tls_handshake(SSL *s, uint32_t *ret_events, struct why *reterr);

/* These work as recv(2) and send(2) once tls_handshake has succeeded: -1 with errno, EAGAIN when the socket
 * is empty or full; 0 at the end of the stream.
 *
 * If tls_recv returns less than `n`, `s` holds no complete record, but the socket may hold more. If it
 * returns `n`, `s` may hold input that epoll does not report: check tls_has_more. Check it also when a
 * blocked tls_send completes, because a TLS 1.3 key update that waits for the socket suspends reading.
 *
 * The bytes that tls_send reports are in the socket. Offer the others again, unchanged and at least 16 KiB
 * of them if there are that many; their address may differ. Large calls are cheaper in both directions. */
ssize_t tls_recv(SSL *s, void *p, size_t n);
ssize_t tls_send(SSL *s, const void *p, size_t n);
bool tls_has_more(const SSL *s);
/* Whether the kernel encrypts what is sent: then files go out by tls_sendfile, as by sendfile(2). */
bool tls_is_in_kernel(SSL *s);
ssize_t tls_sendfile(SSL *s, int fd, int64_t *at, size_t n);

/* The peer's name, as Java prints it (dn.h), in new memory; NULL without a certificate. */
char *tls_peer_name(const SSL *s);

#endif
