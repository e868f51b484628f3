#include "broker/security/jwt.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>
#include <openssl/x509.h>

#include "common/base64.h"
#include "common/json.h"

enum { JSON_DEPTH_BYTES = 256 * 1024, KEYS_MAX = 256, KEY_BYTES_MAX = 1024 };

struct algorithm {
    const char *name, *kind; /* `kind`: kty of its keys */
    const EVP_MD *(*md)(void); /* NULL for EdDSA */
    const char *curve; /* of ES... */
    int half_n;        /* bytes of each half of an ES... signature */
    bool pss;
};

static const struct algorithm algorithms[] = {
    { "RS256", "RSA", EVP_sha256, NULL, 0, false },
    { "RS384", "RSA", EVP_sha384, NULL, 0, false },
    { "RS512", "RSA", EVP_sha512, NULL, 0, false },
    { "PS256", "RSA", EVP_sha256, NULL, 0, true },
    { "PS384", "RSA", EVP_sha384, NULL, 0, true },
    { "PS512", "RSA", EVP_sha512, NULL, 0, true },
    { "ES256", "EC", EVP_sha256, "P-256", 32, false },
    { "ES384", "EC", EVP_sha384, "P-384", 48, false },
    { "ES512", "EC", EVP_sha512, "P-521", 66, false },
    { "EdDSA", "OKP", NULL, NULL, 0, false },
};

struct key {
    EVP_PKEY *pkey;
    char *id;        /* kid; NULL: none */
    char *algorithm; /* alg; NULL: any of its kind */
    const char *kind;
    char curve[8];
    uint8_t fingerprint[SHA256_DIGEST_LENGTH];
};

/* The result of jwt_is_signed. If the token has a kid, it follows with its NUL. */
struct signer {
    uint8_t fingerprint[SHA256_DIGEST_LENGTH];
    uint8_t algorithm; /* index in `algorithms` */
};

struct jwks {
    struct key *keys;
    size_t n;
};

static json_t *read_part(struct str part)
{
    OWNED_BUF text = { 0 };
    json_t *v = NULL;

    if (part.n <= JSON_DEPTH_BYTES && base64url_read(part, &text))
        v = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, NULL);
    if (json_is_object(v))
        return v;
    json_decref(v);
    return NULL;
}

err_t jwt_read(struct str token, struct jwt *ret)
{
    const char *dot = token.n ? memchr(token.p, '.', token.n) : NULL;
    const char *last = token.n ? memrchr(token.p, '.', token.n) : NULL;

    *ret = (struct jwt){ 0 };
    if (!dot || dot == last || memchr(dot + 1, '.', (size_t)(last - dot - 1)))
        return ERR_MALFORMED;
    ret->signed_part = str_make(token.p, (size_t)(last - token.p));
    ret->header = read_part(str_make(token.p, (size_t)(dot - token.p)));
    ret->claims = read_part(str_make(dot + 1, (size_t)(last - dot - 1)));
    if (ret->header && ret->claims &&
        base64url_read(str_make(last + 1, token.n - ret->signed_part.n - 1), &ret->signature))
        return ERR_OK;
    jwt_done(ret);
    return ERR_MALFORMED;
}

void jwt_done(struct jwt *t)
{
    json_decref(t->header);
    json_decref(t->claims);
    buf_done(&t->signature);
    *t = (struct jwt){ 0 };
}

static bool read_number(const json_t *o, const char *name, struct buf *b)
{
    const char *text = json_get_text(o, name);

    return text && base64url_read(str_of(text), b) && b->n && b->n <= KEY_BYTES_MAX;
}

static EVP_PKEY *make(const char *kind, OSSL_PARAM_BLD *parts)
{
    EVP_PKEY_CTX *c = EVP_PKEY_CTX_new_from_name(NULL, kind, NULL);
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(parts);
    EVP_PKEY *key = NULL;

    if (!c || !params || EVP_PKEY_fromdata_init(c) != 1 ||
        EVP_PKEY_fromdata(c, &key, EVP_PKEY_PUBLIC_KEY, params) != 1)
        key = NULL;
    OSSL_PARAM_free(params);
    EVP_PKEY_CTX_free(c);
    return key;
}

static EVP_PKEY *rsa_key(const json_t *o)
{
    OWNED_BUF n = { 0 }, e = { 0 };
    OSSL_PARAM_BLD *parts = OSSL_PARAM_BLD_new();
    BIGNUM *bn = NULL, *be = NULL;
    EVP_PKEY *key = NULL;

    if (parts && read_number(o, "n", &n) && read_number(o, "e", &e)) {
        bn = BN_bin2bn(n.p, (int)n.n, NULL);
        be = BN_bin2bn(e.p, (int)e.n, NULL);
        if (bn && be && OSSL_PARAM_BLD_push_BN(parts, OSSL_PKEY_PARAM_RSA_N, bn) &&
            OSSL_PARAM_BLD_push_BN(parts, OSSL_PKEY_PARAM_RSA_E, be))
            key = make("RSA", parts);
    }
    BN_free(bn);
    BN_free(be);
    OSSL_PARAM_BLD_free(parts);
    return key;
}

