#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "common/invariant.h"
#include "common/rng.h"
#include "controlplane/aws/pca/pca_x509.h"

enum { SERIAL_BYTES = 16, RSA_BITS_MIN = 2048 };
/* 9999-12-31 23:59:59, the last time that a certificate can say (RFC 5280, 4.1.2.5). */
static const int64_t LAST_S = 253402300799;

#define OF_AUTHORITY "critical,digitalSignature,keyCertSign,cRLSign"
#define OF_ENTITY "critical,digitalSignature,keyEncipherment"

static const struct x509_template templates[] = {
    { "EndEntityCertificate", X509_NO_AUTHORITY, OF_ENTITY, "serverAuth,clientAuth", false },
    { "EndEntityClientAuthCertificate", X509_NO_AUTHORITY, OF_ENTITY, "clientAuth", false },
    { "EndEntityServerAuthCertificate", X509_NO_AUTHORITY, OF_ENTITY, "serverAuth", false },
    { "RootCACertificate", X509_PATH_FREE, OF_AUTHORITY, NULL, true },
    { "SubordinateCACertificate_PathLen0", 0, OF_AUTHORITY, NULL, false },
    { "SubordinateCACertificate_PathLen1", 1, OF_AUTHORITY, NULL, false },
    { "SubordinateCACertificate_PathLen2", 2, OF_AUTHORITY, NULL, false },
    { "SubordinateCACertificate_PathLen3", 3, OF_AUTHORITY, NULL, false },
};

const struct x509_template *x509_template(const char *arn)
{
    static const char prefix[] = "arn:aws:acm-pca:::template/", version[] = "/V1";
    const char *name = arn + sizeof(prefix) - 1;

    if (strncmp(arn, prefix, sizeof(prefix) - 1) != 0)
        return NULL;
    for (unsigned i = 0; i < ARRAY_LEN(templates); i++) {
        size_t n = strlen(templates[i].name);

        if (strncmp(name, templates[i].name, n) == 0 && strcmp(name + n, version) == 0)
            return &templates[i];
    }
    return NULL;
}

/* --- requests --- */

