/* tls_groups - which key exchange a connection takes, where both sides know several.
 *
 * One by P-384 costs a server five times the CPU of one by X25519 or P-256, and a client that is told to
 * prefer it (a machine's openssl.cnf may say so) sends its share for no other. Where it knows a cheap
 * group too it is asked for that one: a round trip more, and 2,000 clients that come at once are served
 * in seconds. What the machine's OpenSSL does not allow stays out; hybrids with ML-KEM go first. */
#ifndef KLAMM_COMMON_TLS_TLS_GROUPS_H
#define KLAMM_COMMON_TLS_TLS_GROUPS_H

#include <openssl/types.h>
#include <stdbool.h>

/* Of all connections that begin with `c`. */
void tls_groups_prefer(SSL_CTX *c, bool server);

#endif