static const struct algorithm *of_curve(const char *curve)
{
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++)
        if (curve && algorithms[i].curve && strcmp(algorithms[i].curve, curve) == 0)
            return &algorithms[i];
    return NULL;
}

/* An uncompressed point: 4, x, y, each as long as the curve's numbers. */
static EVP_PKEY *ec_key(const json_t *o, char ret_curve[8])
{
    const struct algorithm *a = of_curve(json_get_text(o, "crv"));
    OWNED_BUF x = { 0 }, y = { 0 }, point = { 0 };
    OSSL_PARAM_BLD *parts;
    EVP_PKEY *key = NULL;

    if (!a || !read_number(o, "x", &x) || !read_number(o, "y", &y) || x.n != (size_t)a->half_n ||
        y.n != x.n)
        return NULL;
    buf_put_u8(&point, 4);
    buf_put(&point, x.p, x.n);
    buf_put(&point, y.p, y.n);
    parts = OSSL_PARAM_BLD_new();
    if (parts && OSSL_PARAM_BLD_push_utf8_string(parts, OSSL_PKEY_PARAM_GROUP_NAME, a->curve, 0) &&
        OSSL_PARAM_BLD_push_octet_string(parts, OSSL_PKEY_PARAM_PUB_KEY, point.p, point.n))
        key = make("EC", parts);
    OSSL_PARAM_BLD_free(parts);
    memcpy(ret_curve, a->curve, strlen(a->curve) + 1);
    return key;
}

static EVP_PKEY *read_edwards_key(const json_t *o)
{
    const char *curve = json_get_text(o, "crv");
    OWNED_BUF x = { 0 };

    if (!curve || (strcmp(curve, "Ed25519") != 0 && strcmp(curve, "Ed448") != 0) || !read_number(o, "x", &x))
        return NULL;
    return EVP_PKEY_new_raw_public_key_ex(NULL, curve, NULL, x.p, x.n);
}

static bool may_verify(const json_t *o)
{
    const json_t *operations = json_object_get(o, "key_ops"), *one;
    const char *use = json_get_text(o, "use");
    size_t i;

    if (use && strcmp(use, "sig") != 0)
        return false;
    json_array_foreach(operations, i, one)
        if (json_is_string(one) && strcmp(json_string_value(one), "verify") == 0)
            return true;
    return !operations || json_is_null(operations);
}

/* RFC 7517, 4.7. As in Apache Kafka, the certificate's issuer and dates are not checked. */
static bool matches_certificate(const json_t *o, const EVP_PKEY *key)
{
    const char *text = json_string_value(json_array_get(json_object_get(o, "x5c"), 0));
    OWNED_BUF compact = { 0 }, der = { 0 };
    X509 *certificate = NULL;
    const uint8_t *at;
    bool same;

    if (!text)
        return true;
    for (; *text; text++) /* some issuers keep the line breaks of PEM */
        if ((unsigned char)*text > ' ')
            buf_put_u8(&compact, (uint8_t)*text);
    if (base64_read(str_of(buf_text(&compact)), &der) && der.n) {
        at = der.p;
        certificate = d2i_X509(NULL, &at, (long)der.n);
    }
    same = certificate && X509_get0_pubkey(certificate) &&
           EVP_PKEY_eq(X509_get0_pubkey(certificate), key) == 1;
    X509_free(certificate);
    return same;
}

static bool set_fingerprint(struct key *key)
{
    uint8_t *der = NULL;
    int n = i2d_PUBKEY(key->pkey, &der);
    bool ok = n > 0 && EVP_Digest(der, (size_t)n, key->fingerprint, NULL, EVP_sha256(), NULL) == 1;

    OPENSSL_free(der);
    return ok;
}

static void add(struct jwks *k, const json_t *o)
{
    const char *kind = json_get_text(o, "kty");
    struct key key = { 0 };

    if (!kind || k->n == KEYS_MAX || !may_verify(o))
        return;
    if (strcmp(kind, "RSA") == 0) {
        key.kind = "RSA";
        key.pkey = rsa_key(o);
    } else if (strcmp(kind, "EC") == 0) {
        key.kind = "EC";
        key.pkey = ec_key(o, key.curve);
    } else if (strcmp(kind, "OKP") == 0) {
        key.kind = "OKP";
        key.pkey = read_edwards_key(o);
    }
    if (!key.pkey || !matches_certificate(o, key.pkey) || !set_fingerprint(&key)) {
        EVP_PKEY_free(key.pkey);
        ERR_clear_error();
        return;
    }
    key.id = json_get_text(o, "kid") ? mem_strdup(json_get_text(o, "kid")) : NULL;
    key.algorithm = json_get_text(o, "alg") ? mem_strdup(json_get_text(o, "alg")) : NULL;
    k->keys = mem_resize_array(k->keys, k->n + 1, sizeof(key));
    k->keys[k->n++] = key;
}

