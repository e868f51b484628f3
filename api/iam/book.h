/* book - what the brokers of a cluster must know of klammd's identities: one JSON text, which klammd
 * writes and brokers read. Pure.
 *
 *   {"version":1, "region":"eu-west-1", "cluster":"<ARN>", "seal":"<base64, 32 bytes>",
 *    "keys":[{"id":"AKIA...", "principal":"arn:aws:iam::...:user/alice",
 *             "signing":{"yyyymmdd":"<base64>", ...}}],
 *    "principals":[{"arn":"...", "name":"alice", "id":"AIDA...", "tags":{...}, "admin":false,
 *                   "policies":[DOCUMENT, ...], "boundary":DOCUMENT, "created":<ms>}],
 *    "resource":DOCUMENT}
 *
 * Keys sign from yesterday to 14 days ahead: so long a broker does without klammd, and no secret is
 * in the book. Who reads it can still sign for these days: its file is 0600. Temporary credentials
 * are not in it (token.h); their roles are, as principals.
 *
 * With the member "journal", "keys" and "principals" are empty, and the identities are in the file of that
 * name in the same directory (book_shared.h). A reader that does not know the member admits nobody.
 * Members that are not known are ignored; another version is refused. */
#ifndef KLAMM_API_IAM_BOOK_H
#define KLAMM_API_IAM_BOOK_H

#include "api/iam/entries.h"
#include "api/iam/policy.h"
#include "api/iam/token.h"
#include "common/buf.h"

enum { IAM_BOOK_VERSION = 1, IAM_BOOK_BYTES_MAX = 64 << 20, IAM_BOOK_DAYS = 14 };

/* --- to write one: json_decref it afterwards --- */

json_t *iam_book_new(struct str region, struct str cluster_arn, const uint8_t seal[IAM_KEY_BYTES]);
/* An access key that is active. */
void iam_book_add_key(json_t *book, struct str id, struct str principal, struct str secret,
                      int64_t now_ms);

/* Returns the element that iam_book_add_key would add, as a new reference. */
json_t *iam_book_key_new(struct str region, struct str id, struct str principal, struct str secret,
                         int64_t now_ms);

/* A user or a role. The JSON is borrowed and must not change afterwards. */
struct iam_book_principal {
    struct str arn, name, id;
    bool admin;             /* may do everything */
    const json_t *tags;     /* {"name": "value"}; NULL: none */
    const json_t *policies; /* list of documents, those of a user's groups too; NULL: none */
    const json_t *boundary; /* NULL: none */
    int64_t created_ms;     /* 0: unknown */
};
void iam_book_add_principal(json_t *book, const struct iam_book_principal *p);
/* Returns the element that iam_book_add_principal would add, as a new reference. */
json_t *iam_book_principal_new(const struct iam_book_principal *p);
/* The cluster's own policy (PutClusterPolicy). Brokers refuse a book with a document that
 * iam_policy_read refuses, here and above: ask it first. */
void iam_book_set_resource(json_t *book, const json_t *document);
/* The text, appended; the same for the same book. */
void iam_book_write(const json_t *book, struct buf *ret);

/* --- to read one --- */

struct iam_book;

struct iam_identity {
    struct str arn, name, id;
    bool admin;
    const json_t *tags; /* NULL: none */
    const struct iam_policy *const *policies;
    unsigned policies_n;
    const struct iam_policy *boundary; /* NULL: none */
    int64_t created_ms;                /* 0: unknown */
};

/* ERR_MALFORMED, ERR_UNSUPPORTED, ERR_TOO_LARGE: `reterr` names the member. Nothing of it is left out:
 * a policy that does not read refuses the book. */
err_t iam_book_parse(struct str text, struct iam_book **ret, struct why *reterr);
/* NULL is fine. Always returns NULL. */
struct iam_book *iam_book_free(struct iam_book *b);
DEFINE_OWNED(iam_book)

/* Returns the name of the book's journal; null if it has none. */
struct str iam_book_journal(const struct iam_book *b);
/* Makes the book look up keys and identities in `entries`, which are borrowed. Call it again after every
 * change of the entries: that invalidates all identities and ARNs that the book has returned. */
void iam_book_use_entries(struct iam_book *b, struct iam_entries *entries);

struct str iam_book_region(const struct iam_book *b);
struct str iam_book_cluster(const struct iam_book *b);
const uint8_t *iam_book_seal(const struct iam_book *b);
const json_t *iam_book_sessions(const struct iam_book *b); /* see token.h; NULL: none */
const struct iam_policy *iam_book_resource(const struct iam_book *b); /* NULL: none */
/* The top-level member "tags": the cluster's tags as {"key": "value"}. NULL: none. */
const json_t *iam_book_cluster_tags(const struct iam_book *b);

/* Whose access key it is, and its key for a day; a null ARN: there is no such key. False when it has
 * none for the day. */
bool iam_book_signing(const struct iam_book *b, struct str id, struct str date,
                      struct str *ret_principal, uint8_t ret[IAM_KEY_BYTES]);
/* NULL: nobody has that ARN. */
const struct iam_identity *iam_book_identity(const struct iam_book *b, struct str arn);
/* The role of "arn:PARTITION:sts::ACCOUNT:assumed-role/ROLE/SESSION"; NULL: there is none. */
const struct iam_identity *iam_book_role(const struct iam_book *b, struct str session_arn);

#endif
