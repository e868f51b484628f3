#include "controlplane/store/trust/authority_trust.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "common/invariant.h"
#include "common/log.h"
#include "common/tls/tls_store.h"
#include "controlplane/store/authority.h"
#include "controlplane/store/certificate.h"

struct bundle {
    struct store *store;
    BIO *text;
    EVP_PKEY *key;
    struct tls_store **active; /* for each listed ACTIVE CA: its certificate, then its chain */
    unsigned active_n;
};

/* The CA's certificate, then those above it; NULL if it has none. */
static struct tls_store *read_chain(const json_t *authority)
{
    const char *own = json_string_value(json_object_get(authority, "certificate"));
    const char *chain = json_string_value(json_object_get(authority, "chain"));
    OWNED_MEM char *text = mem_printf("%s\n%s", own ? own : "", chain ? chain : "");
    struct tls_store *certificates = NULL;
    struct why reason;

    (void)tls_store_from_pem(str_of(text), NULL, NULL, &certificates, &reason);
    return certificates;
}

/* Whether `lower` is the CA `upper` or is below it. CRLs apply by name, so names are compared. */
static bool descends_from(const struct tls_store *lower, const struct tls_store *upper)
{
    const X509_NAME *name = X509_get_subject_name(upper->certificates[0]);

    for (unsigned i = 0; i < lower->n; i++)
        if (X509_NAME_cmp(X509_get_subject_name(lower->certificates[i]), name) == 0 ||
            X509_NAME_cmp(X509_get_issuer_name(lower->certificates[i]), name) == 0)
            return true;
    return false;
}

static bool is_related(const struct bundle *b, const struct tls_store *chain)
{
    for (unsigned i = 0; i < b->active_n; i++)
        if (descends_from(chain, b->active[i]) || descends_from(b->active[i], chain))
            return true;
    return false;
}

static void add_entry(X509_CRL *crl, const ASN1_INTEGER *serial)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);

    MUST(entry && epoch && X509_REVOKED_set_serialNumber(entry, (ASN1_INTEGER *)(uintptr_t)serial) &&
         X509_REVOKED_set_revocationDate(entry, epoch) && X509_CRL_add0_revoked(crl, entry));
    ASN1_TIME_free(epoch);
}

static void add_serial(X509_CRL *crl, const char *hex)
{
    BIGNUM *number = NULL;
    ASN1_INTEGER *serial = BN_hex2bn(&number, hex) ? BN_to_ASN1_INTEGER(number, NULL) : NULL;

    if (serial)
        add_entry(crl, serial);
    ASN1_INTEGER_free(serial);
    BN_free(number);
}

/* Takes over `crl`. */
static void put_crl(struct bundle *b, X509_CRL *crl, const X509_NAME *issuer)
{
    ASN1_TIME *epoch = ASN1_TIME_set(NULL, 0);

    MUST(epoch && X509_CRL_set_issuer_name(crl, issuer) && X509_CRL_set1_lastUpdate(crl, epoch) &&
         X509_CRL_sort(crl) && X509_CRL_sign(crl, b->key, NULL) && PEM_write_bio_X509_CRL(b->text, crl));
    ASN1_TIME_free(epoch);
    X509_CRL_free(crl);
}

static err_t put_revoked(struct bundle *b, const char *arn, const json_t *authority)
{
    OWNED(tls_store) chain = NULL;
    json_auto_t *serials = NULL;
    err_t e = store_revoked_serials(b->store, arn, &serials);

    if (json_array_size(serials))
        chain = read_chain(authority);
    if (chain && is_related(b, chain)) {
        X509_CRL *crl = X509_CRL_new();

        for (size_t i = 0; i < json_array_size(serials); i++)
            add_serial(crl, json_string_value(json_array_get(serials, i)));
        put_crl(b, crl, X509_get_subject_name(chain->certificates[0]));
    }
    return e;
}

static void put_suspension(struct bundle *b, const json_t *authority)
{
    OWNED(tls_store) chain = read_chain(authority);
    X509 *own = chain ? chain->certificates[0] : NULL;
    X509_CRL *crl;

    if (!own || X509_self_signed(own, 0) == 1 || !is_related(b, chain))
        return;
    for (unsigned i = 0; i < b->active_n; i++)
        if (X509_cmp(own, b->active[i]->certificates[0]) == 0)
            return; /* it was imported again under another ARN */
    crl = X509_CRL_new();
    add_entry(crl, X509_get0_serialNumber(own));
    put_crl(b, crl, X509_get_issuer_name(own));
}

