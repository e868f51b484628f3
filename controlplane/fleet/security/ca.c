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
#include "controlplane/fleet/security/ca_files.h"
#include "controlplane/fleet/security/x509.h"

/* A server's certificate may last 825 days in all (Apple's rule), so a part of them lies behind it. */
enum { SERVER_DAYS = 460, SERVER_DAYS_BACK = 365, DAY_S = 86400 };
enum { CONTEXTS_MAX = 2 };

struct ca {
    struct ca_files files;
    char *pem, *bundle, *names;
    X509 *cross; /* the next CA, signed by the current one; set while the next CA signs */
    char issuer_id[X509_HASH_BYTES + 8];
    EVP_PKEY *server_key;
    X509 *server_certificate;
    struct {
        SSL_CTX *tls; /* uses the server's certificate; holds a reference */
        bool clients;
    } contexts[CONTEXTS_MAX];
    unsigned contexts_n;
};

static err_t failed(const char *what, struct why *reterr)
{
    return why(reterr, ERR_INVALID, "%s: %s", what, ERR_reason_error_string(ERR_peek_last_error()));
}

static const struct ca_pair *get_signer(const struct ca *c)
{
    return c->cross ? &c->files.next : &c->files.current;
}

/* Completes and signs a leaf certificate. Returns it with its chain as PEM; the caller frees. */
static char *sign_leaf(const struct ca *c, X509 *x, const char *usage, const char *names)
{
    const struct ca_pair *signer = get_signer(c);
    OWNED_MEM char *cross = c->cross ? x509_pem(c->cross) : NULL;
    OWNED_MEM char *leaf = NULL;

    x509_identify(x, signer->certificate, false);
    x509_extend(x, signer->certificate, NID_ext_key_usage, usage);
    if (names)
        x509_extend(x, signer->certificate, NID_subject_alt_name, names);
    x509_sign(x, signer->certificate, signer->key);
    leaf = x509_pem(x);
    return mem_printf("%s%s", leaf, cross ? cross : "");
}

static err_t configure_context(const struct ca *c, SSL_CTX *s, bool clients, struct why *reterr)
{
    STACK_OF(X509) *chain = c->cross ? sk_X509_new_null() : NULL;
    X509_STORE *trusted;
    int good;

    if (chain)
        sk_X509_push(chain, c->cross);
    good = SSL_CTX_use_cert_and_key(s, c->server_certificate, c->server_key, chain, 1);
    sk_X509_free(chain);
    if (good != 1)
        return failed("server certificate", reterr);
    if (!clients)
        return ERR_OK;
    trusted = X509_STORE_new();
    X509_STORE_add_cert(trusted, c->files.current.certificate);
    if (c->files.next.certificate)
        X509_STORE_add_cert(trusted, c->files.next.certificate);
    SSL_CTX_set_cert_store(s, trusted);
    return ERR_OK;
}

/* Issues the server's certificate, and applies it and the trusted CAs to new connections. */
static err_t certify_server(struct ca *c, struct why *reterr)
{
    OWNED_MEM char *pem = NULL;
    err_t e = ERR_OK;

    X509_free(c->server_certificate);
    c->server_certificate = x509_new(
        "klammd", c->server_key, (int64_t)SERVER_DAYS_BACK * DAY_S, (int64_t)SERVER_DAYS * DAY_S);
    pem = sign_leaf(c, c->server_certificate, "serverAuth", c->names);
    for (unsigned i = 0; !e && i < c->contexts_n; i++)
        e = configure_context(c, c->contexts[i].tls, c->contexts[i].clients, reterr);
    if (!e)
        e = ca_files_save(&c->files, "server.crt", pem, reterr);
    return e == ERR_NO_SPACE ? ERR_OK : e; /* nobody reads the file, and klammd shall start */
}

static err_t replace_server_key(struct ca *c, struct why *reterr)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    OWNED_MEM char *pem = x509_key_pem(key);
    err_t e = ca_files_save(&c->files, "server.key", pem, reterr);

    EVP_PKEY_free(e ? key : c->server_key);
    if (!e)
        c->server_key = key;
    return e;
}

