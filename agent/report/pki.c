#include "agent/report/pki.h"

#include <pthread.h>
#include <stdio.h>
#include <time.h>

#include <openssl/pem.h>

#include "common/fs.h"
#include "common/hex.h"
#include "common/log.h"
#include "common/mem.h"
#include "common/tls/tls_store.h"

/* ca.crt as it was before klammd first replaced it. */
#define SUPERSEDED "ca.superseded"

enum { PEM_BYTES_MAX = 64 * 1024, RETRY_S_MAX = 3600 };

static char *bio_text(BIO *b)
{
    char *p;
    long n = BIO_get_mem_data(b, &p);

    return mem_strndup(p, (size_t)n);
}

static err_t save(const char *dir, const char *name, const char *text, struct why *reterr)
{
    /* Both threads of the link can renew the certificate, and would share a temporary file. */
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    err_t e;

    pthread_mutex_lock(&lock);
    e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600);
    pthread_mutex_unlock(&lock);
    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

/* Nobody is asked for a passphrase. */
static int no_passphrase(char *buf, int size, int writes, void *ctx)
{
    (void)buf;
    (void)size;
    (void)writes;
    (void)ctx;
    return -1;
}

/* ERR_NOT_FOUND: there is none; ERR_CORRUPT: there is a file and no key in it. The caller frees by
 * EVP_PKEY_free. */
static err_t load_key(const char *dir, EVP_PKEY **ret, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/agent.key", dir);
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &text);
    BIO *b;

    *ret = NULL;
    if (e)
        return why(reterr, e, "%s: %s", path, err_text(e));
    b = BIO_new_mem_buf(text.n ? text.p : (const uint8_t *)"", (int)text.n);
    *ret = PEM_read_bio_PrivateKey(b, NULL, no_passphrase, NULL);
    BIO_free(b);
    if (*ret)
        return ERR_OK;
    return why(reterr, ERR_CORRUPT,
               "%s: not a private key in PEM format; restore the file, or remove it and join again with a "
               "new token",
               path);
}

/* The key (0600, on disk before it is spoken of). */
static err_t need_key(const char *dir, EVP_PKEY **ret, struct why *reterr)
{
    OWNED_MEM char *text = NULL;
    BIO *b;
    err_t e = load_key(dir, ret, reterr);

    if (e != ERR_NOT_FOUND)
        return e;
    *ret = EVP_EC_gen("P-256");
    b = BIO_new(BIO_s_mem());
    PEM_write_bio_PrivateKey(b, *ret, NULL, NULL, 0, NULL, NULL);
    text = bio_text(b);
    BIO_free(b);
    e = save(dir, "agent.key", text, reterr);
    if (e)
        EVP_PKEY_free(*ret);
    return e;
}

err_t pki_request(const char *identity_dir, const char *name, char **ret_csr, struct why *reterr)
{
    EVP_PKEY *key;
    X509_REQ *request;
    BIO *b;
    err_t e = need_key(identity_dir, &key, reterr);

    if (e)
        return e;
    request = X509_REQ_new();
    b = BIO_new(BIO_s_mem());
    X509_REQ_set_pubkey(request, key);
    X509_NAME_add_entry_by_txt(X509_REQ_get_subject_name(request), "CN", MBSTRING_ASC,
                               (const uint8_t *)name, -1, -1, 0);
    X509_REQ_sign(request, key, EVP_sha256());
    PEM_write_bio_X509_REQ(b, request);
    *ret_csr = bio_text(b);
    BIO_free(b);
    X509_REQ_free(request);
    EVP_PKEY_free(key);
    return ERR_OK;
}

static X509 *parse(const void *pem, size_t n)
{
    BIO *b = BIO_new_mem_buf(pem, (int)n);
    X509 *x = PEM_read_bio_X509(b, NULL, NULL, NULL);

    BIO_free(b);
    return x;
}

static bool has_content(const char *dir, const char *name, struct slice content)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);

    return fs_has_content(fs_posix(), path, content);
}

void pki_forget_rotation(const char *identity_dir)
{
    OWNED_MEM char *path = mem_printf("%s/" SUPERSEDED, identity_dir);

    if (fs_exists(path))
        (void)fs_unlink(fs_posix(), path);
}