/* It expired in 1970 and is not a CA. Either is enough to make its key useless. */
static void put_placeholder(struct bundle *b)
{
    static const unsigned char name[] = "klamm: no client CA is active";
    BASIC_CONSTRAINTS not_a_ca = { 0 };
    X509 *x = X509_new();

    MUST(x && X509_set_version(x, X509_VERSION_3) && ASN1_INTEGER_set(X509_get_serialNumber(x), 1) &&
         X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC, name, -1, -1, 0) &&
         X509_set_issuer_name(x, X509_get_subject_name(x)) && ASN1_TIME_set(X509_getm_notBefore(x), 0) &&
         ASN1_TIME_set(X509_getm_notAfter(x), 1) && X509_set_pubkey(x, b->key) &&
         X509_add1_ext_i2d(x, NID_basic_constraints, &not_a_ca, 1, X509V3_ADD_DEFAULT) == 1 &&
         X509_sign(x, b->key, NULL) && PEM_write_bio_X509(b->text, x));
    X509_free(x);
}

static void put_certificate(struct bundle *b, const char *cluster, const char *arn, int64_t now_ms)
{
    OWNED_MEM char *pem = NULL;
    struct why reason = { "" };
    struct tls_store *chain;

    if (authority_certificate(b->store, arn, now_ms, &pem, &reason)) {
        log_event(LOG_WARN, "authority_left_out", "cluster=%s reason=\"%s\"", cluster, reason.text);
        return;
    }
    chain = read_chain(store_document(b->store, DOCUMENT_AUTHORITY, arn));
    if (!chain)
        return;
    b->active[b->active_n++] = chain;
    MUST(BIO_puts(b->text, pem) > 0);
}

static err_t put_crls(struct bundle *b, const json_t *arns, int64_t now_ms)
{
    json_t *all = store_documents(b->store, DOCUMENT_AUTHORITY), *authority;
    const char *arn;

    for (size_t i = 0; i < json_array_size(arns); i++) {
        authority = json_object_get(all, json_string_value(json_array_get(arns, i)));
        if (authority && strcmp(authority_state(authority, now_ms), "ACTIVE") != 0)
            put_suspension(b, authority);
    }
    json_object_foreach (all, arn, authority) {
        err_t e = put_revoked(b, arn, authority);

        if (e)
            return e;
    }
    return ERR_OK;
}

void authority_trust_put(struct store *s, const char *cluster, const json_t *arns, int64_t now_ms,
                         struct buf *to)
{
    static const uint8_t seed[32];
    struct bundle b = { .store = s,
                        .text = BIO_new(BIO_s_mem()),
                        .key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, sizeof(seed)),
                        .active = mem_zero((json_array_size(arns) + 1) * sizeof(struct tls_store *)) };
    err_t e = ERR_OK;
    char *text = NULL;
    long n;

    INVARIANT(b.text && b.key);
    for (size_t i = 0; i < json_array_size(arns); i++)
        put_certificate(&b, cluster, json_string_value(json_array_get(arns, i)), now_ms);
    if (b.active_n)
        e = put_crls(&b, arns, now_ms);
    if (e) {
        log_event(LOG_ERROR, "revocations_unreadable",
                  "cluster=%s error=%s next=\"no client certificate is accepted\"", cluster, err_name(e));
        (void)BIO_reset(b.text);
    }
    if (e || !b.active_n)
        put_placeholder(&b);
    n = BIO_get_mem_data(b.text, &text);
    buf_put(to, text, (size_t)n);
    for (unsigned i = 0; i < b.active_n; i++)
        tls_store_free(b.active[i]);
    mem_free(b.active);
    EVP_PKEY_free(b.key);
    BIO_free(b.text);
}

void authority_trust_revoke(struct store *s, const char *arn, const char *certificate, int64_t now_ms,
                            const char *reason)
{
    store_revoke_certificate(s, certificate, now_ms, reason);
    /* Storing the document, though unchanged, makes klammd rebuild the brokers' truststores. */
    store_put_document(s, DOCUMENT_AUTHORITY, arn,
                       json_deep_copy(store_document(s, DOCUMENT_AUTHORITY, arn)));
}

void authority_trust_remove(struct store *s, const char *arn, int64_t now_ms)
{
    const json_t *authority = store_document(s, DOCUMENT_AUTHORITY, arn);
    const char *pem = json_string_value(json_object_get(authority, "certificate"));
    json_auto_t *revoked = NULL;

    if (pem && (store_revoked_serials(s, arn, &revoked) || json_array_size(revoked)))
        store_revoke_certificate_by_text(s, pem, now_ms, "CESSATION_OF_OPERATION");
    store_remove_certificates(s, arn);
    store_put_document(s, DOCUMENT_AUTHORITY, arn, NULL);
}
