#include "controlplane/fleet/security/ca.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "common/fs.h"
#include "common/invariant.h"
#include "common/tls/tls_groups.h"
#include "controlplane/fleet/security/x509.h"

/* The authority holds from a time on when there was no klammd: whatever a clock said when it was
 * made, it is valid. A server's certificate may last 825 days in all (Apple's rule), so a part of
 * them lies behind it. */
enum {
    CA_DAYS = 3650,
    SERVER_DAYS = 460,
    SERVER_DAYS_BACK = 365,
    DAY_S = 86400,
    PEM_BYTES_MAX = 64 * 1024
};
#define CA_SINCE "20200101000000Z"
enum { CONTEXTS_MAX = 2 };

struct ca {
    char *dir, *pem, *names;
    EVP_PKEY *key, *server_key;
    X509 *certificate, *server_certificate;
    SSL_CTX *contexts[CONTEXTS_MAX]; /* that use the server's certificate; a reference of their own
                                        each */
    unsigned contexts_n;
};

static err_t failed(const char *what, struct why *reterr)
{
    return why(reterr, ERR_INVALID, "%s: %s", what, ERR_reason_error_string(ERR_peek_last_error()));
}

static err_t save(const char *path, const char *text, mode_t mode, struct why *reterr)
{
    err_t e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), mode);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static err_t save_key(const char *path, EVP_PKEY *key, struct why *reterr)
{
    OWNED_MEM char *text = x509_key_pem(key);

    return save(path, text, 0600, reterr);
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

/* A file that is there is never taken for one that is not: ERR_NOT_FOUND, or why it is of no use.
 */
static err_t load(const char *path, EVP_PKEY **ret_key, X509 **ret_certificate, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &text);
    BIO *b;

    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    b = BIO_new_mem_buf(text.n ? text.p : (const uint8_t *)"", (int)text.n);
    if (ret_key)
        *ret_key = PEM_read_bio_PrivateKey(b, NULL, no_passphrase, NULL);
    else
        *ret_certificate = PEM_read_bio_X509(b, NULL, no_passphrase, NULL);
    BIO_free(b);
    if (ret_key ? (void *)*ret_key : (void *)*ret_certificate)
        return ERR_OK;
    return why(reterr, ERR_CORRUPT, "%s: expected %s in PEM format%s; restore the file from a backup", path,
               ret_key ? "a private key" : "a certificate",
               ret_key && strstr(buf_text(&text), "ENCRYPTED") ? ", without encryption" : "");
}

static err_t make_key(const char *path, EVP_PKEY **ret, struct why *reterr)
{
    *ret = EVP_EC_gen("P-256");
    return save_key(path, *ret, reterr);
}

/* The same authority as before when the key is the same, whatever is new in its certificate. */
static err_t certify_authority(struct ca *c, const char *path, struct why *reterr)
{
    OWNED_MEM char *pem = NULL;

    X509_free(c->certificate);
    c->certificate = x509_new("klamm", c->key, 0, (int64_t)CA_DAYS * DAY_S);
    ASN1_TIME_set_string(X509_getm_notBefore(c->certificate), CA_SINCE);
    x509_identify(c->certificate, c->certificate, true);
    x509_sign(c->certificate, c->certificate, c->key);
    pem = x509_pem(c->certificate);
    return save(path, pem, 0644, reterr);
}

/* By this clock. An agent's or a tool's copy goes on to work where it did. */
static bool is_valid_now(const X509 *x)
{
    return X509_cmp_current_time(X509_get0_notBefore(x)) < 0 &&
           X509_cmp_current_time(X509_get0_notAfter(x)) > 0;
}

/* The key is stored first: a certificate without its key is of no use, and was never left by a
 * crash. */
static err_t open_authority(struct ca *c, struct why *reterr)
{
    OWNED_MEM char *key_path = mem_printf("%s/ca.key", c->dir);
    OWNED_MEM char *path = mem_printf("%s/ca.crt", c->dir);
    err_t of_key = load(key_path, &c->key, NULL, reterr), e;

    if (of_key && of_key != ERR_NOT_FOUND)
        return of_key;
    e = load(path, NULL, &c->certificate, reterr);
    if (e && e != ERR_NOT_FOUND)
        return e;
    if (of_key && !e)
        return why(
            reterr, ERR_NOT_FOUND,
            "%s: the key is missing, although %s exists; restore the key from a backup. If you delete both "
            "files, klammd creates a new certificate authority, which existing agents do not trust",
            key_path, path);
    if (!of_key && !e && X509_check_private_key(c->certificate, c->key) != 1)
        return why(reterr, ERR_CORRUPT,
                   "%s: the certificate does not match the key %s; restore both from the same backup", path,
                   key_path);
    e = of_key ? make_key(key_path, &c->key, reterr) : ERR_OK;
    if (!e && (!c->certificate || !is_valid_now(c->certificate)))
        e = certify_authority(c, path, reterr);
    if (!e)
        c->pem = x509_pem(c->certificate);
    return e;
}