/* Updates the members that are derived from the files. */
static void describe_files(struct ca *c)
{
    char hash[X509_HASH_BYTES] = "";

    mem_free(c->pem);
    mem_free(c->bundle);
    c->pem = x509_pem(c->files.current.certificate);
    c->bundle = ca_files_print_bundle(&c->files);
    if (c->cross || c->files.sealing_block)
        x509_hash_key(X509_get0_pubkey(get_signer(c)->certificate), hash);
    (void)snprintf(c->issuer_id, sizeof(c->issuer_id), "%s%s", hash, c->cross ? "+cross" : "");
}

/* Reads the files again. If that fails, nothing changes. */
static err_t reload_files(struct ca *c, struct why *reterr)
{
    struct ca_files files = { .dir = mem_strdup(c->files.dir) };
    OWNED_MEM char *key_path = mem_printf("%s/ca.key", files.dir);
    /* ca_files_open would create a new installation in an emptied directory. */
    err_t e = fs_exists(key_path) ? ca_files_open(&files, reterr)
                                  : why(reterr, ERR_NOT_FOUND, "%s: the key is missing", key_path);

    ca_files_done(e ? &files : &c->files);
    if (e)
        return e;
    c->files = files;
    if (!files.next.key) {
        X509_free(c->cross);
        c->cross = NULL;
    }
    describe_files(c);
    return certify_server(c, reterr);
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
    err_t e = ca_files_load_key(&c->files, "server.key", &c->server_key, reterr);

    c->names = join_names(names);
    if (e == ERR_NOT_FOUND)
        e = replace_server_key(c, reterr);
    return e ? e : certify_server(c, reterr);
}

err_t ca_refresh(struct ca *c, const char *const *names, struct why *reterr)
{
    OWNED_MEM char *now = join_names(names);
    time_t soon = time(NULL) + (time_t)SERVER_DAYS * DAY_S / 3;

    if (!ca_has_key(c))
        return ERR_OK;
    if (strcmp(now, c->names) != 0 || !x509_is_valid_now(c->server_certificate) ||
        X509_cmp_time(X509_get0_notAfter(c->server_certificate), &soon) <= 0) {
        mem_free(c->names);
        c->names = mem_strdup(now);
        return certify_server(c, reterr);
    }
    return X509_cmp_current_time(X509_get0_notAfter(c->files.current.certificate)) < 0
               ? reload_files(c, reterr)
               : ERR_OK;
}

err_t ca_open(const char *data_dir, const char *const *names, struct ca **ret, struct why *reterr)
{
    OWNED(ca) c = mem_new(struct ca);
    err_t e;

    c->files.dir = mem_printf("%s/pki", data_dir);
    e = fs_mkdirs(fs_posix(), c->files.dir, 0700);
    if (e)
        return why(reterr, e, "%s: %s", c->files.dir, err_text(e));
    e = ca_files_open(&c->files, reterr);
    if (e)
        return e;
    describe_files(c);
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
    err_t e;

    c->files.dir = mem_printf("%s/pki", data_dir);
    e = ca_files_open_certificates(&c->files, reterr);
    if (!e)
        e = ca_files_load_key(&c->files, "server.key", &c->server_key, reterr);
    if (!e)
        e = ca_files_load_chain(&c->files, "server.crt", &c->server_certificate, &c->cross, reterr);
    if (e)
        return e;
    if (!c->files.next.certificate) { /* left over from a finished rotation */
        X509_free(c->cross);
        c->cross = NULL;
    }
    describe_files(c);
    *ret = c;
    c = NULL;
    return ERR_OK;
}

bool ca_has_key(const struct ca *c)
{
    return !c || c->files.current.key;
}

struct ca *ca_free(struct ca *c)
{
    if (!c)
        return NULL;
    ca_files_done(&c->files);
    EVP_PKEY_free(c->server_key);
    X509_free(c->cross);
    X509_free(c->server_certificate);
    mem_free(c->pem);
    mem_free(c->bundle);
    mem_free(c->names);
    while (c->contexts_n)
        SSL_CTX_free(c->contexts[--c->contexts_n].tls);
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
    err_t e;