err_t pki_follow_rotation(const char *identity_dir, const char *bundle, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/ca.crt", identity_dir);
    OWNED_MEM char *superseded = mem_printf("%s/" SUPERSEDED, identity_dir);
    OWNED(tls_store) parsed = NULL;
    OWNED_BUF kept = { 0 };
    err_t e;

    if (has_content(identity_dir, "ca.crt", slice_make(bundle, strlen(bundle))))
        return ERR_OK;
    if (strlen(bundle) > PEM_BYTES_MAX)
        return why(reterr, ERR_INVALID, "the CA bundle from klammd is too large");
    e = tls_store_from_pem(str_of(bundle), NULL, NULL, &parsed, reterr);
    if (!e && !fs_exists(superseded) && !fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &kept))
        e = save(identity_dir, SUPERSEDED, buf_text(&kept), reterr);
    if (!e)
        e = save(identity_dir, "ca.crt", bundle, reterr);
    if (!e)
        log_event(LOG_INFO, "ca_bundle_updated", "certificates=%u", parsed->n);
    return e;
}

void pki_hash_trust(const char *identity_dir, char ret[65])
{
    OWNED_MEM char *path = mem_printf("%s/ca.crt", identity_dir);
    OWNED_BUF text = { 0 };
    uint8_t digest[32];

    *ret = '\0';
    if (fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &text) ||
        !EVP_Digest(text.p, text.n, digest, NULL, EVP_sha256(), NULL))
        return;
    hex_encode(digest, sizeof(digest), ret);
}

err_t pki_trust(const char *identity_dir, const char *ca_file, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/ca.crt", identity_dir);
    OWNED_BUF named = { 0 };
    err_t e = fs_read_all(fs_posix(), ca_file, PEM_BYTES_MAX, &named);
    X509 *x;

    if (e == ERR_NOT_FOUND && fs_exists(path))
        return ERR_OK;
    if (e)
        return why(reterr, e, "--ca-file %s: %s", ca_file, err_text(e));
    x = parse(buf_text(&named), named.n);
    if (!x)
        return why(reterr, ERR_CORRUPT, "--ca-file %s: not a certificate in PEM format", ca_file);
    X509_free(x);
    if (fs_exists(path) && has_content(identity_dir, SUPERSEDED, buf_slice(&named)))
        return ERR_OK;
    pki_forget_rotation(identity_dir);
    if (has_content(identity_dir, "ca.crt", buf_slice(&named)))
        return ERR_OK;
    return save(identity_dir, "ca.crt", buf_text(&named), reterr);
}

char *pki_fingerprint(const char *pem, char ret[65])
{
    X509 *x = parse(pem, strlen(pem));
    uint8_t digest[EVP_MAX_MD_SIZE];
    char *printed;
    unsigned n = 0;
    BIO *b;

    if (!x)
        return NULL;
    X509_digest(x, EVP_sha256(), digest, &n);
    hex_encode(digest, n, ret);
    b = BIO_new(BIO_s_mem());
    PEM_write_bio_X509(b, x);
    printed = bio_text(b);
    BIO_free(b);
    X509_free(x);
    return printed;
}

static int64_t seconds_of(const ASN1_TIME *t)
{
    struct tm tm;

    return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

err_t pki_validity(const char *identity_dir, struct pki_validity *ret, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/agent.crt", identity_dir);
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &text);
    X509 *x;

    *ret = (struct pki_validity){ 0 };
    if (e)
        return why(reterr, e, "%s: %s", path, err_text(e));
    x = parse(text.n ? text.p : (const uint8_t *)"", text.n);
    if (!x)
        return why(reterr, ERR_CORRUPT, "%s: not a certificate in PEM format", path);
    ret->not_before_s = seconds_of(X509_get0_notBefore(x));
    ret->not_after_s = seconds_of(X509_get0_notAfter(x));
    X509_free(x);
    return ERR_OK;
}

err_t pki_keep(const char *identity_dir, const char *certificate_pem, struct why *reterr)
{
    X509 *x = parse(certificate_pem, strlen(certificate_pem));
    EVP_PKEY *key;
    err_t e = load_key(identity_dir, &key, reterr);
    bool good = x && key && X509_check_private_key(x, key) == 1;

    X509_free(x);
    EVP_PKEY_free(key);
    if (e)
        return e;
    if (!good)
        return why(reterr, ERR_INVALID,
                   "the issued certificate is not valid PEM or does not match the key %s/agent.key",
                   identity_dir);
    return save(identity_dir, "agent.crt", certificate_pem, reterr);
}

int64_t pki_renew_at_s(const struct pki_validity *v, uint32_t random)
{
    int64_t life = v->not_after_s - v->not_before_s;

    return v->not_before_s + life / 3 * 2 - life * (random % 1000) / 20000;
}

int64_t pki_retry_s(const struct pki_validity *v)
{
    int64_t s = (v->not_after_s - v->not_before_s) / 50;

    return s < 1 ? 1 : s > RETRY_S_MAX ? RETRY_S_MAX : s;
}
