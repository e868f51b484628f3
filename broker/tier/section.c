#include "broker/tier/section.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>
#include <xxhash.h>
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#define XXH_DISPATCH_DISABLE_REPLACE
#include <xxh_x86dispatch.h> /* selects the widest vector instructions at run time */
/* Some builds of the library have the header but not its functions, such as Debian's static one. */
#pragma weak XXH3_128bits_withSeed_dispatch
#define HASH_128 (XXH3_128bits_withSeed_dispatch ? XXH3_128bits_withSeed_dispatch : XXH3_128bits_withSeed)
#else
#define HASH_128 XXH3_128bits_withSeed
#endif

#include "common/endian.h"

enum { NONCE_BYTES = 12 };

static XXH128_canonical_t compute_checksum(const struct section_id *id, const uint8_t *p, size_t n)
{
    uint64_t seed = XXH3_64bits_withSeed(id->object_key, strlen(id->object_key), id->number);
    XXH128_canonical_t sum;

    XXH128_canonicalFromHash(&sum, HASH_128(p, n, seed));
    return sum;
}

/* Each object has its own key, so the section number is a sufficient nonce. */
static EVP_CIPHER_CTX *begin_cipher(const struct section_id *id, bool encrypts)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    uint8_t key[SECTION_KEY_BYTES], nonce[NONCE_BYTES] = { 0 };
    bool ok;

    be32_put(nonce + NONCE_BYTES - sizeof(uint32_t), id->number);
    ok = c &&
         HMAC(EVP_sha256(), id->data_key, SECTION_KEY_BYTES, (const uint8_t *)id->object_key,
              strlen(id->object_key), key, NULL) &&
         EVP_CipherInit_ex(c, EVP_aes_256_gcm(), NULL, key, nonce, encrypts);
    OPENSSL_cleanse(key, sizeof(key));
    if (ok)
        return c;
    EVP_CIPHER_CTX_free(c);
    return NULL;
}

static err_t run_cipher(const struct section_id *id, bool encrypts, uint8_t *p, size_t n)
{
    EVP_CIPHER_CTX *c;
    int written;
    bool ok;

    if (n > INT_MAX)
        return ERR_TOO_LARGE;
    c = begin_cipher(id, encrypts);
    if (!c)
        return ERR_NOMEM;
    ok = EVP_CipherUpdate(c, p, &written, p, (int)n) &&
         (encrypts || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_TAG, SECTION_TAG_BYTES, p + n) > 0) &&
         EVP_CipherFinal_ex(c, p + n, &written) > 0 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_GET_TAG, SECTION_TAG_BYTES, p + n) > 0);
    EVP_CIPHER_CTX_free(c);
    if (ok)
        return ERR_OK;
    return encrypts ? ERR_NOMEM : ERR_CORRUPT;
}

err_t section_seal(const struct section_id *id, uint8_t *p, size_t n)
{
    if (id->data_key)
        return run_cipher(id, true, p, n);
    memcpy(p + n, compute_checksum(id, p, n).digest, SECTION_TAG_BYTES);
    return ERR_OK;
}

err_t section_open(const struct section_id *id, uint8_t *p, size_t n)
{
    if (id->data_key)
        return run_cipher(id, false, p, n);
    return memcmp(p + n, compute_checksum(id, p, n).digest, SECTION_TAG_BYTES) != 0 ? ERR_CORRUPT : ERR_OK;
}
