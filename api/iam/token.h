/* token - session tokens of temporary credentials (IDs that begin with ASIA). A token holds all that a broker
 * must know of a session, so that nobody keeps a list of sessions. Pure.
 *
 * The content is JSON:
 *
 *   {"id":"ASIA...", "principal":"arn:aws:sts::...:assumed-role/ROLE/SESSION", "role":"arn:...",
 *    "issued":<ms since 1970>, "expires":<ms>, "signing":{"yyyymmdd":"<base64>"}, "owner":"AROA...",
 *    "source":"...", "transitive":[...], "policy":{...}, "tags":{...}, "signature":"<base64>"}
 *
 * "signature" comes last, and is klammd's Ed25519 signature of the bytes before it. Brokers have only the
 * public key, so they cannot make a token. The content is encrypted because "signing" holds the keys that
 * prove a login. A token is the base64 of one of two envelopes; the bytes before the content are
 * authenticated, except for the nonce of version 1:
 *
 *   | 1 | nonce (12) |                                   content under AES-256-GCM | tag (16) |
 *   | 2 | nonce (12) | generation (8) | 32 slots (16 each) | content under AES-256-GCM | tag (16) |
 *
 * Version 1 is encrypted directly with a seal. Earlier releases know only this envelope, and neither write
 * nor check the signature. In version 2, each slot holds the content key, wrapped with the seal of that slot
 * and generation. A cluster has the seal of one slot. Every token has all slots, so it also works on a
 * cluster that is created later.
 *
 * A broker finds its keys in two members of the IAM file (book.h):
 *
 *   "seal":"<base64>",
 *   "sessions":{"publicKey":"<base64>", "slot":3, "seals":{"<generation>":"<base64>"},
 *               "legacySeal":"<base64>", "upgraded":<ms>}
 *
 * "seal" opens the generations that "seals" does not list. "legacySeal" opens version 1; such a token needs
 * no signature if it was issued before "upgraded". Without "sessions", as in the file of an earlier release
 * or of a broker that klammd does not manage, "seal" opens version 1 and no signature is needed. */
#ifndef KLAMM_API_IAM_TOKEN_H
#define KLAMM_API_IAM_TOKEN_H

#include "api/iam/signing.h"
#include "common/buf.h"
#include "common/err.h"

enum { IAM_TOKEN_BYTES_MAX = 16384, IAM_SESSION_MS_MAX = 36 * 3600 * 1000, IAM_TOKEN_SLOTS = 32 };

struct iam_token {
    struct str id, principal, role;
    struct str owner_id;        /* unique ID of the role or user; null in tokens of earlier releases */
    struct str source_identity; /* null: none */
    const json_t *transitive;   /* list of the tag keys that pass to chained sessions; NULL: none */
    int64_t issued_ms, expires_ms;
    const json_t *policy; /* the session's own; NULL: none */
    const json_t *tags;   /* {"name": "value"}; NULL: none */
    const json_t *signing;
    size_t min_bytes;     /* only for making a token: it is padded to at least this size */
    json_t *root;         /* what the others rest on, after a token was opened */
};

/* klammd's keys. */
struct iam_token_issuer {
    uint8_t root[IAM_KEY_BYTES];        /* the signature key and the seals of all slots derive from it */
    uint8_t legacy_seal[IAM_KEY_BYTES]; /* the seal that earlier releases gave to every cluster */
    int64_t upgraded_ms;                /* when an earlier release was replaced; 0: there was none */
    /* For new tokens: */
    bool legacy_envelope; /* version 1, for brokers of an earlier release */
    int64_t generation;
};

/* Appends the signed token of a session that begins now, whose secret is `secret`; `issued_ms`, `signing` and
 * `root` are ignored.
 * ERR_INVALID: it has ended, or lasts more than 36 hours. ERR_TOO_LARGE: the policy or the tags are. */
err_t iam_token_issue(const struct iam_token *t, struct str secret, struct str region,
                      const struct iam_token_issuer *issuer, int64_t now_ms, struct buf *ret);
/* The same without a signature, in version 1. */
err_t iam_token_seal(const struct iam_token *t, struct str secret, struct str region,
                     const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms, struct buf *ret);

/* Opens a token at klammd. ERR_MALFORMED: these keys did not make it. ERR_STALE: the session has ended. After
 * success, `ret` needs iam_token_done. */
err_t iam_token_redeem(struct str text, const struct iam_token_issuer *issuer, int64_t now_ms,
                       struct iam_token *ret);
/* The same at a broker. `sessions` may be NULL; if it is malformed, no token is accepted. */
err_t iam_token_verify(struct str text, const uint8_t seal[IAM_KEY_BYTES], const json_t *sessions,
                       int64_t now_ms, struct iam_token *ret);
/* The same without `sessions`. */
err_t iam_token_open(struct str text, const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms,
                     struct iam_token *ret);
void iam_token_done(struct iam_token *t);

/* Whether the session belongs to the role or user that has this unique ID and creation time, and not to an
 * earlier one of the same name. Uses only `owner_id` and `issued_ms`. */
bool iam_token_is_owned_by(const struct iam_token *t, struct str id, int64_t created_ms);

/* Returns a new "sessions" member for a slot, with empty "seals". `legacy`: it also opens version 1. */
json_t *iam_token_sessions(const struct iam_token_issuer *issuer, unsigned slot, bool legacy);
/* Returns the seal of a slot as a new base64 string. */
json_t *iam_token_slot_seal(const struct iam_token_issuer *issuer, unsigned slot, int64_t generation);

#endif
