#include "api/iam/token.h"

#include <stdio.h>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "common/base64.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/rng.h"

#define SIGNATURE_FRONT ",\"signature\":\""
#define SIGNATURE_BACK "\"}"

enum { LEGACY = 1, SLOTTED = 2 };
enum {
    NONCE = 12,
    TAG = 16,
    SLOT = 16,
    GENERATION_AT = 1 + NONCE,
    SLOTS_AT = GENERATION_AT + 8,
    LEGACY_HEAD = 1 + NONCE,
    SLOTTED_HEAD = SLOTS_AT + IAM_TOKEN_SLOTS * SLOT,
    SIGNATURE = 64,
    SIGNATURE_TEXT = 88,
    SIGNATURE_MEMBER = sizeof(SIGNATURE_FRONT) - 1 + SIGNATURE_TEXT + sizeof(SIGNATURE_BACK) - 1,
    SKEW_MS = 3600 * 1000,
};

/* --- keys --- */

static void derive(const uint8_t key[IAM_KEY_BYTES], const void *input, size_t n, uint8_t ret[IAM_KEY_BYTES])
{
    MUST(HMAC(EVP_sha256(), key, IAM_KEY_BYTES, input, n, ret, NULL));
}

static void derive_seal(const struct iam_token_issuer *issuer, unsigned slot, int64_t generation,
                        uint8_t ret[IAM_KEY_BYTES])
{
    char label[64];
    int n = snprintf(label, sizeof(label), "seal of slot %u, generation %lld", slot, (long long)generation);

    derive(issuer->root, label, (size_t)n, ret);
}

/* The secret that the slots hold, in the first SLOT bytes. klammd derives it, and so needs no slot. */
static void derive_content_secret(const struct iam_token_issuer *issuer, const uint8_t *nonce,
                                  uint8_t ret[IAM_KEY_BYTES])
{
    uint8_t input[1 + NONCE] = { 0 }; /* no label begins with a zero byte */

    memcpy(input + 1, nonce, NONCE);
    derive(issuer->root, input, sizeof(input), ret);
}

static void expand_content_key(const uint8_t secret[SLOT], uint8_t ret[IAM_KEY_BYTES])
{
    MUST(EVP_Digest(secret, SLOT, ret, NULL, EVP_sha256(), NULL));
}

/* Wraps or unwraps. The nonce is random, so no pad is used twice. */
static void apply_pad(const uint8_t seal[IAM_KEY_BYTES], const uint8_t *nonce, const uint8_t in[SLOT],
                      uint8_t out[SLOT])
{
    uint8_t pad[IAM_KEY_BYTES];

    derive(seal, nonce, NONCE, pad);
    for (int i = 0; i < SLOT; i++)
        out[i] = in[i] ^ pad[i];
    OPENSSL_cleanse(pad, sizeof(pad));
}

static EVP_PKEY *new_signature_key(const struct iam_token_issuer *issuer)
{
    static const char label[] = "signature key";
    uint8_t seed[IAM_KEY_BYTES];
    EVP_PKEY *key;

    derive(issuer->root, label, sizeof(label) - 1, seed);
    key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof(seed));
    OPENSSL_cleanse(seed, sizeof(seed));
    INVARIANT(key); /* any 32 bytes are a key */
    return key;
}

static void get_public_key(const struct iam_token_issuer *issuer, uint8_t ret[IAM_KEY_BYTES])
{
    EVP_PKEY *key = new_signature_key(issuer);
    size_t n = IAM_KEY_BYTES;

    MUST(EVP_PKEY_get_raw_public_key(key, ret, &n) == 1);
    EVP_PKEY_free(key);
}

static json_t *encode_key(const uint8_t key[IAM_KEY_BYTES])
{
    OWNED_BUF text = { 0 };

    base64_put(&text, slice_make(key, IAM_KEY_BYTES));
    return json_string(buf_text(&text));
}

static bool decode_key(struct str text, uint8_t ret[IAM_KEY_BYTES])
{
    OWNED_BUF key = { 0 };

    if (!text.n || !base64_read(text, &key) || key.n != IAM_KEY_BYTES)
        return false;
    memcpy(ret, key.p, IAM_KEY_BYTES);
    return true;
}

json_t *iam_token_slot_seal(const struct iam_token_issuer *issuer, unsigned slot, int64_t generation)
{
    uint8_t seal[IAM_KEY_BYTES];

    derive_seal(issuer, slot, generation, seal);
    return encode_key(seal);
}

json_t *iam_token_sessions(const struct iam_token_issuer *issuer, unsigned slot, bool legacy)
{
    uint8_t public_key[IAM_KEY_BYTES];
    json_t *o;

    get_public_key(issuer, public_key);
    o = json_pack("{s:o, s:i, s:{}}", "publicKey", encode_key(public_key), "slot", (int)slot, "seals");
    if (legacy) {
        (void)json_object_set_new(o, "legacySeal", encode_key(issuer->legacy_seal));
        (void)json_object_set_new(o, "upgraded", json_integer(issuer->upgraded_ms));
    }
    return o;
}

