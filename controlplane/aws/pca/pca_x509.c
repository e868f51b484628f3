#include "controlplane/aws/pca/pca_x509.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/obj_mac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>

#include "api/rest/members.h"
#include "common/invariant.h"

/* --- keys --- */

static const struct key_kind {
    const char *name, *curve; /* NULL: RSA */
    unsigned bits;
} kinds[] = {
    { "RSA_2048", NULL, 2048 },       { "RSA_3072", NULL, 3072 },
    { "RSA_4096", NULL, 4096 },       { "EC_prime256v1", "P-256", 256 },
    { "EC_secp384r1", "P-384", 384 }, { "EC_secp521r1", "P-521", 521 },
};

static const struct key_kind *kind_of(const char *algorithm)
{
    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++)
        if (strcmp(algorithm, kinds[i].name) == 0)
            return &kinds[i];
    return NULL;
}

bool x509_knows_key(const char *algorithm)
{
    return kind_of(algorithm) != NULL;
}

bool x509_is_quick(const char *algorithm)
{
    const struct key_kind *k = kind_of(algorithm);

    return k && k->curve;
}

/* OpenSSL asks at every number that may be a prime; 0 ends it. */
static int go_on(EVP_PKEY_CTX *x)
{
    const atomic_bool *stop = EVP_PKEY_CTX_get_app_data(x);

    return !stop || !atomic_load(stop);
}

static EVP_PKEY *make_rsa(unsigned bits, const atomic_bool *stop)
{
    EVP_PKEY_CTX *x = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    EVP_PKEY *key = NULL;
    bool good = EVP_PKEY_keygen_init(x) > 0 && EVP_PKEY_CTX_set_rsa_keygen_bits(x, (int)bits) > 0;

    INVARIANT(good);
    EVP_PKEY_CTX_set_app_data(x, (void *)(uintptr_t)stop);
    EVP_PKEY_CTX_set_cb(x, go_on);
    (void)EVP_PKEY_keygen(x, &key);
    EVP_PKEY_CTX_free(x);
    return key;
}

EVP_PKEY *x509_make_key(const char *algorithm, const atomic_bool *stop)
{
    const struct key_kind *k = kind_of(algorithm);
    bool ended;
    EVP_PKEY *key;

    INVARIANT(k);
    key = k->curve ? EVP_EC_gen(k->curve) : make_rsa(k->bits, stop);
    ended = stop && atomic_load(stop);
    INVARIANT(key || ended);
    return key;
}

const char *x509_key_algorithm(const EVP_PKEY *key)
{
    OWNED_MEM char *name = NULL;
    char curve[64];

    if (EVP_PKEY_is_a(key, "RSA"))
        name = mem_printf("RSA_%d", EVP_PKEY_get_bits(key));
    else if (EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL))
        name = mem_printf("EC_%s", curve);
    return name && kind_of(name) ? kind_of(name)->name : "";
}

void x509_put_key(struct buf *b, const EVP_PKEY *key)
{
    PKCS8_PRIV_KEY_INFO *p = EVP_PKEY2PKCS8(key);
    unsigned char *der = NULL;
    int n = i2d_PKCS8_PRIV_KEY_INFO(p, &der);

    INVARIANT(n > 0);
    buf_put(b, der, (size_t)n);
    OPENSSL_clear_free(der, (size_t)n);
    PKCS8_PRIV_KEY_INFO_free(p);
}

EVP_PKEY *x509_read_key(struct slice der)
{
    const unsigned char *at = der.p;

    return d2i_AutoPrivateKey(NULL, &at, (long)der.n);
}

/* --- signing algorithms --- */

static const struct digest {
    const char *name, *family;
    const EVP_MD *(*digest)(void);
    bool pss;
} digests[] = {
    { "SHA256WITHECDSA", "EC", EVP_sha256, false },
    { "SHA384WITHECDSA", "EC", EVP_sha384, false },
    { "SHA512WITHECDSA", "EC", EVP_sha512, false },
    { "SHA256WITHRSA", "RSA", EVP_sha256, false },
    { "SHA384WITHRSA", "RSA", EVP_sha384, false },
    { "SHA512WITHRSA", "RSA", EVP_sha512, false },
    { "SHA256WITHRSA_PSS", "RSA", EVP_sha256, true },
    { "SHA384WITHRSA_PSS", "RSA", EVP_sha384, true },
    { "SHA512WITHRSA_PSS", "RSA", EVP_sha512, true },
};

static const struct digest *digest_of(const char *signing_algorithm)
{
    for (unsigned i = 0; i < ARRAY_LEN(digests); i++)
        if (strcmp(signing_algorithm, digests[i].name) == 0)
            return &digests[i];
    return NULL;
}

bool x509_signs(const EVP_PKEY *key, const char *signing_algorithm)
{
    const struct digest *d = digest_of(signing_algorithm);

    return d && EVP_PKEY_is_a(key, d->family);
}

bool x509_signs_with(const char *key_algorithm, const char *signing_algorithm)
{
    const struct key_kind *k = kind_of(key_algorithm);
    const struct digest *d = digest_of(signing_algorithm);

    return k && d && strcmp(d->family, k->curve ? "EC" : "RSA") == 0;
}

EVP_MD_CTX *x509_signer(EVP_PKEY *key, const char *signing_algorithm)
{
    const struct digest *d = digest_of(signing_algorithm);
    EVP_MD_CTX *x = EVP_MD_CTX_new();
    EVP_PKEY_CTX *of_key;
    bool good;

    INVARIANT(d && x509_signs(key, signing_algorithm));
    good = EVP_DigestSignInit(x, &of_key, d->digest(), NULL, key) > 0;
    if (good && d->pss)
        good = EVP_PKEY_CTX_set_rsa_padding(of_key, RSA_PKCS1_PSS_PADDING) > 0 &&
               EVP_PKEY_CTX_set_rsa_pss_saltlen(of_key, RSA_PSS_SALTLEN_DIGEST) > 0;
    INVARIANT(good);
    return x;
}

