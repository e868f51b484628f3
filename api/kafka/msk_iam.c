#include "api/kafka/msk_iam.h"

#include <ctype.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "api/aws/sigv4.h"
#include "api/iam/signing.h"
#include "common/arena.h"
#include "common/hex.h"
#include "common/invariant.h"
#include "common/mem.h"

#define PAYLOAD_VERSION "2020_10_22"
#define ALGORITHM "AWS4-HMAC-SHA256"

struct parameter {
    const char *name;
    const char *value; /* NULL: absent */
};

/* What is signed. The parameters are sorted by name. */
struct request {
    const char *host, *timestamp, *date, *scope;
    const struct parameter *parameters;
    size_t parameters_n;
};

static void put_hash(struct buf *out, struct slice bytes)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256(bytes.p, bytes.n, digest);
    hex_put(out, digest, sizeof(digest));
}

static void put_canonical_request(const struct request *r, struct buf *out)
{
    buf_put_text(out, "GET\n/\n");
    for (size_t i = 0; i < r->parameters_n; i++) {
        if (!r->parameters[i].value)
            continue;
        buf_printf(out, "%s%s=", i ? "&" : "", r->parameters[i].name);
        uri_encode(str_of(r->parameters[i].value), false, out);
    }
    buf_printf(out, "\nhost:%s\n\nhost\n", r->host);
    put_hash(out, slice_make("", 0));
}

static void put_signature(const struct request *r, const struct msk_iam_key *key, struct buf *out)
{
    OWNED_BUF canonical = { 0 }, text = { 0 };
    uint8_t signing_key[IAM_KEY_BYTES], digest[SHA256_DIGEST_LENGTH];

    put_canonical_request(r, &canonical);
    buf_printf(&text, ALGORITHM "\n%s\n%s\n", r->timestamp, r->scope);
    put_hash(&text, buf_slice(&canonical));
    iam_signing_key(str_of(key->secret_access_key), r->date, str_of(key->region), signing_key);
    HMAC(EVP_sha256(), signing_key, sizeof(signing_key), text.p, text.n, digest, NULL);
    OPENSSL_cleanse(signing_key, sizeof(signing_key));
    hex_put(out, digest, sizeof(digest));
}

/* A value that is not UTF-8 is left out, and the broker then refuses the login. */
static void add_member(json_t *payload, const char *name, const char *value)
{
    OWNED_MEM char *lower = mem_strdup(name);

    for (char *p = lower; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    if (value)
        (void)json_object_set_new(payload, lower, json_string(value));
}

static void put_payload(const struct request *r, const struct msk_iam_key *key, struct buf *out)
{
    json_t *payload = json_object();
    OWNED_BUF signature = { 0 };
    OWNED_MEM char *text = NULL;

    put_signature(r, key, &signature);
    add_member(payload, "version", PAYLOAD_VERSION);
    add_member(payload, "host", r->host);
    add_member(payload, "user-agent", "klamm");
    for (size_t i = 0; i < r->parameters_n; i++)
        add_member(payload, r->parameters[i].name, r->parameters[i].value);
    add_member(payload, "x-amz-signature", buf_text(&signature));
    text = json_dumps(payload, JSON_COMPACT);
    MUST(text != NULL);
    buf_put_text(out, text);
    json_decref(payload);
}

void msk_iam_put_request(const struct msk_iam_key *key, const char *host, int64_t now_ms, struct buf *out)
{
    OWNED_ARENA a = { 0 };
    char timestamp[17], date[IAM_DATE_BYTES];

    sigv4_timestamp(now_ms, timestamp);
    iam_date(now_ms, date);

    const char *scope = arena_printf(&a, "%s/%s/kafka-cluster/aws4_request", date, key->region);
    const struct parameter parameters[] = {
        { "Action", "kafka-cluster:Connect" },
        { "X-Amz-Algorithm", ALGORITHM },
        { "X-Amz-Credential", arena_printf(&a, "%s/%s", key->access_key_id, scope) },
        { "X-Amz-Date", timestamp },
        { "X-Amz-Expires", "900" },
        { "X-Amz-Security-Token", key->session_token },
        { "X-Amz-SignedHeaders", "host" },
    };

    put_payload(&(struct request){ host, timestamp, date, scope, parameters, ARRAY_LEN(parameters) }, key,
                out);
}

bool msk_iam_is_acceptance(struct slice answer)
{
    json_t *document = answer.n ? json_loadb((const char *)answer.p, answer.n, 0, NULL) : NULL;
    bool is_known = str_is(str_of(json_string_value(json_object_get(document, "version"))), PAYLOAD_VERSION);

    json_decref(document);
    return is_known;
}