/* --- making a token --- */

static json_t *text_of(struct str s)
{
    return json_stringn(s.p ? s.p : "", s.n);
}

/* Appends the content without its closing brace. */
static err_t write_session(const struct iam_token *t, struct str secret, struct str region, int64_t now_ms,
                           struct buf *ret)
{
    json_auto_t *o = NULL;
    char *text;

    if (t->expires_ms <= now_ms || t->expires_ms - now_ms > IAM_SESSION_MS_MAX)
        return ERR_INVALID;
    /* Around midnight, a client whose clock differs signs with the previous or the next day. */
    o = json_pack("{s:o, s:o, s:o, s:I, s:I, s:o}", "id", text_of(t->id), "principal", text_of(t->principal),
                  "role", text_of(t->role), "issued", (json_int_t)now_ms, "expires",
                  (json_int_t)t->expires_ms, "signing",
                  iam_signing_keys(secret, region, now_ms - SKEW_MS, t->expires_ms + SKEW_MS));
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
    text = json_dumps(o, JSON_COMPACT);
    if (!text)
        return ERR_INVALID;
    buf_put(ret, text, strlen(text) - 1);
    free(text);
    return ERR_OK;
}

static void append_signature(const struct iam_token_issuer *issuer, struct buf *content)
{
    EVP_PKEY *key = new_signature_key(issuer);
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    uint8_t signature[SIGNATURE];
    size_t n = sizeof(signature);

    MUST(c && EVP_DigestSignInit(c, NULL, NULL, NULL, key) == 1 &&
         EVP_DigestSign(c, signature, &n, content->p, content->n) == 1);
    EVP_MD_CTX_free(c);
    EVP_PKEY_free(key);
    buf_put_text(content, SIGNATURE_FRONT);
    base64_put(content, slice_make(signature, n));
    buf_put_text(content, SIGNATURE_BACK);
}

static int authenticated_bytes(const uint8_t *head)
{
    return *head == LEGACY ? 1 : SLOTTED_HEAD;
}

static size_t text_bytes(size_t head_n, size_t content_n)
{
    return (head_n + content_n + TAG + 2) / 3 * 4;
}

/* `envelope` has its head already. */
static err_t encrypt(const uint8_t key[IAM_KEY_BYTES], const struct buf *content, struct buf *envelope,
                     struct buf *ret)
{
    EVP_CIPHER_CTX *c;
    uint8_t *out;
    int done;
    bool ok;

    if (text_bytes(envelope->n, content->n) > IAM_TOKEN_BYTES_MAX)
        return ERR_TOO_LARGE;
    out = buf_reserve(envelope, content->n + TAG);
    c = EVP_CIPHER_CTX_new();
    ok = c && EVP_EncryptInit_ex(c, EVP_aes_256_gcm(), NULL, key, envelope->p + 1) &&
         EVP_EncryptUpdate(c, NULL, &done, envelope->p, authenticated_bytes(envelope->p)) &&
         EVP_EncryptUpdate(c, out, &done, content->p, (int)content->n) &&
         EVP_EncryptFinal_ex(c, out + done, &done) &&
         EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, TAG, out + content->n);
    EVP_CIPHER_CTX_free(c);
    if (!ok)
        return ERR_NOMEM;
    base64_put(ret, slice_make(envelope->p, envelope->n + content->n + TAG));
    return ERR_OK;
}

static void begin_envelope(uint8_t version, struct buf *ret)
{
    uint8_t nonce[NONCE];

    rng_system(nonce, sizeof(nonce));
    buf_put_u8(ret, version);
    buf_put(ret, nonce, sizeof(nonce));
}

static void append_slots(const struct iam_token_issuer *issuer, struct buf *envelope,
                         uint8_t ret_key[IAM_KEY_BYTES])
{
    uint8_t secret[IAM_KEY_BYTES], seal[IAM_KEY_BYTES], wrapped[SLOT];

    for (int shift = 56; shift >= 0; shift -= 8)
        buf_put_u8(envelope, (uint8_t)((uint64_t)issuer->generation >> shift));
    derive_content_secret(issuer, envelope->p + 1, secret);
    for (unsigned slot = 0; slot < IAM_TOKEN_SLOTS; slot++) {
        derive_seal(issuer, slot, issuer->generation, seal);
        apply_pad(seal, envelope->p + 1, secret, wrapped);
        buf_put(envelope, wrapped, sizeof(wrapped));
    }
    expand_content_key(secret, ret_key);
    OPENSSL_cleanse(secret, sizeof(secret));
    OPENSSL_cleanse(seal, sizeof(seal));
}

