#include "broker/security/iam_claim.h"

#include <strings.h>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "api/iam/value.h"
#include "api/aws/sigv4.h"
#include "common/base64.h"
#include "common/hex.h"
#include "common/json.h"
#include "common/mem.h"

#define EMPTY_SHA "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

/* Members of both forms; a name counts in any case. Those that are signed stand in the order of the
 * canonical request. */
static const struct part {
    const char *name;
    size_t offset;
    bool is_signed;
} parts[] = {
    { "Action", offsetof(struct iam_claim, action), true },
    { "X-Amz-Algorithm", offsetof(struct iam_claim, algorithm), true },
    { "X-Amz-Credential", offsetof(struct iam_claim, credential), true },
    { "X-Amz-Date", offsetof(struct iam_claim, date_time), true },
    { "X-Amz-Expires", offsetof(struct iam_claim, expires), true },
    { "X-Amz-Security-Token", offsetof(struct iam_claim, token), true },
    { "X-Amz-SignedHeaders", offsetof(struct iam_claim, signed_headers), true },
    { "X-Amz-Signature", offsetof(struct iam_claim, signature), false },
    { "Host", offsetof(struct iam_claim, host), false },
};

static struct str value(const struct iam_claim *c, const struct part *p)
{
    return *(const struct str *)(const void *)((const char *)c + p->offset);
}

/* False: it stands there twice. Names that are not known are passed over. */
static bool set(struct iam_claim *c, struct str name, struct str v)
{
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        if (strlen(parts[i].name) == name.n && strncasecmp(parts[i].name, name.p, name.n) == 0) {
            struct str *at = (struct str *)(void *)((char *)c + parts[i].offset);

            if (at->p)
                return false;
            *at = v;
        }
    return true;
}

/* Takes the text before `c` off `left`, and `c`; all when there is none. */
static struct str cut(struct str *left, char c)
{
    const char *at = left->n ? memchr(left->p, c, left->n) : NULL;
    struct str ret = at ? str_make(left->p, (size_t)(at - left->p)) : *left;

    *left = at ? str_make(at + 1, left->n - ret.n - 1) : str_make("", 0);
    return ret;
}

/* yyyymmddThhmmssZ, by way of the form with signs between. */
static bool read_time(struct str s, int64_t *ret_ms)
{
    char text[32];

    if (s.n != 16 || s.p[8] != 'T' || s.p[15] != 'Z')
        return false;
    (void)snprintf(text, sizeof(text), "%.4s-%.2s-%.2sT%.2s:%.2s:%.2sZ", s.p, s.p + 4, s.p + 6,
                   s.p + 9, s.p + 11, s.p + 13);
    return iam_date_read(str_of(text), ret_ms);
}

static const char *check_time(struct iam_claim *c)
{
    double seconds;

    if (!read_time(c->date_time, &c->signed_ms) || memcmp(c->date_time.p, c->date.p, 8) != 0)
        return "the signature date is invalid or does not match the date in the credential scope";
    if (!iam_number_read(c->expires, &seconds) || seconds < 1 || seconds > IAM_CLAIM_SECONDS_MAX)
        return "the signature's expiry must be from 1 to 900 seconds";
    c->until_ms = c->signed_ms + (int64_t)(seconds * 1000);
    return NULL;
}

/* KEY/yyyymmdd/REGION/kafka-cluster/aws4_request */
static const char *check(struct iam_claim *c)
{
    struct str left = c->credential;

    c->access_key = cut(&left, '/');
    c->date = cut(&left, '/');
    c->region = cut(&left, '/');
    if (!str_is(c->action, "kafka-cluster:Connect"))
        return "the signed action is not kafka-cluster:Connect";
    if (str_is(c->algorithm, SIGV4A_ALGORITHM))
        return "Signature Version 4A is not supported; sign with AWS4-HMAC-SHA256";
    if (!str_is(c->algorithm, "AWS4-HMAC-SHA256") || !str_is(c->signed_headers, "host") ||
        !c->host.n || !c->signature.n)
        return "the request must be signed with AWS4-HMAC-SHA256, with host as the only signed header";
    if (!c->access_key.n || c->date.n != 8 || !c->region.n ||
        !str_is(left, "kafka-cluster/aws4_request"))
        return "the credential scope is malformed or is not for the kafka-cluster service";
    return check_time(c);
}

