#include <openssl/pem.h>

#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/pca/pca.h"

enum { CERTIFICATE_BYTES_MAX = 32768, CHAIN_BYTES_MAX = 2097152 };

X509 *pca_parse(const char *pem)
{
    BIO *b = BIO_new_mem_buf(pem, -1);
    X509 *x = PEM_read_bio_X509(b, NULL, NULL, NULL);

    BIO_free(b);
    return x;
}

static void unfit(struct call *c, const char *arn)
{
    pca_unfit(c,
              "The certificate authority %s is not in the correct state to have a certificate "
              "signing request.",
              arn);
}

void pca_get_csr(struct call *c)
{
    const char *arn = pca_find(c, PCA_ARN);
    const json_t *csr = arn ? json_object_get(document_find(c, arn), "csr") : NULL;

    if (!arn)
        return;
    if (pca_is(c, arn, "CREATING"))
        target_refuse(
            c, "RequestInProgressException",
            "The request to create certificate authority is still in progress. Try again later.");
    else if (!csr || pca_is(c, arn, "DELETED"))
        unfit(c, arn);
    else
        c->answer = json_pack("{s:O}", "Csr", csr);
}

/* As they were imported: Terraform compares them with its configuration. */
void pca_get_own(struct call *c)
{
    const char *arn = pca_find(c, PCA_ARN);
    json_t *given = arn ? json_object_get(document_find(c, arn), "given") : NULL;

    if (arn && (!given || pca_is(c, arn, "DELETED")))
        unfit(c, arn);
    if (call_refused(c))
        return;
    c->answer = json_pack("{s:O}", "Certificate", json_object_get(given, "certificate"));
    if (*json_get_text_or_empty(given, "chain"))
        json_object_set(c->answer, "CertificateChain", json_object_get(given, "chain"));
}

/* --- import --- */

json_t *pca_certified(X509 *own, const struct tls_store *chain)
{
    OWNED_MEM char *serial = x509_serial(own, true);
    OWNED_BUF first = { 0 }, others = { 0 };

    x509_put_pem(&first, own);
    for (unsigned i = 0; i < chain->n; i++)
        x509_put_pem(&others, chain->certificates[i]);
    return json_pack("{s:s, s:s, s:s, s:I, s:I}", "certificate", buf_text(&first), "chain",
                     buf_text(&others), "serial", serial, "notBeforeMs",
                     (json_int_t)x509_since_s(own) * 1000, "notAfterMs",
                     (json_int_t)x509_until_s(own) * 1000);
}

/* The public key of the authority: that of its request or, when it came without one, of its
 * certificate. */
static EVP_PKEY *public_key(const json_t *a)
{
    const char *csr = json_get_text_or_empty(a, "csr");
    struct why reason;
    X509_REQ *r = *csr ? x509_read_request(slice_make(csr, strlen(csr)), &reason) : NULL;
    X509 *x = r ? NULL : pca_parse(json_get_text_or_empty(a, "certificate"));
    EVP_PKEY *key = r ? X509_REQ_get_pubkey(r) : x ? X509_get_pubkey(x) : NULL;

    X509_REQ_free(r);
    X509_free(x);
    return key;
}

/* The authority's own certificate out of all that were sent; NULL: refused. Borrowed. */
static X509 *own_of(struct call *c, const json_t *a, const struct tls_store *all)
{
    EVP_PKEY *key = public_key(a);
    X509 *own = NULL;

    for (unsigned i = 0; i < all->n && !own; i++)
        if (key && EVP_PKEY_eq(X509_get0_pubkey(all->certificates[i]), key) == 1)
            own = all->certificates[i];
    EVP_PKEY_free(key);
    if (!own)
        target_refuse(c, "CertificateMismatchException",
                      "The certificate's public key does not match the certificate authority's key.");
    return own;
}