err_t iam_token_issue(const struct iam_token *t, struct str secret, struct str region,
                      const struct iam_token_issuer *issuer, int64_t now_ms, struct buf *ret)
{
    OWNED_BUF content = { 0 }, envelope = { 0 };
    uint8_t key[IAM_KEY_BYTES];
    err_t e = write_session(t, secret, region, now_ms, &content);

    if (e)
        return e;
    begin_envelope(issuer->legacy_envelope ? LEGACY : SLOTTED, &envelope);
    if (issuer->legacy_envelope)
        memcpy(key, issuer->legacy_seal, sizeof(key));
    else
        append_slots(issuer, &envelope, key);
    while (text_bytes(envelope.n, content.n + SIGNATURE_MEMBER) < t->min_bytes)
        buf_put_u8(&content, ' ');
    append_signature(issuer, &content);
    e = encrypt(key, &content, &envelope, ret);
    OPENSSL_cleanse(key, sizeof(key));
    return e;
}

err_t iam_token_seal(const struct iam_token *t, struct str secret, struct str region,
                     const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms, struct buf *ret)
{
    OWNED_BUF content = { 0 }, envelope = { 0 };
    err_t e = write_session(t, secret, region, now_ms, &content);

    if (e)
        return e;
    buf_put_u8(&content, '}');
    begin_envelope(LEGACY, &envelope);
    return encrypt(seal, &content, &envelope, ret);
}

/* --- opening a token --- */

static size_t head_bytes(const struct buf *envelope)
{
    return *envelope->p == LEGACY ? LEGACY_HEAD : SLOTTED_HEAD;
}

static bool read_envelope(struct str text, struct buf *ret)
{
    return text.n <= IAM_TOKEN_BYTES_MAX && base64_read(text, ret) && ret->n &&
           (*ret->p == LEGACY || *ret->p == SLOTTED) && ret->n > head_bytes(ret) + TAG;
}

static bool decrypt(const uint8_t key[IAM_KEY_BYTES], const struct buf *envelope, struct buf *ret)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    size_t head_n = head_bytes(envelope), n = envelope->n - head_n - TAG;
    uint8_t *out = buf_reserve(ret, n + 1);
    int done;
    bool ok = c && EVP_DecryptInit_ex(c, EVP_aes_256_gcm(), NULL, key, envelope->p + 1) &&
              EVP_DecryptUpdate(c, NULL, &done, envelope->p, authenticated_bytes(envelope->p)) &&
              EVP_DecryptUpdate(c, out, &done, envelope->p + head_n, (int)n) &&
              EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, TAG, envelope->p + head_n + n) &&
              EVP_DecryptFinal_ex(c, out + done, &done) > 0;

    EVP_CIPHER_CTX_free(c);
    ret->n = ok ? n : 0;
    return ok;
}

static bool has_valid_signature(const struct buf *content, const uint8_t public_key[IAM_KEY_BYTES])
{
    const size_t front_n = sizeof(SIGNATURE_FRONT) - 1, back_n = sizeof(SIGNATURE_BACK) - 1;
    OWNED_BUF signature = { 0 };
    const char *at;
    EVP_MD_CTX *c;
    EVP_PKEY *key;
    bool ok;

    if (content->n <= SIGNATURE_MEMBER)
        return false;
    at = (const char *)content->p + content->n - SIGNATURE_MEMBER;
    if (memcmp(at, SIGNATURE_FRONT, front_n) != 0 ||
        memcmp(at + front_n + SIGNATURE_TEXT, SIGNATURE_BACK, back_n) != 0 ||
        !base64_read(str_make(at + front_n, SIGNATURE_TEXT), &signature) || signature.n != SIGNATURE)
        return false;
    key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, public_key, IAM_KEY_BYTES);
    c = EVP_MD_CTX_new();
    ok = key && c && EVP_DigestVerifyInit(c, NULL, NULL, NULL, key) == 1 &&
         EVP_DigestVerify(c, signature.p, signature.n, content->p, content->n - SIGNATURE_MEMBER) == 1;
    EVP_MD_CTX_free(c);
    EVP_PKEY_free(key);
    return ok;
}

static void read_session(const struct buf *content, struct iam_token *ret)
{
    json_t *o = json_loadb((const char *)content->p, content->n, 0, NULL);

    *ret = (struct iam_token){ .id = json_get_str(o, "id"),
                               .principal = json_get_str(o, "principal"),
                               .role = json_get_str(o, "role"),
                               .owner_id = json_get_str(o, "owner"),
                               .source_identity = json_get_str(o, "source"),
                               .transitive = json_object_get(o, "transitive"),
                               .issued_ms = json_integer_value(json_object_get(o, "issued")),
                               .expires_ms = json_integer_value(json_object_get(o, "expires")),
                               .policy = json_object_get(o, "policy"),
                               .tags = json_object_get(o, "tags"),
                               .signing = json_object_get(o, "signing"),
                               .root = o };
}

