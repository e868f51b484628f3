#include "tests/lib/certificates.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "tests/lib/test.h"

enum { DAY_SECONDS = 86400 };

static void name(X509_NAME *to, const char *subject)
{
    OWNED_MEM char *copy = mem_strdup(subject);

    for (char *next = copy, *item; (item = strsep(&next, ","));) {
        char *value = strchr(item, '=');

        assert_non_null(value);
        *value++ = '\0';
        assert_true(X509_NAME_add_entry_by_txt(to, item, MBSTRING_UTF8, (const unsigned char *)value,
                                               -1, -1, 0));
    }
}

static void extend(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509_EXTENSION *e;

    X509V3_set_ctx(&ctx, issuer, x, NULL, NULL, 0);
    e = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    assert_non_null(e);
    assert_true(X509_add_ext(x, e, -1));
    X509_EXTENSION_free(e);
}

struct certificate certificate_new(const char *subject, const char *names, int days,
                                   const struct certificate *issuer)
{
    static long serial;
    struct certificate c = { EVP_EC_gen("P-256"), X509_new() };
    const struct certificate *by = issuer ? issuer : &c;

    assert_true(c.key && c.x);
    assert_true(X509_set_version(c.x, X509_VERSION_3));
    ASN1_INTEGER_set(X509_get_serialNumber(c.x), ++serial);
    X509_gmtime_adj(X509_getm_notBefore(c.x), -DAY_SECONDS);
    X509_gmtime_adj(X509_getm_notAfter(c.x), days * DAY_SECONDS);
    name(X509_get_subject_name(c.x), subject);
    assert_true(X509_set_issuer_name(c.x, X509_get_subject_name(by->x)));
    assert_true(X509_set_pubkey(c.x, c.key));
    extend(c.x, by->x, NID_basic_constraints, issuer ? "CA:FALSE" : "critical,CA:TRUE");
    if (names)
        extend(c.x, by->x, NID_subject_alt_name, names);
    assert_true(X509_sign(c.x, by->key, EVP_sha256()));
    return c;
}

void certificate_done(struct certificate *c)
{
    EVP_PKEY_free(c->key);
    X509_free(c->x);
    *c = (struct certificate){ 0 };
}

static char *text_of(BIO *b)
{
    char *p;
    long n = BIO_get_mem_data(b, &p);
    char *ret = mem_strndup(p, (size_t)n);

    BIO_free(b);
    return ret;
}

char *certificate_text(const struct certificate *c)
{
    BIO *b = BIO_new(BIO_s_mem());

    assert_true(PEM_write_bio_X509(b, c->x));
    return text_of(b);
}

char *certificate_key_text(const struct certificate *c, const char *password)
{
    BIO *b = BIO_new(BIO_s_mem());

    assert_true(PEM_write_bio_PKCS8PrivateKey(b, c->key, password ? EVP_aes_128_cbc() : NULL, password,
                                              password ? (int)strlen(password) : 0, NULL, NULL));
    return text_of(b);
}

SSL_CTX *certificate_context(const struct certificate *own, const struct certificate *authority,
                             bool server, enum tls_peer peer, const char *protocols)
{
    struct tls_store mine = { .key = own ? own->key : NULL,
                              .certificates = own ? (X509 *[]){ own->x } : NULL,
                              .n = own ? 1 : 0 };
    struct tls_store trusted = { .certificates = (X509 *[]){ authority->x }, .n = 1 };
    struct tls_options o = { .server = server, .own = own ? &mine : NULL, .trusted = &trusted,
                             .peer = peer, .protocols = protocols };
    struct why reason = { "" };
    SSL_CTX *c = NULL;

    if (tls_context_new(&o, &c, &reason))
        fail_msg("%s", reason.text);
    return c;
}
