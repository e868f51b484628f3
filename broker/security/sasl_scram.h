/* sasl_scram - SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677) on the server's side. Pure.
 *
 * The client hashes its password thousands of times, the server a handful: a wrong password costs
 * it microseconds. An unknown user is answered like a known one with a wrong password: a salt that
 * is always the same for a name, the same work, the same text.
 *
 * A login is revoked (sasl_revalidate) when its user is deleted or gets another password or salt, and when
 * its delegation token is removed or expires. */
#ifndef KLAMM_BROKER_SECURITY_SASL_SCRAM_H
#define KLAMM_BROKER_SECURITY_SASL_SCRAM_H

#include "api/kafka/scram.h"
#include "broker/security/sasl.h"

struct scram_credential {
    struct slice salt, stored_key, server_key;
    int32_t iterations;
    struct str owner;   /* of a delegation token: who logs in by it; else null */
    int64_t expires_ms; /* since 1970; 0: never */
};

/* False when there is no such user; what is found may lie in `a`. `token`: `name` is the id of a
 * delegation token. */
typedef bool (*scram_find_fn)(void *ctx, enum scram_hash h, struct str name, bool token,
                              struct arena *a, struct scram_credential *ret);

struct sasl_scram {
    enum scram_hash hash;
    uint8_t secret[32]; /* random: makes the salts of who is no user */
    scram_find_fn find;
    void *ctx;
};

/* A sasl_mechanism's `token` with a struct sasl_scram as its ctx. */
enum sasl_verdict sasl_scram_token(void *ctx, struct sasl_login *l, struct slice token);

#endif
