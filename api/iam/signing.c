#include "api/iam/signing.h"

#include <time.h>

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include "common/base64.h"
#include "common/invariant.h"

enum { DAY_MS = 86400000 };

void iam_date(int64_t ms, char ret[IAM_DATE_BYTES])
{
    time_t seconds = ms / 1000;
    struct tm tm;

    gmtime_r(&seconds, &tm);
    strftime(ret, IAM_DATE_BYTES, "%Y%m%d", &tm);
}

/* Looking up the algorithms takes longer than computing an HMAC, and klammd derives the keys of every access
 * key when it starts. */
static EVP_MAC_CTX *new_hmac(void)
{
    OSSL_PARAM params[] = { OSSL_PARAM_construct_utf8_string("digest", (char[]){ "SHA256" }, 0),
                            OSSL_PARAM_construct_end() };
    EVP_MAC *mac = EVP_MAC_fetch(NULL, "HMAC", NULL);
    EVP_MAC_CTX *ctx = mac ? EVP_MAC_CTX_new(mac) : NULL;

    EVP_MAC_free(mac);
    MUST(ctx && EVP_MAC_CTX_set_params(ctx, params));
    return ctx;
}

static void hmac(EVP_MAC_CTX *ctx, const uint8_t *key, size_t key_n, struct str text,
                 uint8_t ret[IAM_KEY_BYTES])
{
    size_t n;

    MUST(EVP_MAC_init(ctx, key, key_n, NULL) && EVP_MAC_update(ctx, (const uint8_t *)text.p, text.n) &&
         EVP_MAC_final(ctx, ret, &n, IAM_KEY_BYTES));
}

static void derive_key(EVP_MAC_CTX *ctx, struct str secret, const char *date, struct str region,
                       uint8_t ret[IAM_KEY_BYTES])
{
    uint8_t key[IAM_KEY_BYTES];
    OWNED_BUF first = { 0 };

    buf_printf(&first, "AWS4%.*s", STR_ARG(secret));
    hmac(ctx, first.p, first.n, str_of(date), key);
    hmac(ctx, key, sizeof(key), region, ret);
    hmac(ctx, ret, IAM_KEY_BYTES, str_of("kafka-cluster"), key);
    hmac(ctx, key, sizeof(key), str_of("aws4_request"), ret);
    OPENSSL_cleanse(first.p, first.n);
    OPENSSL_cleanse(key, sizeof(key));
}

void iam_signing_key(struct str secret, const char *date, struct str region,
                     uint8_t ret[IAM_KEY_BYTES])
{
    EVP_MAC_CTX *ctx = new_hmac();

    derive_key(ctx, secret, date, region, ret);
    EVP_MAC_CTX_free(ctx);
}

json_t *iam_signing_keys(struct str secret, struct str region, int64_t from_ms, int64_t until_ms)
{
    json_t *ret = json_object();
    EVP_MAC_CTX *ctx = new_hmac();

    for (int64_t day = from_ms / DAY_MS; day <= until_ms / DAY_MS; day++) {
        uint8_t key[IAM_KEY_BYTES];
        char date[IAM_DATE_BYTES];
        OWNED_BUF text = { 0 };

        iam_date(day * DAY_MS, date);
        derive_key(ctx, secret, date, region, key);
        base64_put(&text, slice_make(key, sizeof(key)));
        (void)json_object_set_new(ret, date, json_stringn((char *)text.p, text.n));
        OPENSSL_cleanse(key, sizeof(key));
    }
    EVP_MAC_CTX_free(ctx);
    return ret;
}

bool iam_signing_find(const json_t *keys, struct str date, uint8_t ret[IAM_KEY_BYTES])
{
    char name[IAM_DATE_BYTES] = "";
    OWNED_BUF key = { 0 };
    const json_t *v;

    if (date.n != sizeof(name) - 1)
        return false;
    memcpy(name, date.p, date.n);
    v = json_object_get(keys, name);
    if (!v || !base64_read(str_make(json_string_value(v), json_string_length(v)), &key) ||
        key.n != IAM_KEY_BYTES)
        return false;
    memcpy(ret, key.p, IAM_KEY_BYTES);
    return true;
}