static void check_own(struct call *c, const json_t *a, X509 *own)
{
    bool root = strcmp(json_get_text_or_empty(a, "type"), "ROOT") == 0;

    if (!x509_is_authority(own))
        target_refuse(c, "MalformedCertificateException",
                      "Malformed certificate. A CA certificate must have the basic constraint CA:TRUE and "
                      "the key usage keyCertSign.");
    if (x509_until_s(own) * 1000 <= c->now_ms)
        target_refuse(c, "MalformedCertificateException", "Malformed certificate. It has expired.");
    if (root && !x509_is_own(own))
        target_refuse(c, "InvalidRequestException",
                      "Only a self-signed certificate can be imported as a root CA.");
    if (!root && x509_is_own(own))
        target_refuse(c, "InvalidRequestException",
                      "A self-signed certificate cannot be imported as a subordinate CA.");
}

static bool has_certificate(const struct buf *text)
{
    OWNED(tls_store) s = NULL;
    struct why reason;

    return !tls_store_from_pem(str_make((char *)text->p, text->n), NULL, NULL, &s, &reason);
}

/* Both texts as one; in any order, and with the authority's own twice. */
static struct tls_store *read_all(struct call *c, const struct buf *certificate,
                                  const struct buf *chain)
{
    struct tls_store *all = NULL;
    OWNED_BUF text = { 0 };
    struct why reason;

    buf_put(&text, certificate->p, certificate->n);
    buf_put_text(&text, "\n");
    buf_put(&text, chain->p, chain->n);
    if (!has_certificate(certificate) ||
        tls_store_from_pem(str_make((char *)text.p, text.n), NULL, NULL, &all, &reason))
        target_refuse(c, "MalformedCertificateException", "Malformed certificate.");
    return all;
}

/* Texts that are not UTF-8 (an editor's UTF-16, a name before the block) are told as klammd writes
 * them. */
static json_t *as_given(const struct buf *certificate, const struct buf *chain,
                        const json_t *members)
{
    json_t *first = json_stringn((const char *)certificate->p, certificate->n),
           *others = chain->n ? json_stringn((const char *)chain->p, chain->n) : NULL,
           *ret = json_object();

    json_object_set_new(ret, "certificate",
                        first ? first : json_copy(json_object_get(members, "certificate")));
    if (chain->n)
        json_object_set_new(ret, "chain",
                            others ? others : json_copy(json_object_get(members, "chain")));
    return ret;
}

static void keep(struct call *c, const char *arn, json_t *members)
{
    json_object_set_new(members, "changed", json_integer(c->now_ms));
    if (!pca_is(c, arn, "DISABLED"))
        json_object_set_new(members, "state", json_string("ACTIVE"));
    pca_change(c, arn, members);
    log_event(LOG_INFO, "authority_certified", "arn=%s", arn);
}

static void take(struct call *c, const char *arn, const struct buf *certificate,
                 const struct buf *chain)
{
    const json_t *a = document_find(c, arn);
    OWNED(tls_store) all = read_all(c, certificate, chain);
    X509 *own = all ? own_of(c, a, all) : NULL;
    struct why reason;

    if (!own)
        return;
    X509_up_ref(own); /* it leaves the others */
    check_own(c, a, own);
    if (!call_refused(c) && x509_order_chain(own, all, &reason))
        target_refuse(c, "CertificateMismatchException", "%s", reason.text);
    if (!call_refused(c)) {
        json_t *members = pca_certified(own, all);

        json_object_set_new(members, "given", as_given(certificate, chain, members));
        keep(c, arn, members);
    }
    X509_free(own);
}

void pca_import(struct call *c)
{
    const char *arn = pca_find_kept(c, PCA_ARN);
    OWNED_BUF certificate = { 0 }, chain = { 0 };

    (void)pca_blob(c, "Certificate", true, CERTIFICATE_BYTES_MAX, &certificate);
    if (json_string_length(json_object_get(c->body, "CertificateChain")))
        (void)pca_blob(c, "CertificateChain", false, CHAIN_BYTES_MAX, &chain);
    if (arn && pca_is(c, arn, "CREATING"))
        target_refuse(
            c, "RequestInProgressException",
            "The request to create certificate authority is still in progress. Try again later.");
    if (!call_refused(c))
        take(c, arn, &certificate, &chain);
}