/* Whether the release that was replaced at `upgraded_ms` can have issued it. */
static bool predates_upgrade(const struct iam_token *t, int64_t upgraded_ms)
{
    return upgraded_ms > 0 && t->issued_ms <= upgraded_ms && t->expires_ms > 0 &&
           t->expires_ms - IAM_SESSION_MS_MAX <= upgraded_ms && !t->owner_id.p && !t->source_identity.p &&
           !t->transitive;
}

/* With a NULL `public_key`, no signature is needed. */
static err_t open_envelope(const struct buf *envelope, const uint8_t key[IAM_KEY_BYTES],
                           const uint8_t *public_key, int64_t upgraded_ms, int64_t now_ms,
                           struct iam_token *ret)
{
    OWNED_BUF content = { 0 };
    err_t e = ERR_OK;

    if (!decrypt(key, envelope, &content))
        return ERR_MALFORMED;
    read_session(&content, ret);
    if (!ret->id.n || !ret->principal.n || !ret->role.n ||
        (public_key && !has_valid_signature(&content, public_key) &&
         !(*envelope->p == LEGACY && predates_upgrade(ret, upgraded_ms))))
        e = ERR_MALFORMED;
    else if (ret->expires_ms <= now_ms)
        e = ERR_STALE;
    if (e)
        iam_token_done(ret);
    return e;
}

err_t iam_token_redeem(struct str text, const struct iam_token_issuer *issuer, int64_t now_ms,
                       struct iam_token *ret)
{
    uint8_t secret[IAM_KEY_BYTES], key[IAM_KEY_BYTES], public_key[IAM_KEY_BYTES];
    OWNED_BUF envelope = { 0 };

    if (!read_envelope(text, &envelope))
        return ERR_MALFORMED;
    derive_content_secret(issuer, envelope.p + 1, secret);
    expand_content_key(secret, key);
    get_public_key(issuer, public_key);
    return open_envelope(&envelope, *envelope.p == LEGACY ? issuer->legacy_seal : key, public_key,
                         issuer->upgraded_ms, now_ms, ret);
}

static bool unwrap_content_key(const struct buf *envelope, const uint8_t current[IAM_KEY_BYTES],
                               const json_t *sessions, uint8_t ret[IAM_KEY_BYTES])
{
    const json_t *slot = json_object_get(sessions, "slot");
    json_int_t at = json_integer_value(slot);
    uint8_t listed[IAM_KEY_BYTES], secret[SLOT];
    unsigned long long generation = 0;
    struct str text;
    char name[24];

    for (int i = GENERATION_AT; i < SLOTS_AT; i++)
        generation = generation << 8 | envelope->p[i];
    (void)snprintf(name, sizeof(name), "%llu", generation);
    text = json_get_str(json_object_get(sessions, "seals"), name);
    if (!json_is_integer(slot) || at < 0 || at >= IAM_TOKEN_SLOTS || (text.p && !decode_key(text, listed)))
        return false;
    apply_pad(text.p ? listed : current, envelope->p + 1, envelope->p + SLOTS_AT + at * SLOT, secret);
    expand_content_key(secret, ret);
    return true;
}

err_t iam_token_verify(struct str text, const uint8_t seal[IAM_KEY_BYTES], const json_t *sessions,
                       int64_t now_ms, struct iam_token *ret)
{
    uint8_t key[IAM_KEY_BYTES], public_key[IAM_KEY_BYTES];
    OWNED_BUF envelope = { 0 };

    if (!read_envelope(text, &envelope))
        return ERR_MALFORMED;
    if (!sessions)
        return *envelope.p == LEGACY ? open_envelope(&envelope, seal, NULL, 0, now_ms, ret) : ERR_MALFORMED;
    if (!decode_key(json_get_str(sessions, "publicKey"), public_key) ||
        !(*envelope.p == LEGACY ? decode_key(json_get_str(sessions, "legacySeal"), key)
                                : unwrap_content_key(&envelope, seal, sessions, key)))
        return ERR_MALFORMED;
    return open_envelope(&envelope, key, public_key, json_get_int(sessions, "upgraded"), now_ms, ret);
}

err_t iam_token_open(struct str text, const uint8_t seal[IAM_KEY_BYTES], int64_t now_ms,
                     struct iam_token *ret)
{
    return iam_token_verify(text, seal, NULL, now_ms, ret);
}

void iam_token_done(struct iam_token *t)
{
    json_decref(t->root);
    t->root = NULL;
}

bool iam_token_is_owned_by(const struct iam_token *t, struct str id, int64_t created_ms)
{
    return t->owner_id.p ? str_eq(t->owner_id, id) : created_ms <= t->issued_ms;
}