/* "-----BEGIN NEW CERTIFICATE REQUEST-----" too; text before it is skipped. */
static X509_REQ *parse_request(struct slice bytes)
{
    BIO *b = BIO_new_mem_buf(bytes.p, (int)bytes.n);
    X509_REQ *r;

    (void)BIO_seek(b, bytes.n > 3 && memcmp(bytes.p, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
    r = PEM_read_bio_X509_REQ(b, NULL, NULL, NULL);
    BIO_free(b);
    if (!r) {
        const unsigned char *at = bytes.p;

        r = d2i_X509_REQ(NULL, &at, (long)bytes.n);
    }
    return r;
}

/* A copy, the caller's; NULL: the request asks for none. */
static X509_EXTENSION *alternative_names(const X509_REQ *r)
{
    STACK_OF(X509_EXTENSION) *wants = X509_REQ_get_extensions((X509_REQ *)(uintptr_t)r);
    int at = X509v3_get_ext_by_NID(wants, NID_subject_alt_name, -1);
    X509_EXTENSION *ret = at < 0 ? NULL : X509_EXTENSION_dup(X509v3_get_ext(wants, at));

    sk_X509_EXTENSION_pop_free(wants, X509_EXTENSION_free);
    return ret;
}

static bool check_key(const EVP_PKEY *key, struct why *reterr)
{
    int bits = EVP_PKEY_get_bits(key);

    if (EVP_PKEY_is_a(key, "RSA") ? bits >= RSA_BITS_MIN : *x509_key_algorithm(key))
        return true;
    (void)why(reterr, ERR_INVALID,
              "The CSR's %d-bit key is not supported. Use RSA with at least %d bits, or ECDSA with P-256, "
              "P-384 or P-521.",
              bits, RSA_BITS_MIN);
    return false;
}

static bool check_names(const X509_REQ *r, struct why *reterr)
{
    X509_EXTENSION *names = alternative_names(r);
    GENERAL_NAMES *read = names ? X509V3_EXT_d2i(names) : NULL;
    bool good = names ? read != NULL : X509_NAME_entry_count(X509_REQ_get_subject_name(r)) > 0;

    if (!good)
        (void)why(reterr, ERR_INVALID, "%s",
                  names ? "The CSR's subject alternative name cannot be parsed."
                        : "The CSR has neither a subject nor a subject alternative name.");
    GENERAL_NAMES_free(read);
    X509_EXTENSION_free(names);
    return good;
}

static bool check_request(X509_REQ *r, struct why *reterr)
{
    EVP_PKEY *key = X509_REQ_get0_pubkey(r);

    if (key && X509_REQ_verify(r, key) == 1)
        return check_key(key, reterr) && check_names(r, reterr);
    (void)why(reterr, ERR_INVALID, "The CSR's signature does not match its public key.");
    return false;
}

X509_REQ *x509_read_request(struct slice bytes, struct why *reterr)
{
    X509_REQ *r = parse_request(bytes);

    reterr->text[0] = 0;
    if (!r || check_request(r, reterr))
        return r;
    X509_REQ_free(r);
    return NULL;
}

/* --- certificates --- */

static void extend(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509_EXTENSION *extension;
    X509V3_CTX context;
    bool good;

    X509V3_set_ctx(&context, issuer, x, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    good = extension && X509_add_ext(x, extension, -1);
    INVARIANT(good);
    X509_EXTENSION_free(extension);
}

static void extend_by_template(X509 *x, X509 *issuer, const struct x509_template *t)
{
    OWNED_MEM char *limited = mem_printf("critical,CA:TRUE,pathlen:%d", t->path);

    extend(x, issuer, NID_basic_constraints,
           t->path == X509_NO_AUTHORITY ? "CA:FALSE"
           : t->path == X509_PATH_FREE  ? "critical,CA:TRUE"
                                        : limited);
    extend(x, issuer, NID_subject_key_identifier, "hash");
    if (!t->root)
        extend(x, issuer, NID_authority_key_identifier, "keyid,issuer");
    extend(x, issuer, NID_key_usage, t->usage);
    if (t->extended)
        extend(x, issuer, NID_ext_key_usage, t->extended);
}

/* Its first digit is never zero, so that all who print it print the same. */
static void number(X509 *x)
{
    uint8_t serial[SERIAL_BYTES];
    BIGNUM *n;

    rng_system(serial, sizeof(serial));
    serial[0] = (serial[0] & 0x7f) | 0x40;
    n = BN_bin2bn(serial, sizeof(serial), NULL);
    BN_to_ASN1_INTEGER(n, X509_get_serialNumber(x));
    BN_free(n);
}

X509 *x509_issue(const struct x509_order *o, X509_REQ *request, X509 *issuer, EVP_PKEY *key)
{
    X509 *x = X509_new();
    X509_EXTENSION *names = alternative_names(request);
    EVP_MD_CTX *signer = x509_signer(key, o->signing_algorithm);
    bool good;

    number(x);
    good = X509_set_version(x, X509_VERSION_3) &&
           X509_set_subject_name(x, X509_REQ_get_subject_name(request)) &&
           X509_set_issuer_name(x, issuer ? X509_get_subject_name(issuer)
                                          : X509_REQ_get_subject_name(request)) &&
           X509_set_pubkey(x, X509_REQ_get0_pubkey(request)) &&
           ASN1_TIME_set(X509_getm_notBefore(x), (time_t)o->since_s) &&
           ASN1_TIME_set(X509_getm_notAfter(x), (time_t)o->until_s);
    INVARIANT(good);
    extend_by_template(x, issuer ? issuer : x, o->template);
    good = (!names || X509_add_ext(x, names, -1)) && X509_sign_ctx(x, signer) > 0;
    INVARIANT(good);
    X509_EXTENSION_free(names);
    EVP_MD_CTX_free(signer);
    return x;
}

/* --- validity --- */

/* So many months later, on the same day or, where the month is too short, on its last. */
static int64_t after_months(int64_t now_s, int64_t months)
{
    time_t from = (time_t)now_s, at;
    struct tm tm;
    int day;

    gmtime_r(&from, &tm);
    day = tm.tm_mday;
    tm.tm_mday = 1;
    tm.tm_mon += (int)months;
    at = timegm(&tm); /* brings month and year into their bounds */
    gmtime_r(&at, &tm);
    tm.tm_mday = day;
    for (int month = tm.tm_mon; timegm(&tm), tm.tm_mon != month; tm.tm_mon = month)
        tm.tm_mday = --day;
    return timegm(&tm);
}

/* YYYYMMDDHHMMSS, or YYMMDDHHMMSS as UTCTime has it: 50 and more are of the last century. */
static bool end_date(int64_t value, int64_t *ret_s)
{
    int64_t year = value / 10000000000;
    struct tm tm = { .tm_mon = (int)(value / 100000000 % 100) - 1,
                     .tm_mday = (int)(value / 1000000 % 100),
                     .tm_hour = (int)(value / 10000 % 100),
                     .tm_min = (int)(value / 100 % 100),
                     .tm_sec = (int)(value % 100) },
              given;

    if (value < 1000000000000)
        year += year < 50 ? 2000 : 1900;
    if (year > 9999)
        return false;
    tm.tm_year = (int)year - 1900;
    given = tm;
    *ret_s = timegm(&tm);
    return tm.tm_mon == given.tm_mon && tm.tm_mday == given.tm_mday &&
           tm.tm_hour == given.tm_hour && tm.tm_min == given.tm_min && tm.tm_sec == given.tm_sec;
}

bool x509_validity(const char *type, int64_t value, int64_t now_s, int64_t *ret_s)
{
    enum { DAYS_MAX = 3000000, MONTHS_MAX = 96000, DAY_S = 86400 };
    bool good = value > 0;

    if (strcmp(type, "END_DATE") == 0)
        good = good && end_date(value, ret_s);
    else if (strcmp(type, "ABSOLUTE") == 0)
        *ret_s = value;
    else if (strcmp(type, "DAYS") == 0 && value < DAYS_MAX)
        *ret_s = now_s + value * DAY_S;
    else if (strcmp(type, "MONTHS") == 0 && value < MONTHS_MAX)
        *ret_s = after_months(now_s, value);
    else if (strcmp(type, "YEARS") == 0 && value < MONTHS_MAX / 12)
        *ret_s = after_months(now_s, value * 12);
    else
        good = false;
    return good && *ret_s <= LAST_S;
}
