#include "controlplane/fleet/security/x509.h"

#include <time.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "common/hex.h"
#include "common/invariant.h"
#include "common/mem.h"
#include "common/rng.h"

/* 2026-01-01: it is later than that, whatever a clock says. */
static const time_t WRITTEN_S = 1767225600;

static char *bio_text(BIO *b)
{
    char *p;
    long n = BIO_get_mem_data(b, &p);

    return mem_strndup(p, (size_t)n);
}

char *x509_pem(X509 *x)
{
    BIO *b = BIO_new(BIO_s_mem());
    char *text;

    PEM_write_bio_X509(b, x);
    text = bio_text(b);
    BIO_free(b);
    return text;
}

char *x509_key_pem(EVP_PKEY *key)
{
    BIO *b = BIO_new(BIO_s_mem());
    char *text;

    PEM_write_bio_PrivateKey(b, key, NULL, NULL, 0, NULL, NULL);
    text = bio_text(b);
    BIO_free(b);
    return text;
}

void x509_extend(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509_EXTENSION *extension;

    X509V3_set_ctx(&context, issuer, x, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    if (extension)
        X509_add_ext(x, extension, -1);
    X509_EXTENSION_free(extension);
}

/* What strict verifiers want of every certificate (RFC 5280): whose key it is and who has signed
 * it. */
void x509_identify(X509 *x, X509 *issuer, bool is_authority)
{
    x509_extend(x, issuer, NID_basic_constraints,
                is_authority ? "critical,CA:TRUE" : "critical,CA:FALSE");
    x509_extend(x, issuer, NID_key_usage,
                is_authority ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature");
    x509_extend(x, issuer, NID_subject_key_identifier, "hash");
    if (!is_authority)
        x509_extend(x, issuer, NID_authority_key_identifier, "keyid:always");
}

/* A machine without a clock of its own begins in 1970 and learns the time later: what is made until
 * then must not have expired by then. */
static time_t end_after(int64_t lifetime_s)
{
    time_t now = time(NULL);

    return (now < WRITTEN_S ? WRITTEN_S : now) + (time_t)lifetime_s;
}

/* A certificate with a random serial, valid from so long ago: clocks differ, and are set. */
X509 *x509_new(const char *name, EVP_PKEY *key, int64_t back_s, int64_t lifetime_s)
{
    X509 *x = X509_new();
    uint8_t serial[16];
    BIGNUM *n;

    rng_system(serial, sizeof(serial));
    serial[0] &= 0x7f;
    n = BN_bin2bn(serial, sizeof(serial), NULL);
    BN_to_ASN1_INTEGER(n, X509_get_serialNumber(x));
    BN_free(n);
    X509_set_version(x, 2);
    X509_gmtime_adj(X509_getm_notBefore(x), (long)-back_s);
    ASN1_TIME_set(X509_getm_notAfter(x), end_after(lifetime_s));
    X509_set_pubkey(x, key);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC, (const uint8_t *)name,
                               -1, -1, 0);
    return x;
}

void x509_sign(X509 *x, X509 *issuer, EVP_PKEY *key)
{
    X509_set_issuer_name(x, X509_get_subject_name(issuer));
    X509_sign(x, key, EVP_sha256());
}

X509 *x509_parse(const char *pem)
{
    BIO *b = BIO_new_mem_buf(pem ? pem : "", -1);
    X509 *x = PEM_read_bio_X509(b, NULL, NULL, NULL);

    BIO_free(b);
    ERR_clear_error();
    return x;
}

int64_t x509_expires_ms(const X509 *x)
{
    struct tm tm;

    return ASN1_TIME_to_tm(X509_get0_notAfter(x), &tm) == 1 ? (int64_t)timegm(&tm) * 1000 : 0;
}

bool x509_is_valid_now(const X509 *x)
{
    return X509_cmp_current_time(X509_get0_notBefore(x)) < 0 &&
           X509_cmp_current_time(X509_get0_notAfter(x)) > 0;
}

void x509_hash_bytes(const void *p, size_t n, char ret[X509_HASH_BYTES])
{
    uint8_t digest[32];

    MUST(EVP_Digest(p, n, digest, NULL, EVP_sha256(), NULL));
    hex_encode(digest, sizeof(digest), ret);
}

static void hash_der(uint8_t *der, int n, char ret[X509_HASH_BYTES])
{
    INVARIANT(n > 0);
    x509_hash_bytes(der, (size_t)n, ret);
    OPENSSL_free(der);
}

void x509_hash_key(const EVP_PKEY *key, char ret[X509_HASH_BYTES])
{
    uint8_t *der = NULL;
    int n = i2d_PUBKEY(key, &der);

    hash_der(der, n, ret);
}

void x509_hash_certificate(const X509 *x, char ret[X509_HASH_BYTES])
{
    uint8_t *der = NULL;
    int n = i2d_X509(x, &der);

    hash_der(der, n, ret);
}