static const char *take_members(const json_t *o, struct arena *a, struct iam_claim *ret)
{
    const char *version = json_get_text(o, "version"), *name;
    json_t *v, *all = (json_t *)(uintptr_t)o;

    if (!version || strcmp(version, "2020_10_22") != 0)
        return "the authentication payload's version is not 2020_10_22";
    json_object_foreach (all, name, v)
        if (!json_is_string(v) ||
            !set(ret, str_of(name),
                 arena_str(a, str_make(json_string_value(v), json_string_length(v)))))
            return "a field of the authentication payload is duplicated or is not a string";
    return check(ret);
}

const char *iam_claim_read_json(struct str message, struct arena *a, struct iam_claim *ret)
{
    const char *fault = "the authentication payload is not valid JSON";
    json_t *o = message.n <= IAM_CLAIM_BYTES_MAX
                    ? json_loadb(message.p ? message.p : "", message.n, JSON_REJECT_DUPLICATES, NULL)
                    : NULL;

    *ret = (struct iam_claim){ 0 };
    if (o)
        fault = take_members(o, a, ret);
    json_decref(o);
    return fault;
}

static struct str decoded(struct str s, struct arena *a, bool *ret_good)
{
    OWNED_BUF b = { 0 };

    *ret_good = uri_decode(s, false, &b) == ERR_OK;
    return arena_str(a, str_make(b.p ? (const char *)b.p : "", b.n));
}

const char *iam_claim_read_url(struct str token, struct arena *a, struct iam_claim *ret)
{
    static const char scheme[] = "https://";
    const size_t n = sizeof(scheme) - 1;
    OWNED_BUF b = { 0 };
    struct str left;

    *ret = (struct iam_claim){ 0 };
    while (token.n && token.p[token.n - 1] == '=') /* some signers pad */
        token.n--;
    if (token.n > IAM_CLAIM_BYTES_MAX || !base64url_read(token, &b) || b.n < n ||
        memcmp(b.p, scheme, n) != 0)
        return "the token is not a base64url-encoded URL";
    left = arena_str(a, str_make((const char *)b.p + n, b.n - n));
    ret->host = cut(&left, '?');
    if (ret->host.n && ret->host.p[ret->host.n - 1] == '/') /* the Java library omits it */
        ret->host.n--;
    if (!left.n || memchr(ret->host.p, '/', ret->host.n))
        return "the URL in the token must have a query string and no path";
    while (left.n) {
        struct str v = cut(&left, '&'), name = cut(&v, '=');
        bool good;

        v = decoded(v, a, &good);
        if (!good || !set(ret, name, v))
            return "a query parameter in the token is malformed or duplicated";
    }
    return check(ret);
}

static void put_canonical(struct buf *b, const struct iam_claim *c)
{
    bool first = true;

    buf_put_text(b, "GET\n/\n");
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (!parts[i].is_signed || !value(c, &parts[i]).p)
            continue;
        buf_printf(b, "%s%s=", first ? "" : "&", parts[i].name);
        uri_encode(value(c, &parts[i]), false, b);
        first = false;
    }
    buf_printf(b, "\nhost:%.*s\n\nhost\n" EMPTY_SHA, STR_ARG(c->host));
}

bool iam_claim_is_signed(const struct iam_claim *c, const uint8_t key[IAM_KEY_BYTES])
{
    OWNED_BUF canonical = { 0 }, text = { 0 }, wanted = { 0 };
    uint8_t digest[IAM_KEY_BYTES];

    put_canonical(&canonical, c);
    EVP_Digest(canonical.p, canonical.n, digest, NULL, EVP_sha256(), NULL);
    buf_printf(&text, "AWS4-HMAC-SHA256\n%.*s\n%.*s/%.*s/kafka-cluster/aws4_request\n",
               STR_ARG(c->date_time), STR_ARG(c->date), STR_ARG(c->region));
    hex_put(&text, digest, sizeof(digest));
    HMAC(EVP_sha256(), key, IAM_KEY_BYTES, text.p, text.n, digest, NULL);
    hex_put(&wanted, digest, sizeof(digest));
    return c->signature.n == wanted.n && CRYPTO_memcmp(c->signature.p, wanted.p, wanted.n) == 0;
}