static err_t certify_server(struct ca *c, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/server.crt", c->dir);
    OWNED_MEM char *pem = NULL;
    err_t e;

    X509_free(c->server_certificate);
    c->server_certificate = x509_new(
        "klammd", c->server_key, (int64_t)SERVER_DAYS_BACK * DAY_S, (int64_t)SERVER_DAYS * DAY_S);
    x509_identify(c->server_certificate, c->certificate, false);
    x509_extend(c->server_certificate, c->certificate, NID_ext_key_usage, "serverAuth");
    x509_extend(c->server_certificate, c->certificate, NID_subject_alt_name, c->names);
    x509_sign(c->server_certificate, c->certificate, c->key);
    pem = x509_pem(c->server_certificate);
    e = save(path, pem, 0644, reterr);
    return e == ERR_NO_SPACE ? ERR_OK : e; /* nobody reads the file, and klammd shall start */
}

/* As OpenSSL wants them; the caller frees. */
static char *join_names(const char *const *names)
{
    OWNED_BUF all = { 0 };
    uint8_t a[sizeof(struct in6_addr)];

    buf_put_text(&all, "DNS:localhost,IP:127.0.0.1");
    for (; *names; names++)
        buf_printf(&all, ",%s:%s",
                   inet_pton(strchr(*names, ':') ? AF_INET6 : AF_INET, *names, a) == 1 ? "IP" : "DNS",
                   *names);
    return mem_strdup(buf_text(&all));
}

/* Made anew at every start: the names may have changed. */
static err_t open_server(struct ca *c, const char *const *names, struct why *reterr)
{
    OWNED_MEM char *key_path = mem_printf("%s/server.key", c->dir);
    err_t e = load(key_path, &c->server_key, NULL, reterr);

    c->names = join_names(names);
    if (e == ERR_NOT_FOUND)
        e = make_key(key_path, &c->server_key, reterr);
    return e ? e : certify_server(c, reterr);
}

err_t ca_refresh(struct ca *c, const char *const *names, struct why *reterr)
{
    OWNED_MEM char *now = join_names(names);
    time_t soon = time(NULL) + (time_t)SERVER_DAYS * DAY_S / 3;
    bool good = !c->key || (strcmp(now, c->names) == 0 && is_valid_now(c->server_certificate) &&
                X509_cmp_time(X509_get0_notAfter(c->server_certificate), &soon) > 0);
    err_t e;

    if (!good) {
        mem_free(c->names);
        c->names = now;
        now = NULL;
    }
    e = good ? ERR_OK : certify_server(c, reterr);
    for (unsigned i = 0; !good && !e && i < c->contexts_n; i++)
        if (SSL_CTX_use_certificate(c->contexts[i], c->server_certificate) != 1)
            e = failed("server certificate", reterr);
    return e;
}

err_t ca_open(const char *data_dir, const char *const *names, struct ca **ret, struct why *reterr)
{
    OWNED(ca) c = mem_new(struct ca);
    err_t e;

    c->dir = mem_printf("%s/pki", data_dir);
    e = fs_mkdirs(fs_posix(), c->dir, 0700);
    if (e)
        return why(reterr, e, "%s: %s", c->dir, err_text(e));
    e = open_authority(c, reterr);
    if (!e)
        e = open_server(c, names, reterr);
    if (e)
        return e;
    *ret = c;
    c = NULL;
    return ERR_OK;
}

err_t ca_open_without_key(const char *data_dir, struct ca **ret, struct why *reterr)
{
    OWNED(ca) c = mem_new(struct ca);
    OWNED_MEM char *authority = mem_printf("%s/pki/ca.crt", data_dir);
    OWNED_MEM char *key = mem_printf("%s/pki/server.key", data_dir);
    OWNED_MEM char *certificate = mem_printf("%s/pki/server.crt", data_dir);
    err_t e = load(authority, NULL, &c->certificate, reterr);

    if (!e)
        e = load(key, &c->server_key, NULL, reterr);
    if (!e)
        e = load(certificate, NULL, &c->server_certificate, reterr);
    if (e)
        return e;
    c->pem = x509_pem(c->certificate);
    *ret = c;
    c = NULL;
    return ERR_OK;
}

bool ca_has_key(const struct ca *c)
{
    return !c || c->key;
}

struct ca *ca_free(struct ca *c)
{
    if (!c)
        return NULL;
    EVP_PKEY_free(c->key);
    EVP_PKEY_free(c->server_key);
    X509_free(c->certificate);
    X509_free(c->server_certificate);
    mem_free(c->dir);
    mem_free(c->pem);
    mem_free(c->names);
    while (c->contexts_n)
        SSL_CTX_free(c->contexts[--c->contexts_n]);
    mem_free(c);
    return NULL;
}

