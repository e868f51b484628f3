/* token - session tokens of temporary credentials (ids that begin with ASIA): all that a broker must
 * know of a session, sealed by klammd, so that nobody keeps a list of them. Pure.
 *
 *   base64 of | offset | size |                                              |
 *             | 0      | 1    | 1: the version                               |
 *             | 1      | 12   | nonce                                        |
 *             | 13     | n    | JSON under AES-256-GCM, byte 0 authenticated |
 *             | 13 + n | 16   | tag                                          |
 *
 *   {"id":"ASIA...", "principal":"arn:aws:sts::...:assumed-role/ROLE/SESSION", "role":"arn:...",
 *    "issued":<ms since 1970>, "expires":<ms>, "signing":{"yyyymmdd":"<base64>"}, "policy":{...},
 *    "tags":{...}} */
#ifndef KLAMM_API_IAM_TOKEN_H
#define KLAMM_API_IAM_TOKEN_H

#include "api/iam/signing.h"
#include "common/buf.h"
#include "common/err.h"

enum { IAM_TOKEN_BYTES_MAX = 16384, IAM_SESSION_MS_MAX = 36 * 3600 * 1000 };

struct iam_token {
    struct str id, principal, role;
    struct str owner_id;        /* unique ID of the role or user; null in tokens of earlier releases */
    struct str source_identity; /* null: none */
    const json_t *transitive;   /* list of the tag keys that pass to chained sessions; NULL: none */
    int64_t issued_ms, expires_ms;
    const json_t *policy; /* the session's own; NULL: none */
    const json_t *tags;   /* {"name": "value"}; NULL: none */
    const json_t *signing;
    json_t *root;         /* what the others rest on, after iam_token_open */
};

/* Appends the token of a session that begins now, whose secret is `secret`; `issued_ms`, `signing` and
 * `root` are not looked at.
 * ERR_INVALID: it has ended, or lasts more than 36 hours. ERR_TOO_LARGE: the policy or the tags are. */
err_t iam_token_seal(const struct iam_token *t, struct str secret, struct str region,
                     const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms, struct buf *ret);
/* ERR_MALFORMED: it was not sealed by this key. ERR_STALE: the session has ended. `ret` wants
 * iam_token_done after success. */
err_t iam_token_open(struct str text, const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms,
                     struct iam_token *ret);
void iam_token_done(struct iam_token *t);

#endif
