/* tls_socket - the BIO between OpenSSL and the socket of an established connection. Private to tls.c.
 *
 * OpenSSL's socket BIO reads at most 16 KiB per system call, and sends each record in a TCP segment of its
 * own. This BIO reads many records at once into a buffer that belongs to the thread, and lets the kernel
 * merge consecutive records into full segments. (Enlarging OpenSSL's read-ahead buffer does not help,
 * because OpenSSL moves all unread bytes to the front of that buffer after each record.)
 *
 * Between calls, a connection keeps only input for which the caller had no room: about two records at most.
 * It never keeps output. Functions that take a `struct tls_socket` accept NULL, and then do nothing. */
#ifndef KLAMM_COMMON_TLS_TLS_SOCKET_H
#define KLAMM_COMMON_TLS_TLS_SOCKET_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

struct tls_socket;

/* Replaces the socket BIO of `s` in each direction that the kernel does not encrypt. Call it after the
 * handshake; a second call has no effect. Returns false if there is not enough memory. */
bool tls_socket_attach(SSL *s);
/* Returns NULL if `bio` is of another type. The result lives as long as `bio`. */
struct tls_socket *tls_socket_find(BIO *bio);

/* Calls of SSL_read go between these two, on one thread. `wanted` is the number of plaintext bytes that the
 * caller has room for. tls_socket_end_read moves unread input out of the thread's buffer, or discards it if
 * `keep` is false. It preserves errno. */
void tls_socket_begin_read(struct tls_socket *t, size_t wanted);
void tls_socket_end_read(struct tls_socket *t, bool keep);
/* Whether bytes were read from the socket that OpenSSL has not taken yet. */
bool tls_socket_has_input(const struct tls_socket *t);
/* Whether the current read may yield more bytes, either buffered or from the socket. */
bool tls_socket_can_read(const struct tls_socket *t);

/* While `more` is set, the kernel may delay an incomplete segment. Another write must follow at once. */
void tls_socket_set_more(struct tls_socket *t, bool more);

#endif