    SSL_CTX_set_min_proto_version(s, TLS1_2_VERSION);
    SSL_CTX_set_mode(s, SSL_MODE_RELEASE_BUFFERS); /* what is idle holds no buffers */
    tls_groups_prefer(s, true);
    e = configure_context(c, s, clients, reterr);
    if (e) {
        SSL_CTX_free(s);
        return e;
    }
    if (clients) {
        SSL_CTX_set_verify(s, SSL_VERIFY_PEER, verify);
        SSL_CTX_set_session_id_context(s, (const uint8_t *)"klammd", 6);
        SSL_CTX_set_session_cache_mode(s, SSL_SESS_CACHE_OFF); /* agents stay connected for days */
        SSL_CTX_set_num_tickets(s, 0);
    }
    INVARIANT(c->contexts_n < CONTEXTS_MAX);
    SSL_CTX_up_ref(s);
    c->contexts[c->contexts_n].tls = s;
    c->contexts[c->contexts_n++].clients = clients;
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
    if (!key || i2d_PUBKEY(key, NULL) <= 0 || X509_REQ_verify(request, key) != 1) {
        X509_REQ_free(request);
        return why(reterr, ERR_INVALID,
                   "csr: must be a PEM certificate signing request with a valid signature");
    }
    *ret = request;
    return ERR_OK;
}

err_t ca_request_key(const char *csr_pem, char ret[65], struct why *reterr)
{
    X509_REQ *request;
    err_t e = read_request(csr_pem, &request, reterr);

    if (e)
        return e;
    x509_hash_key(X509_REQ_get0_pubkey(request), ret);
    X509_REQ_free(request);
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
    *ret_certificate = sign_leaf(c, x, "clientAuth", NULL);
    X509_free(x);
    X509_REQ_free(request);
    return ERR_OK;
}

void ca_certify(const struct ca *c, const char *name, const char *names, int64_t lifetime_s, char **ret_key,
                char **ret_certificate)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = x509_new(name, key, lifetime_s / 10, lifetime_s);

    *ret_certificate = sign_leaf(c, x, "serverAuth", names);
    *ret_key = x509_key_pem(key);
    X509_free(x);
    EVP_PKEY_free(key);
}

const char *ca_certificate(const struct ca *c)
{
    return c->pem;
}

void ca_fingerprint(const struct ca *c, char ret[65])
{
    x509_hash_certificate(c->files.current.certificate, ret);
}

const char *ca_bundle(const struct ca *c)
{
    return c->bundle;
}

const X509 *ca_current(const struct ca *c)
{
    return c->files.current.certificate;
}

const X509 *ca_next(const struct ca *c)
{
    return c->files.next.certificate;
}

bool ca_next_signs(const struct ca *c)
{
    return c->cross;
}

bool ca_was_rotated(const struct ca *c)
{
    return c->files.sealing_block;
}

const char *ca_issuer_id(const struct ca *c)
{
    return c ? c->issuer_id : "";
}

/* An earlier attempt may have replaced ca.key and then failed; its key is kept. */
err_t ca_create_next(struct ca *c, struct why *reterr)
{
    err_t e = reload_files(c, reterr);

    if (e || c->files.next.key)
        return e;
    e = replace_server_key(c, reterr);
    if (!e)
        e = certify_server(c, reterr);
    if (!e)
        e = ca_files_add_next(&c->files, reterr);
    return e ? e : reload_files(c, reterr);
}

err_t ca_sign_with_next(struct ca *c, struct why *reterr)
{
    INVARIANT(c->files.next.key && !c->cross);
    c->cross = ca_files_cross_sign(&c->files);
    describe_files(c);
    return certify_server(c, reterr);
}

err_t ca_retire_current(struct ca *c, struct why *reterr)
{
    err_t e;

    INVARIANT(c->files.next.key);
    e = ca_files_promote_next(&c->files, reterr);
    return e ? e : reload_files(c, reterr);
}

const char *ca_directory(const struct ca *c)
{
    return c->files.dir;
}

err_t ca_follow(struct ca *c, bool next_signs, struct why *reterr)
{
    OWNED_MEM char *before = mem_strdup(c->bundle);
    err_t e;

    X509_free(c->cross); /* it may be that of an earlier rotation */
    c->cross = NULL;
    e = reload_files(c, reterr);
    if (!e && c->files.next.key && strcmp(before, c->bundle) != 0) {
        e = replace_server_key(c, reterr);
        if (!e)
            e = certify_server(c, reterr);
    }
    return !e && next_signs && c->files.next.key ? ca_sign_with_next(c, reterr) : e;
}