err_t jwks_parse(struct str json, struct jwks **ret, struct why *reterr)
{
    json_error_t error;
    json_t *v = json_loadb(json.p ? json.p : "", json.n, 0, &error);
    const json_t *keys = json_object_get(v, "keys"), *one;
    struct jwks *k;
    size_t i;

    if (!json_is_array(keys)) {
        json_decref(v);
        return why(reterr, ERR_INVALID, "not a valid JSON Web Key Set: %s",
                   v ? "the \"keys\" array is missing" : error.text);
    }
    k = mem_new(struct jwks);
    json_array_foreach(keys, i, one) add(k, one);
    json_decref(v);
    *ret = k;
    return ERR_OK;
}

struct jwks *jwks_free(struct jwks *k)
{
    if (!k)
        return NULL;
    for (size_t i = 0; i < k->n; i++) {
        EVP_PKEY_free(k->keys[i].pkey);
        mem_free(k->keys[i].id);
        mem_free(k->keys[i].algorithm);
    }
    mem_free(k->keys);
    mem_free(k);
    return NULL;
}

size_t jwks_count(const struct jwks *k)
{
    return k->n;
}

/* Tokens have both numbers side by side, OpenSSL wants them in DER. */
static bool to_der(const struct algorithm *a, const struct buf *signature, struct buf *ret)
{
    ECDSA_SIG *s;
    BIGNUM *x, *y;
    uint8_t *der = NULL;
    int n = -1;

    if (signature->n != 2 * (size_t)a->half_n)
        return false;
    s = ECDSA_SIG_new();
    x = BN_bin2bn(signature->p, a->half_n, NULL);
    y = BN_bin2bn(signature->p + a->half_n, a->half_n, NULL);
    if (s && x && y && ECDSA_SIG_set0(s, x, y))
        n = i2d_ECDSA_SIG(s, &der);
    if (n > 0)
        buf_put(ret, der, (size_t)n);
    OPENSSL_free(der);
    ECDSA_SIG_free(s);
    return n > 0;
}

static bool verifies(const struct algorithm *a, EVP_PKEY *key, const struct buf *signature,
                     struct str text)
{
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    EVP_PKEY_CTX *k;
    bool ok = c && EVP_DigestVerifyInit(c, &k, a->md ? a->md() : NULL, NULL, key) == 1;

    if (ok && a->pss)
        ok = EVP_PKEY_CTX_set_rsa_padding(k, RSA_PKCS1_PSS_PADDING) == 1 &&
             EVP_PKEY_CTX_set_rsa_pss_saltlen(k, RSA_PSS_SALTLEN_DIGEST) == 1;
    ok =
        ok && EVP_DigestVerify(c, signature->p, signature->n, (const uint8_t *)text.p, text.n) == 1;
    EVP_MD_CTX_free(c);
    return ok;
}

static bool fits(const struct key *k, const struct algorithm *a, const char *id)
{
    return strcmp(k->kind, a->kind) == 0 && (!a->curve || strcmp(a->curve, k->curve) == 0) &&
           (!k->algorithm || strcmp(k->algorithm, a->name) == 0) &&
           (!id || (k->id && strcmp(k->id, id) == 0));
}

static void put_signer(struct buf *b, const struct key *k, const struct algorithm *a, const char *id)
{
    struct signer s = { .algorithm = (uint8_t)(a - algorithms) };

    memcpy(s.fingerprint, k->fingerprint, sizeof(s.fingerprint));
    buf_put(b, &s, sizeof(s));
    if (id)
        buf_put(b, id, strlen(id) + 1);
}

bool jwks_has_signer(const struct jwks *k, struct slice signer)
{
    const struct signer *s = (const struct signer *)signer.p;
    const char *id = signer.n > sizeof(*s) ? (const char *)(s + 1) : NULL;

    for (size_t i = 0; i < k->n; i++)
        if (memcmp(k->keys[i].fingerprint, s->fingerprint, sizeof(s->fingerprint)) == 0 &&
            fits(&k->keys[i], &algorithms[s->algorithm], id))
            return true;
    return false;
}

bool jwt_is_signed(const struct jwt *t, const struct jwks *k, struct buf *ret_signer)
{
    const char *name = json_get_text(t->header, "alg"), *id = json_get_text(t->header, "kid");
    const struct algorithm *a = NULL;
    OWNED_BUF der = { 0 };
    const struct buf *signature = &t->signature;

    for (size_t i = 0; i < ARRAY_LEN(algorithms) && name; i++)
        if (strcmp(algorithms[i].name, name) == 0)
            a = &algorithms[i];
    /* RFC 7515: who does not know what a header declares critical must not take the token. */
    if (!a || !signature->n || json_object_get(t->header, "crit"))
        return false;
    if (a->curve && !to_der(a, signature, &der))
        return false;
    if (a->curve)
        signature = &der;
    for (size_t i = 0; i < k->n; i++)
        if (fits(&k->keys[i], a, id) && verifies(a, k->keys[i].pkey, signature, t->signed_part)) {
            if (ret_signer)
                put_signer(ret_signer, &k->keys[i], a, id);
            return true;
        }
    return false;
}
