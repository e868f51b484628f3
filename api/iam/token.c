#include "api/iam/token.h"

#include <openssl/evp.h>

#include "common/base64.h"
#include "common/mem.h"
#include "common/rng.h"

enum { VERSION = 1, NONCE = 12, TAG = 16, HEAD = 1 + NONCE, DAY_MS = 86400000 };

static json_t *text_of(struct str s)
{
    return json_stringn(s.p ? s.p : "", s.n);
}

static char *write_session(const struct iam_token *t, struct str secret, struct str region,
                           int64_t now_ms)
{
    /* A clock that lags signs with the day before. */
    json_t *signing = iam_signing_keys(secret, region, now_ms - DAY_MS, t->expires_ms);
    json_t *o = json_pack("{s:o, s:o, s:o, s:I, s:I, s:o}", "id", text_of(t->id), "principal",
                          text_of(t->principal), "role", text_of(t->role), "issued",
                          (json_int_t)now_ms, "expires", (json_int_t)t->expires_ms, "signing",
                          signing);
    char *ret;

    if (t->owner_id.n)
        (void)json_object_set_new(o, "owner", text_of(t->owner_id));
    if (t->source_identity.n)
        (void)json_object_set_new(o, "source", text_of(t->source_identity));
    if (t->transitive)
        (void)json_object_set(o, "transitive", (json_t *)(uintptr_t)t->transitive);
    if (t->policy)
        (void)json_object_set(o, "policy", (json_t *)(uintptr_t)t->policy);
    if (t->tags)
        (void)json_object_set(o, "tags", (json_t *)(uintptr_t)t->tags);
    ret = json_dumps(o, JSON_COMPACT);
    json_decref(o);
    return ret;
}

/* `out` has the head already; room for the text and the tag is behind it. */
static bool encrypt(const uint8_t *key, const char *text, size_t n, uint8_t *out)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    int done;
    bool ok = c && EVP_EncryptInit_ex(c, EVP_aes_256_gcm(), NULL, key, out + 1) &&
              EVP_EncryptUpdate(c, NULL, &done, out, 1) &&
              EVP_EncryptUpdate(c, out + HEAD, &done, (const uint8_t *)text, (int)n) &&
              EVP_EncryptFinal_ex(c, out + HEAD + done, &done) &&
              EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, TAG, out + HEAD + n);

    EVP_CIPHER_CTX_free(c);
    return ok;
}

static bool decrypt(const uint8_t *key, const struct buf *b, uint8_t *out)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    size_t n = b->n - HEAD - TAG;
    int done;
    bool ok = c && EVP_DecryptInit_ex(c, EVP_aes_256_gcm(), NULL, key, b->p + 1) &&
              EVP_DecryptUpdate(c, NULL, &done, b->p, 1) &&
              EVP_DecryptUpdate(c, out, &done, b->p + HEAD, (int)n) &&
              EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, TAG, b->p + HEAD + n) &&
              EVP_DecryptFinal_ex(c, out + done, &done) > 0;

    EVP_CIPHER_CTX_free(c);
    return ok;
}

err_t iam_token_seal(const struct iam_token *t, struct str secret, struct str region,
                     const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms, struct buf *ret)
{
    char *text;
    size_t n;
    OWNED_BUF b = { 0 };
    err_t e = ERR_OK;

    if (t->expires_ms <= now_ms || t->expires_ms - now_ms > IAM_SESSION_MS_MAX)
        return ERR_INVALID;
    text = write_session(t, secret, region, now_ms);
    n = text ? strlen(text) : 0;
    if (!n || (HEAD + n + TAG + 2) / 3 * 4 > IAM_TOKEN_BYTES_MAX)
        e = ERR_TOO_LARGE;
    buf_put_u8(&b, VERSION);
    rng_system(buf_reserve(&b, NONCE + n + TAG), NONCE);
    if (!e && !encrypt(seal, text, n, b.p))
        e = ERR_NOMEM;
    if (!e)
        base64_put(ret, slice_make(b.p, HEAD + n + TAG));
    free(text);
    return e;
}

static struct str member(const json_t *o, const char *name)
{
    const json_t *v = json_object_get(o, name);

    return str_make(json_string_value(v), json_string_length(v));
}

err_t iam_token_open(struct str text, const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms,
                     struct iam_token *ret)
{
    OWNED_BUF b = { 0 }, plain = { 0 };
    json_t *o;

    if (text.n > IAM_TOKEN_BYTES_MAX || !base64_read(text, &b) || b.n <= HEAD + TAG ||
        *b.p != VERSION || !decrypt(seal, &b, buf_reserve(&plain, b.n)))
        return ERR_MALFORMED;
    o = json_loadb((char *)plain.p, b.n - HEAD - TAG, 0, NULL);
    *ret = (struct iam_token){ .id = member(o, "id"),
                               .principal = member(o, "principal"),
                               .role = member(o, "role"),
                               .owner_id = member(o, "owner"),
                               .source_identity = member(o, "source"),
                               .transitive = json_object_get(o, "transitive"),
                               .issued_ms = json_integer_value(json_object_get(o, "issued")),
                               .expires_ms = json_integer_value(json_object_get(o, "expires")),
                               .policy = json_object_get(o, "policy"),
                               .tags = json_object_get(o, "tags"),
                               .signing = json_object_get(o, "signing"),
                               .root = o };
    if (ret->id.n && ret->principal.n && ret->role.n && ret->expires_ms > now_ms)
        return ERR_OK;
    iam_token_done(ret);
    return o && ret->expires_ms <= now_ms ? ERR_STALE : ERR_MALFORMED;
}

void iam_token_done(struct iam_token *t)
{
    json_decref(t->root);
    t->root = NULL;
}
