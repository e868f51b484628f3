#include "controlplane/store/seal.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/pem.h>
#include <string.h>

#include "common/base64.h"
#include "common/fs.h"
#include "common/invariant.h"
#include "common/mem.h"
#include "common/rng.h"

enum { NONCE_BYTES = 12, TAG_BYTES = 16, PEM_BYTES_MAX = 65536 };

/* The number that makes the key private; nothing when there is none. */
static void secret_of(const char *pem, struct buf *ret)
{
    static const char *const names[] = { OSSL_PKEY_PARAM_PRIV_KEY, OSSL_PKEY_PARAM_RSA_D };
    BIO *b = BIO_new_mem_buf(pem, -1);
    char no_passphrase[] = "";
    EVP_PKEY *key = PEM_read_bio_PrivateKey(b, NULL, NULL, no_passphrase);
    BIGNUM *n = NULL;

    for (unsigned i = 0; key && !n && i < ARRAY_LEN(names); i++)
        (void)EVP_PKEY_get_bn_param(key, names[i], &n);
    if (n)
        ret->n = (size_t)BN_bn2bin(n, buf_reserve(ret, (size_t)BN_num_bytes(n)));
    BN_clear_free(n);
    EVP_PKEY_free(key);
    BIO_free(b);
}

static bool derive(const struct buf *secret, uint8_t ret[SEAL_KEY_BYTES])
{
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
    EVP_KDF_CTX *x = EVP_KDF_CTX_new(kdf);
    char digest[] = "SHA256", info[] = "klammd seals";
    OSSL_PARAM params[] = {
        OSSL_PARAM_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, sizeof(digest) - 1),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_KEY, secret->p, secret->n),
        OSSL_PARAM_octet_string(OSSL_KDF_PARAM_INFO, info, sizeof(info) - 1), OSSL_PARAM_END
    };
    bool good = EVP_KDF_derive(x, ret, SEAL_KEY_BYTES, params) > 0;

    EVP_KDF_CTX_free(x);
    EVP_KDF_free(kdf);
    return good;
}

static bool read_stored_key(const char *pem, uint8_t ret[SEAL_KEY_BYTES])
{
    BIO *b = BIO_new_mem_buf(pem, -1);
    char no_passphrase[] = "";
    uint8_t *key = NULL;
    long n = 0;
    bool good =
        PEM_bytes_read_bio(&key, &n, NULL, SEAL_PEM_LABEL, b, NULL, no_passphrase) && n == SEAL_KEY_BYTES;

    if (good)
        memcpy(ret, key, SEAL_KEY_BYTES);
    OPENSSL_clear_free(key, (size_t)n);
    BIO_free(b);
    return good;
}

bool seal_parse_key(const char *pem, uint8_t ret[SEAL_KEY_BYTES])
{
    OWNED_BUF secret = { 0 };
    bool good;

    if (strstr(pem, SEAL_PEM_LABEL))
        return read_stored_key(pem, ret);
    secret_of(pem, &secret);
    good = secret.n && derive(&secret, ret);
    OPENSSL_cleanse(secret.p, secret.n);
    return good;
}

char *seal_print_key(const char *pem)
{
    uint8_t key[SEAL_KEY_BYTES];
    OWNED_BUF text = { 0 };

    if (!seal_parse_key(pem, key))
        return NULL;
    buf_put_text(&text, "-----BEGIN " SEAL_PEM_LABEL "-----\n");
    base64_put(&text, slice_make(key, sizeof(key)));
    buf_put_text(&text, "\n-----END " SEAL_PEM_LABEL "-----\n");
    OPENSSL_cleanse(key, sizeof(key));
    return mem_strdup(buf_text(&text));
}