/* What this authority has signed holds from then on, though a clock has been set back since. */
static int verify(int good, X509_STORE_CTX *ctx)
{
    if (good || X509_STORE_CTX_get_error(ctx) != X509_V_ERR_CERT_NOT_YET_VALID)
        return good;
    X509_STORE_CTX_set_error(ctx, X509_V_OK);
    return 1;
}

err_t ca_server_context(struct ca *c, bool clients, SSL_CTX **ret, struct why *reterr)
{
    SSL_CTX *s = SSL_CTX_new(TLS_server_method());

    SSL_CTX_set_min_proto_version(s, TLS1_2_VERSION);
    SSL_CTX_set_mode(s, SSL_MODE_RELEASE_BUFFERS); /* what is idle holds no buffers */
    tls_groups_prefer(s, true);
    if (SSL_CTX_use_certificate(s, c->server_certificate) != 1 ||
        SSL_CTX_use_PrivateKey(s, c->server_key) != 1) {
        SSL_CTX_free(s);
        return failed("server certificate", reterr);
    }
    if (clients) {
        X509_STORE_add_cert(SSL_CTX_get_cert_store(s), c->certificate);
        SSL_CTX_set_verify(s, SSL_VERIFY_PEER, verify);
        SSL_CTX_set_session_id_context(s, (const uint8_t *)"klammd", 6);
        SSL_CTX_set_session_cache_mode(s, SSL_SESS_CACHE_OFF); /* agents stay connected for days */
        SSL_CTX_set_num_tickets(s, 0);
    }
    INVARIANT(c->contexts_n < CONTEXTS_MAX);
    SSL_CTX_up_ref(s);
    c->contexts[c->contexts_n++] = s;
    *ret = s;
    return ERR_OK;
}

/* The caller frees by X509_REQ_free. */
static err_t read_request(const char *csr_pem, X509_REQ **ret, struct why *reterr)
{
    BIO *b = BIO_new_mem_buf(csr_pem, -1);
    X509_REQ *request = PEM_read_bio_X509_REQ(b, NULL, NULL, NULL);
    EVP_PKEY *key = request ? X509_REQ_get0_pubkey(request) : NULL;

    BIO_free(b);
    if (!key || X509_REQ_verify(request, key) != 1) {
        X509_REQ_free(request);
        return why(reterr, ERR_INVALID,
                   "csr: must be a PEM certificate signing request with a valid signature");
    }
    *ret = request;
    return ERR_OK;
}

/* SHA-256 of what OpenSSL has encoded, which is freed. */
static void print_digest(uint8_t *der, int n, char ret[65])
{
    uint8_t digest[32];

    EVP_Digest(der, (size_t)n, digest, NULL, EVP_sha256(), NULL);
    OPENSSL_free(der);
    for (int i = 0; i < 32; i++)
        snprintf(ret + 2 * i, 3, "%02x", digest[i]);
}

err_t ca_request_key(const char *csr_pem, char ret[65], struct why *reterr)
{
    X509_REQ *request;
    uint8_t *der = NULL;
    err_t e = read_request(csr_pem, &request, reterr);
    int n;

    if (e)
        return e;
    n = i2d_PUBKEY(X509_REQ_get0_pubkey(request), &der);
    X509_REQ_free(request);
    if (n <= 0)
        return failed("csr", reterr);
    print_digest(der, n, ret);
    return ERR_OK;
}

err_t ca_sign(struct ca *c, const char *csr_pem, const char *name, int64_t lifetime_s, char **ret_certificate,
              struct why *reterr)
{
    X509_REQ *request;
    EVP_PKEY *key;
    X509 *x;
    err_t e = read_request(csr_pem, &request, reterr);

    if (e)
        return e;
    key = X509_REQ_get0_pubkey(request);
    x = x509_new(name, key, lifetime_s / 10, lifetime_s);
    x509_identify(x, c->certificate, false);
    x509_extend(x, c->certificate, NID_ext_key_usage, "clientAuth");
    x509_sign(x, c->certificate, c->key);
    *ret_certificate = x509_pem(x);
    X509_free(x);
    X509_REQ_free(request);
    return ERR_OK;
}

void ca_certify(const struct ca *c, const char *name, const char *names, int64_t lifetime_s, char **ret_key,
                char **ret_certificate)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = x509_new(name, key, lifetime_s / 10, lifetime_s);

    x509_identify(x, c->certificate, false);
    x509_extend(x, c->certificate, NID_ext_key_usage, "serverAuth");
    x509_extend(x, c->certificate, NID_subject_alt_name, names);
    x509_sign(x, c->certificate, c->key);
    *ret_key = x509_key_pem(key);
    *ret_certificate = x509_pem(x);
    X509_free(x);
    EVP_PKEY_free(key);
}

const char *ca_certificate(const struct ca *c)
{
    return c->pem;
}

void ca_fingerprint(const struct ca *c, char ret[65])
{
    uint8_t *der = NULL;
    int n = i2d_X509(c->certificate, &der);

    INVARIANT(n > 0);
    print_digest(der, n, ret);
}