/* --- names --- */

/* In the order in which ACM Private CA writes them; most characters as the model has them. */
static const struct name_part {
    const char *member;
    int nid;
    unsigned most;
    bool printable; /* PrintableString's letters alone */
} parts[] = {
    { "Country", NID_countryName, 2, true },
    { "Organization", NID_organizationName, 64, false },
    { "OrganizationalUnit", NID_organizationalUnitName, 64, false },
    { "DistinguishedNameQualifier", NID_dnQualifier, 64, true },
    { "State", NID_stateOrProvinceName, 128, false },
    { "CommonName", NID_commonName, 64, false },
    { "SerialNumber", NID_serialNumber, 64, true },
    { "Locality", NID_localityName, 128, false },
    { "Title", NID_title, 64, false },
    { "Surname", NID_surname, 40, false },
    { "GivenName", NID_givenName, 16, false },
    { "Initials", NID_initials, 5, false },
    { "Pseudonym", NID_pseudonym, 128, false },
    { "GenerationQualifier", NID_generationQualifier, 3, false },
};

static const struct name_part *part_of(const char *member)
{
    for (unsigned i = 0; i < ARRAY_LEN(parts); i++)
        if (strcmp(member, parts[i].member) == 0)
            return &parts[i];
    return NULL;
}

static bool check_part(const char *member, const json_t *value, struct why *reterr)
{
    static const char printable[] =
        " '()+,-./:=?0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    const struct name_part *p = part_of(member);
    const char *text = json_string_value(value);

    if (!p)
        (void)why(reterr, ERR_INVALID, "Subject: %s is not supported by klamm.", member);
    else if (!text)
        (void)why(reterr, ERR_INVALID, "Subject: %s must be a string.", member);
    else if (members_count_characters(text) > p->most || (p->nid == NID_countryName && strlen(text) != 2))
        (void)why(reterr, ERR_INVALID, "Subject: %s must have %s%u characters.", member,
                  p->nid == NID_countryName ? "" : "at most ", p->most);
    else if (p->printable && text[strspn(text, printable)])
        (void)why(reterr, ERR_INVALID,
                  "Subject: %s can contain only letters, digits and the characters '()+,-./:=?", member);
    else
        return true;
    return false;
}

X509_NAME *x509_name(const json_t *subject, struct why *reterr)
{
    X509_NAME *name;
    const char *member;
    json_t *value;
    bool any = false;

    json_object_foreach ((json_t *)(uintptr_t)subject, member, value) {
        if (json_is_null(value))
            continue;
        if (!check_part(member, value, reterr))
            return NULL;
        any |= json_string_length(value) > 0;
    }
    if (!any) {
        (void)why(reterr, ERR_INVALID, "Subject: at least one field is required.");
        return NULL;
    }
    name = X509_NAME_new();
    for (unsigned i = 0; i < ARRAY_LEN(parts); i++) {
        const char *text = json_string_value(json_object_get(subject, parts[i].member));

        if (!text || !*text)
            continue;
        if (X509_NAME_add_entry_by_NID(name, parts[i].nid, MBSTRING_UTF8,
                                       (const unsigned char *)text, -1, -1, 0))
            continue;
        (void)why(reterr, ERR_INVALID, "Subject: %s: '%.128s' cannot be encoded in a certificate.",
                  parts[i].member, text);
        X509_NAME_free(name);
        return NULL;
    }
    return name;
}

json_t *x509_subject(const X509_NAME *name)
{
    json_t *ret = json_object();

    for (unsigned i = 0; i < ARRAY_LEN(parts); i++) {
        int at = X509_NAME_get_index_by_NID(name, parts[i].nid, -1);
        unsigned char *text = NULL;
        int n = at < 0 ? -1
                       : ASN1_STRING_to_UTF8(
                             &text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));

        if (n >= 0)
            json_object_set_new(ret, parts[i].member, json_stringn((char *)text, (size_t)n));
        OPENSSL_free(text);
    }
    return ret;
}

/* --- the authority's own request --- */

char *x509_authority_request(EVP_PKEY *key, const X509_NAME *name, const char *signing_algorithm)
{
    X509_REQ *request = X509_REQ_new();
    STACK_OF(X509_EXTENSION) *wants = sk_X509_EXTENSION_new_null();
    EVP_MD_CTX *signer = x509_signer(key, signing_algorithm);
    BIO *b = BIO_new(BIO_s_mem());
    char *text, *ret;
    long n;
    bool good;

    sk_X509_EXTENSION_push(wants,
                           X509V3_EXT_conf_nid(NULL, NULL, NID_basic_constraints, "CA:TRUE"));
    good = X509_REQ_set_subject_name(request, name) && X509_REQ_set_pubkey(request, key) &&
           X509_REQ_add_extensions(request, wants) && X509_REQ_sign_ctx(request, signer) &&
           PEM_write_bio_X509_REQ(b, request);
    INVARIANT(good);
    n = BIO_get_mem_data(b, &text);
    ret = mem_strndup(text, (size_t)n);
    BIO_free(b);
    EVP_MD_CTX_free(signer);
    sk_X509_EXTENSION_pop_free(wants, X509_EXTENSION_free);
    X509_REQ_free(request);
    return ret;
}
