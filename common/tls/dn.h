/* dn - a distinguished name as Java's X500Principal.getName prints it: RFC 2253, last part first.
 *
 * Kafka's principals, mapping rules and ACLs are written against this text, so it is Java's to the
 * letter: nine keywords, other attributes as an OID with the value in hex ("2.5.4.5=#1303313233"). */
#ifndef KLAMM_COMMON_TLS_DN_H
#define KLAMM_COMMON_TLS_DN_H

#include <openssl/types.h>

/* In new memory of the caller; "" for an empty name. */
char *dn_text(const X509_NAME *n);

#endif