err_t seal_key(const char *data_dir, uint8_t ret[SEAL_KEY_BYTES], struct why *reterr)
{
    /* OpenSSL takes milliseconds to parse a private key, and every cluster needs this one at a start. */
    static _Thread_local struct {
        uint8_t digest[SHA256_DIGEST_LENGTH], key[SEAL_KEY_BYTES];
    } last;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    OWNED_MEM char *path = mem_printf("%s/pki/ca.key", data_dir);
    OWNED_BUF pem = { 0 };
    err_t e = fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &pem);

    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    MUST(EVP_Digest(pem.p, pem.n, digest, NULL, EVP_sha256(), NULL));
    if (memcmp(digest, last.digest, sizeof(digest)) == 0 || seal_parse_key(buf_text(&pem), last.key)) {
        memcpy(last.digest, digest, sizeof(digest));
        memcpy(ret, last.key, SEAL_KEY_BYTES);
    } else {
        memset(&last, 0, sizeof(last));
        e = why(reterr, ERR_INVALID, "%s: does not contain a private key", path);
    }
    OPENSSL_cleanse(pem.p, pem.n);
    return e;
}

void seal_derive(const uint8_t key[SEAL_KEY_BYTES], struct str purpose, uint8_t ret[SEAL_KEY_BYTES])
{
    unsigned n = 0;

    MUST(HMAC(EVP_sha256(), key, SEAL_KEY_BYTES, (const uint8_t *)purpose.p, purpose.n, ret, &n) &&
         n == SEAL_KEY_BYTES);
}

void seal_bytes(const uint8_t key[SEAL_KEY_BYTES], const char *name, struct slice plain, struct buf *ret)
{
    EVP_CIPHER_CTX *x = EVP_CIPHER_CTX_new();
    uint8_t *p = buf_reserve(ret, NONCE_BYTES + plain.n + TAG_BYTES);
    int n = 0;
    bool good;

    rng_system(p, NONCE_BYTES);
    good = EVP_EncryptInit_ex2(x, EVP_aes_256_gcm(), key, p, NULL) &&
           EVP_EncryptUpdate(x, NULL, &n, (const uint8_t *)name, (int)strlen(name)) &&
           EVP_EncryptUpdate(x, p + NONCE_BYTES, &n, plain.p, (int)plain.n) &&
           EVP_EncryptFinal_ex(x, p + NONCE_BYTES + plain.n, &n) &&
           EVP_CIPHER_CTX_ctrl(x, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, p + NONCE_BYTES + plain.n);
    EVP_CIPHER_CTX_free(x);
    INVARIANT(good); /* a cipher that every OpenSSL has, with sizes that fit */
    ret->n += NONCE_BYTES + plain.n + TAG_BYTES;
}

char *seal(const uint8_t key[SEAL_KEY_BYTES], const char *name, struct slice plain)
{
    OWNED_BUF b = { 0 };
    OWNED_BUF text = { 0 };

    seal_bytes(key, name, plain, &b);
    base64_put(&text, buf_slice(&b));
    return mem_strndup((char *)text.p, text.n);
}

err_t seal_break_bytes(const uint8_t key[SEAL_KEY_BYTES], const char *name, struct slice sealed,
                       struct buf *ret)
{
    uint8_t tag[TAG_BYTES], *out;
    EVP_CIPHER_CTX *x;
    size_t plain_n;
    int n = 0;
    bool good;

    if (sealed.n < NONCE_BYTES + TAG_BYTES)
        return ERR_CORRUPT;
    plain_n = sealed.n - NONCE_BYTES - TAG_BYTES;
    memcpy(tag, sealed.p + NONCE_BYTES + plain_n, TAG_BYTES);
    out = buf_reserve(ret, plain_n + 1);
    x = EVP_CIPHER_CTX_new();
    good = EVP_DecryptInit_ex2(x, EVP_aes_256_gcm(), key, sealed.p, NULL) &&
           EVP_DecryptUpdate(x, NULL, &n, (const uint8_t *)name, (int)strlen(name)) &&
           EVP_DecryptUpdate(x, out, &n, sealed.p + NONCE_BYTES, (int)plain_n) &&
           EVP_CIPHER_CTX_ctrl(x, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag) &&
           EVP_DecryptFinal_ex(x, out + plain_n, &n) > 0;
    EVP_CIPHER_CTX_free(x);
    if (!good)
        return ERR_CORRUPT;
    ret->n += plain_n;
    return ERR_OK;
}

err_t seal_break(const uint8_t key[SEAL_KEY_BYTES], const char *name, const char *sealed,
                 struct buf *ret)
{
    OWNED_BUF b = { 0 };

    return base64_read(str_of(sealed), &b) ? seal_break_bytes(key, name, buf_slice(&b), ret) : ERR_CORRUPT;
}
