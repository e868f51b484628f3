#include "controlplane/fleet/security/ca_files.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "common/fs.h"
#include "common/invariant.h"
#include "common/log.h"
#include "common/mem.h"
#include "controlplane/fleet/security/x509.h"
#include "controlplane/store/seal.h"

enum { CA_DAYS = 3650, DAY_S = 86400, PEM_BYTES_MAX = 64 * 1024 };

/* Earlier than any klammd, so a CA is valid whatever the clock said when it was created. */
#define CA_SINCE "20200101000000Z"
#define NEXT_KEY_LABEL "KLAMM NEXT CA KEY"

err_t ca_files_save(const struct ca_files *f, const char *name, const char *text, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", f->dir, name);
    mode_t mode = strstr(name, ".key") ? 0600 : 0644;
    err_t e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), mode);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static err_t read_file(const struct ca_files *f, const char *name, struct buf *ret, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", f->dir, name);
    err_t e = fs_read_all(fs_posix(), path, PEM_BYTES_MAX, ret);

    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

static err_t refuse_file(const struct ca_files *f, const char *name, const char *expected, const char *text,
                         struct why *reterr)
{
    return why(reterr, ERR_CORRUPT, "%s/%s: expected %s in PEM format%s; restore the file from a backup",
               f->dir, name, expected, strstr(text, "ENCRYPTED") ? ", without encryption" : "");
}

static EVP_PKEY *parse_key(const char *text)
{
    char no_passphrase[] = "";
    BIO *b = BIO_new_mem_buf(text, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(b, NULL, NULL, no_passphrase);

    BIO_free(b);
    ERR_clear_error();
    return key;
}

err_t ca_files_load_key(const struct ca_files *f, const char *name, EVP_PKEY **ret, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e = read_file(f, name, &text, reterr);

    if (e)
        return e;
    *ret = parse_key(buf_text(&text));
    return *ret ? ERR_OK : refuse_file(f, name, "a private key", buf_text(&text), reterr);
}

err_t ca_files_load_chain(const struct ca_files *f, const char *name, X509 **ret_first, X509 **ret_second,
                          struct why *reterr)
{
    OWNED_BUF text = { 0 };
    char no_passphrase[] = "";
    err_t e = read_file(f, name, &text, reterr);
    BIO *b;

    if (e)
        return e;
    b = BIO_new_mem_buf(buf_text(&text), -1);
    *ret_first = PEM_read_bio_X509(b, NULL, NULL, no_passphrase);
    *ret_second = *ret_first ? PEM_read_bio_X509(b, NULL, NULL, no_passphrase) : NULL;
    BIO_free(b);
    ERR_clear_error();
    return *ret_first ? ERR_OK : refuse_file(f, name, "a certificate", "", reterr);
}

/* --- ca.key --- */

static EVP_PKEY *parse_next_key(const char *text)
{
    char no_passphrase[] = "";
    BIO *b = BIO_new_mem_buf(text, -1);
    EVP_PKEY *key = NULL;
    uint8_t *der;
    long n;

    if (PEM_bytes_read_bio(&der, &n, NULL, NEXT_KEY_LABEL, b, NULL, no_passphrase)) {
        const uint8_t *at = der;

        key = d2i_AutoPrivateKey(NULL, &at, n);
        OPENSSL_clear_free(der, (size_t)n);
    }
    BIO_free(b);
    ERR_clear_error();
    return key;
}

static void put_next_key(struct buf *to, const EVP_PKEY *key)
{
    BIO *b = BIO_new(BIO_s_mem());
    uint8_t *der = NULL;
    int n = i2d_PrivateKey(key, &der);
    char *text;
    long text_n;

    MUST(n > 0 && PEM_write_bio(b, NEXT_KEY_LABEL, "", der, n));
    text_n = BIO_get_mem_data(b, &text);
    buf_put(to, text, (size_t)text_n);
    OPENSSL_clear_free(der, (size_t)n);
    BIO_free(b);
}

static err_t load_keys(struct ca_files *f, struct why *reterr)
{
    OWNED_BUF file = { 0 };
    err_t e = read_file(f, "ca.key", &file, reterr);
    const char *text = buf_text(&file);

    if (e)
        return e;
    f->current.key = parse_key(text);
    if (!f->current.key)
        return refuse_file(f, "ca.key", "a private key", text, reterr);
    f->next.key = parse_next_key(text);
    if (!f->next.key && strstr(text, NEXT_KEY_LABEL))
        return refuse_file(f, "ca.key", "the key of the next CA", text, reterr);
    if (!strstr(text, SEAL_PEM_LABEL))
        return ERR_OK;
    f->sealing_block = seal_print_key(text);
    return f->sealing_block ? ERR_OK : refuse_file(f, "ca.key", "the sealing key", text, reterr);
}

static err_t save_keys(const struct ca_files *f, const char *sealing_block, const EVP_PKEY *next,
                       EVP_PKEY *current, struct why *reterr)
{
    OWNED_MEM char *pem = x509_key_pem(current);
    OWNED_BUF text = { 0 };

    buf_put_text(&text, sealing_block ? sealing_block : "");
    if (next)
        put_next_key(&text, next);
    buf_put_text(&text, pem);
    return ca_files_save(f, "ca.key", buf_text(&text), reterr);
}

err_t ca_files_add_next(const struct ca_files *f, struct why *reterr)
{
    EVP_PKEY *next = EVP_EC_gen("P-256");
    err_t e = save_keys(f, f->sealing_block, next, f->current.key, reterr);

    EVP_PKEY_free(next);
    return e;
}

err_t ca_files_promote_next(const struct ca_files *f, struct why *reterr)
{
    OWNED_MEM char *old = x509_key_pem(f->current.key);
    OWNED_MEM char *sealing_block = seal_print_key(f->sealing_block ? f->sealing_block : old);

    if (!sealing_block)
        return why(reterr, ERR_INVALID, "%s/ca.key: cannot derive the sealing key", f->dir);
    return save_keys(f, sealing_block, NULL, f->next.key, reterr);
}

/* --- ca.crt --- */

/* The name depends only on the key, so a certificate that is issued again denotes the same CA. */
static char *derive_name(const EVP_PKEY *key)
{
    char hash[X509_HASH_BYTES];

    x509_hash_key(key, hash);
    return mem_printf("klamm %.12s", hash);
}

static X509 *new_certificate(EVP_PKEY *key, bool is_first)
{
    OWNED_MEM char *name = is_first ? mem_strdup("klamm") : derive_name(key);
    X509 *x = x509_new(name, key, 0, (int64_t)CA_DAYS * DAY_S);

    ASN1_TIME_set_string(X509_getm_notBefore(x), CA_SINCE);
    x509_identify(x, x, true);
    return x;
}

X509 *ca_files_cross_sign(const struct ca_files *f)
{
    X509 *x = new_certificate(f->next.key, false);

    x509_extend(x, f->current.certificate, NID_authority_key_identifier, "keyid:always");
    x509_sign(x, f->current.certificate, f->current.key);
    return x;
}

/* Returns whether a new certificate was needed. */
static bool certify_pair(struct ca_pair *p, bool is_first)
{
    if (!p->key || (p->certificate && x509_is_valid_now(p->certificate)))
        return false;
    if (p->certificate)
        log_event(LOG_ERROR, "ca_recertified",
                  "reason=\"klammd's CA certificate had expired and was issued again for the same key; give "
                  "clients the new pki/ca.crt\"");
    X509_free(p->certificate);
    p->certificate = new_certificate(p->key, is_first);
    x509_sign(p->certificate, p->certificate, p->key);
    return true;
}

char *ca_files_print_bundle(const struct ca_files *f)
{
    OWNED_MEM char *current = x509_pem(f->current.certificate);
    OWNED_MEM char *next = f->next.certificate ? x509_pem(f->next.certificate) : NULL;

    return mem_printf("%s%s", current, next ? next : "");
}

/* Whether the certificate is that of a CA that a rotation has created. */
static bool is_successor(const X509 *x)
{
    OWNED_MEM char *derived = derive_name(X509_get0_pubkey(x));
    char name[X509_HASH_BYTES] = "";

    (void)X509_NAME_get_text_by_NID(X509_get_subject_name(x), NID_commonName, name, sizeof(name));
    return strcmp(name, derived) == 0;
}

static X509 *take_certificate_of(const EVP_PKEY *key, X509 *found[2])
{
    X509 *ret = NULL;

    for (int i = 0; key && !ret && i < 2; i++)
        if (found[i] && X509_check_private_key(found[i], key) == 1) {
            ret = found[i];
            found[i] = NULL;
        }
    ERR_clear_error();
    return ret;
}

/* Assigns the certificates in ca.crt to the keys, and rewrites the file if it lags behind ca.key. */
static err_t match_certificates(struct ca_files *f, X509 *found[2], struct why *reterr)
{
    OWNED_MEM char *bundle = NULL;
    bool exists = found[0], is_stale;

    f->current.certificate = take_certificate_of(f->current.key, found);
    f->next.certificate = take_certificate_of(f->next.key, found);
    if (exists && !f->current.certificate && !f->next.certificate)
        return why(reterr, ERR_CORRUPT,
                   "%s/ca.crt: the certificate does not match the key %s/ca.key; restore both from the same "
                   "backup",
                   f->dir, f->dir);
    if (!f->sealing_block && f->current.certificate && is_successor(f->current.certificate))
        return refuse_file(f, "ca.key", "the sealing key", "", reterr);
    is_stale = found[0]; /* a retired CA */
    is_stale |= certify_pair(&f->current, !f->sealing_block);
    is_stale |= certify_pair(&f->next, false);
    bundle = ca_files_print_bundle(f);
    return is_stale ? ca_files_save(f, "ca.crt", bundle, reterr) : ERR_OK;
}

err_t ca_files_open(struct ca_files *f, struct why *reterr)
{
    X509 *found[2] = { NULL, NULL };
    err_t of_key = load_keys(f, reterr), e;

    if (of_key && of_key != ERR_NOT_FOUND)
        return of_key;
    e = ca_files_load_chain(f, "ca.crt", &found[0], &found[1], reterr);
    if (e && e != ERR_NOT_FOUND)
        return e;
    if (of_key && !e) {
        e = why(reterr, ERR_NOT_FOUND,
                "%s/ca.key: the key is missing, although %s/ca.crt exists; restore the key from a backup. If "
                "you delete both files, klammd creates a new certificate authority, which existing agents do "
                "not trust",
                f->dir, f->dir);
    } else if (of_key) {
        f->current.key = EVP_EC_gen("P-256");
        e = save_keys(f, NULL, NULL, f->current.key, reterr);
    } else {
        e = ERR_OK;
    }
    if (!e)
        e = match_certificates(f, found, reterr);
    X509_free(found[0]);
    X509_free(found[1]);
    return e;
}

err_t ca_files_open_certificates(struct ca_files *f, struct why *reterr)
{
    return ca_files_load_chain(f, "ca.crt", &f->current.certificate, &f->next.certificate, reterr);
}

void ca_files_done(struct ca_files *f)
{
    EVP_PKEY_free(f->current.key);
    EVP_PKEY_free(f->next.key);
    X509_free(f->current.certificate);
    X509_free(f->next.certificate);
    mem_free(f->sealing_block);
    mem_free(f->dir);
    *f = (struct ca_files){ 0 };
}
