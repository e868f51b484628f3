#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "common/invariant.h"
#include "common/tls/dn.h"
#include "controlplane/aws/pca/pca_x509.h"

void x509_put_pem(struct buf *b, X509 *certificate)
{
    BIO *out = BIO_new(BIO_s_mem());
    bool good = PEM_write_bio_X509(out, certificate);
    char *text;
    long n;

    INVARIANT(good);
    n = BIO_get_mem_data(out, &text);
    buf_put(b, text, (size_t)n);
    BIO_free(out);
}

char *x509_serial(const X509 *certificate, bool decimal)
{
    BIGNUM *n = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
    char *text = decimal ? BN_bn2dec(n) : BN_bn2hex(n), *ret;
    size_t zeros = strspn(text, "0");

    ret = mem_strdup(text[zeros] ? text + zeros : "0");
    for (char *p = ret; *p; p++)
        *p = (char)(*p >= 'A' ? *p + 'a' - 'A' : *p);
    OPENSSL_free(text);
    BN_free(n);
    return ret;
}

static int64_t seconds_of(const ASN1_TIME *t)
{
    struct tm tm;

    return ASN1_TIME_to_tm(t, &tm) ? timegm(&tm) : 0;
}

int64_t x509_since_s(const X509 *certificate)
{
    return seconds_of(X509_get0_notBefore(certificate));
}

int64_t x509_until_s(const X509 *certificate)
{
    return seconds_of(X509_get0_notAfter(certificate));
}

bool x509_is_authority(X509 *certificate)
{
    return (X509_get_extension_flags(certificate) & (EXFLAG_CA | EXFLAG_INVALID)) == EXFLAG_CA &&
           (X509_get_key_usage(certificate) & KU_KEY_CERT_SIGN);
}

bool x509_is_own(X509 *certificate)
{
    return X509_check_issued(certificate, certificate) == X509_V_OK &&
           X509_verify(certificate, X509_get0_pubkey(certificate)) == 1;
}

static void swap(X509 **a, X509 **b)
{
    X509 *c = *a;

    *a = *b;
    *b = c;
}

static void drop(struct tls_store *s, unsigned i)
{
    X509_free(s->certificates[i]);
    s->certificates[i] = s->certificates[--s->n];
}

/* Refuses one that may not have signed `below`, which has `depth` authorities under it. */
static err_t check_signer(X509 *signer, X509 *below, unsigned depth, struct why *reterr)
{
    OWNED_MEM char *name = dn_text(X509_get_subject_name(signer));
    long path = X509_get_pathlen(signer);

    if (X509_verify(below, X509_get0_pubkey(signer)) != 1)
        return why(reterr, ERR_INVALID,
                   "%s is named as the issuer of a certificate in the chain, but the signature does not "
                   "match its key.", name);
    if (!x509_is_authority(signer))
        return why(reterr, ERR_INVALID, "%s is not a CA certificate.", name);
    if (path >= 0 && (unsigned long)path < depth)
        return why(reterr, ERR_INVALID,
                   "%s has a path length constraint of %ld, but the chain has %u CA certificates below it.",
                   name, path,
                   depth);
    return ERR_OK;
}

err_t x509_order_chain(X509 *first, struct tls_store *others, struct why *reterr)
{
    X509 *last = first;
    unsigned ordered = 0;
    err_t e = ERR_OK;

    if (others->n > X509_CHAIN_MAX)
        return why(reterr, ERR_INVALID, "the chain has %u certificates, but at most %d are allowed.",
                   others->n,
                   X509_CHAIN_MAX);
    for (unsigned i = 0; i < others->n;)
        if (X509_cmp(others->certificates[i], first) == 0)
            drop(others, i);
        else
            i++;
    for (unsigned i = 0; i < others->n && !e && !x509_is_own(last);) {
        if (i < ordered || X509_check_issued(others->certificates[i], last) != X509_V_OK) {
            i++;
            continue;
        }
        swap(&others->certificates[ordered], &others->certificates[i]);
        e = check_signer(others->certificates[ordered], last, ordered + 1, reterr);
        last = others->certificates[ordered++];
        i = ordered;
    }
    if (e)
        return e;
    if (ordered < others->n) {
        OWNED_MEM char *name = dn_text(X509_get_subject_name(others->certificates[ordered]));

        return why(reterr, ERR_INVALID, "%s is not part of the certificate chain.", name);
    }
    if (!x509_is_own(last)) {
        OWNED_MEM char *name = dn_text(X509_get_issuer_name(last));

        return why(reterr, ERR_NOT_FOUND,
                   "the chain is incomplete: the certificate of the issuer %s is missing.", name);
    }
    return ERR_OK;
}
