#include "common/tls/tls_store.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "common/buf.h"
#include "common/tls/dn.h"
#include "common/tls/store_cipher.h"

enum { LINE_BYTES = 64 };

struct tls_store *tls_store_free(struct tls_store *s)
{
    if (!s)
        return NULL;
    tls_store_free(s->alternative);
    EVP_PKEY_free(s->key);
    for (unsigned i = 0; i < s->n; i++)
        X509_free(s->certificates[i]);
    mem_free(s->certificates);
    for (unsigned i = 0; i < s->crls_n; i++)
        X509_CRL_free(s->crls[i]);
    mem_free(s->crls);
    mem_free(s);
    return NULL;
}

void tls_store_add(struct tls_store *s, X509 *c)
{
    s->certificates = mem_resize_array(s->certificates, s->n + 1, sizeof(X509 *));
    s->certificates[s->n++] = c;
}

void tls_store_share(struct tls_store *s, X509 *c)
{
    X509_up_ref(c);
    tls_store_add(s, c);
}

/* Takes over `crl`. */
static void add_crl(struct tls_store *s, X509_CRL *crl)
{
    s->crls = mem_resize_array(s->crls, s->crls_n + 1, sizeof(X509_CRL *));
    s->crls[s->crls_n++] = crl;
}

struct tls_store *tls_store_copy_trust(const struct tls_store *s)
{
    struct tls_store *copy = mem_new(struct tls_store);

    for (unsigned i = 0; i < s->n; i++)
        tls_store_share(copy, s->certificates[i]);
    for (unsigned i = 0; i < s->crls_n; i++) {
        X509_CRL_up_ref(s->crls[i]);
        add_crl(copy, s->crls[i]);
    }
    return copy;
}

/* ---- PEM ---- */

/* An editor may have saved ASCII as UTF-16: every second byte is zero. */
static struct str narrowed(struct str text, struct buf *b)
{
    bool wide = text.n >= 2 && (memcmp(text.p, "\xff\xfe", 2) == 0 || memcmp(text.p, "\xfe\xff", 2) == 0);

    if (!wide)
        return text;
    for (size_t i = 2; i < text.n; i++)
        if (text.p[i])
            buf_put_u8(b, (uint8_t)text.p[i]);
    return str_make((const char *)b->p, b->n);
}

static const char *find(struct str s, const char *what)
{
    return s.n ? memmem(s.p, s.n, what, strlen(what)) : NULL;
}

/* The base64 of a block in lines of 64, whatever stood between its characters. An old encrypted key
 * has headers, whose lines must stay: it is taken as it is. */
static void put_body(struct buf *b, struct str body)
{
    unsigned column = 0;

    if (find(body, "Proc-Type")) {
        buf_put_text(b, "\n");
        buf_put(b, body.p, body.n);
        return;
    }
    for (size_t i = 0; i < body.n; i++) {
        if (isspace((unsigned char)body.p[i]))
            continue;
        if (column++ % LINE_BYTES == 0)
            buf_put_text(b, "\n");
        buf_put_u8(b, (uint8_t)body.p[i]);
    }
    buf_put_text(b, "\n");
}

/* Takes the next block off `left` and writes it cleanly; `ret_name` is "CERTIFICATE" or the like. */
static bool next_block(struct str *left, struct buf *b, struct str *ret_name)
{
    static const char begin[] = "-----BEGIN ", dashes[] = "-----";
    const char *at = find(*left, begin), *end = left->p + left->n, *name, *body, *stop, *after;

    if (!at)
        return false;
    name = at + strlen(begin);
    body = find(str_make(name, (size_t)(end - name)), dashes);
    stop = body ? find(str_make(body + 5, (size_t)(end - body - 5)), "-----END ") : NULL;
    after = stop ? find(str_make(stop + 9, (size_t)(end - stop - 9)), dashes) : NULL;
    if (!after)
        return false;
    *ret_name = str_make(name, (size_t)(body - name));
    buf_clear(b);
    buf_put(b, at, (size_t)(body + 5 - at));
    put_body(b, str_make(body + 5, (size_t)(stop - body - 5)));
    buf_put(b, stop, (size_t)(after + 5 - stop));
    buf_put_text(b, "\n");
    *left = str_make(after + 5, (size_t)(end - after - 5));
    return true;
}

const char *tls_describe_error(void)
{
    const char *text = ERR_reason_error_string(ERR_peek_error());

    return text ? text : "unknown TLS error";
}

static err_t read_certificates(struct tls_store *s, struct str text, struct why *reterr)
{
    OWNED_BUF b = { 0 };
    struct str name;

    while (next_block(&text, &b, &name)) {
        BIO *in;
        X509 *c;

        if (!str_is(name, "CERTIFICATE") && !str_is(name, "X509 CERTIFICATE") &&
            !str_is(name, "TRUSTED CERTIFICATE"))
            continue;
        in = BIO_new_mem_buf(b.p, (int)b.n);
        c = PEM_read_bio_X509_AUX(in, NULL, NULL, NULL);
        BIO_free(in);
        if (!c)
            return why(reterr, ERR_INVALID, "certificate %u cannot be read: %s", s->n + 1,
                       tls_describe_error());
        tls_store_add(s, c);
        if (s->n > TLS_STORE_CERTIFICATES_MAX)
            return why(reterr, ERR_INVALID, "too many certificates; the limit is %d",
                       TLS_STORE_CERTIFICATES_MAX);
    }
    return s->n ? ERR_OK : why(reterr, ERR_INVALID, "no certificate in PEM format was found");
}

static err_t read_crls(struct tls_store *s, struct str text, struct why *reterr)
{
    OWNED_BUF b = { 0 };
    struct str name;

    while (next_block(&text, &b, &name)) {
        X509_CRL *crl;
        BIO *in;

        if (!str_is(name, "X509 CRL"))
            continue;
        if (s->crls_n == TLS_STORE_CERTIFICATES_MAX)
            return why(reterr, ERR_INVALID, "too many CRLs; the limit is %d", TLS_STORE_CERTIFICATES_MAX);
        in = BIO_new_mem_buf(b.p, (int)b.n);
        crl = PEM_read_bio_X509_CRL(in, NULL, NULL, NULL);
        BIO_free(in);
        if (!crl)
            return why(reterr, ERR_INVALID, "CRL %u cannot be read: %s", s->crls_n + 1, tls_describe_error());
        add_crl(s, crl);
    }
    return ERR_OK;
}

static int tell_password(char *to, int size, int writing, void *password)
{
    size_t n = password ? strlen(password) : 0;

    (void)writing;
    if (!n || n > (size_t)size)
        return -1;
    memcpy(to, password, n);
    return (int)n;
}

/* NULL unless the PEM block is a PKCS#8 key that is encrypted with a legacy cipher. */
static X509_SIG *parse_legacy_key(const struct buf *block)
{
    BIO *in = BIO_new_mem_buf(block->p, (int)block->n);
    X509_SIG *key = PEM_read_bio_PKCS8(in, NULL, tell_password, NULL);
    const X509_ALGOR *algorithm = NULL;

    BIO_free(in);
    ERR_clear_error();
    if (key)
        X509_SIG_get0(key, &algorithm, NULL);
    if (algorithm && store_cipher_is_legacy(algorithm))
        return key;
    X509_SIG_free(key);
    return NULL;
}

/* Frees `key`. */
static err_t decrypt_legacy_key(struct tls_store *s, X509_SIG *key, const char *password, struct why *reterr)
{
    err_t e = store_decrypt_key(key, password, &s->key, reterr);

    X509_SIG_free(key);
    if (e != ERR_UNAUTHENTICATED)
        return e;
    return why(reterr, ERR_INVALID, "the private key cannot be read with ssl.key.password: wrong password");
}

static err_t read_key(struct tls_store *s, struct str text, const char *password, struct why *reterr)
{
    OWNED_BUF b = { 0 };
    struct str name;

    while (next_block(&text, &b, &name)) {
        bool encrypted = find(str_make((const char *)b.p, b.n), "ENCRYPTED");
        X509_SIG *legacy;
        BIO *in;

        if (!find(name, "PRIVATE KEY"))
            continue;
        if (encrypted && !password)
            return why(reterr, ERR_INVALID, "the private key is encrypted and ssl.key.password is not set");
        legacy = encrypted ? parse_legacy_key(&b) : NULL;
        if (legacy)
            return decrypt_legacy_key(s, legacy, password, reterr);
        in = BIO_new_mem_buf(b.p, (int)b.n);
        s->key = PEM_read_bio_PrivateKey(in, NULL, tell_password, (void *)(uintptr_t)password);
        BIO_free(in);
        OPENSSL_cleanse(b.p, b.n);
        if (s->key)
            return ERR_OK;
        return why(reterr, ERR_INVALID, "the private key cannot be read%s: %s",
                   encrypted ? " with ssl.key.password" : "", tls_describe_error());
    }
    return why(reterr, ERR_INVALID, "no private key in PEM format was found");
}

/* ---- the chain ---- */

static void swap(X509 **a, X509 **b)
{
    X509 *c = *a;

    *a = *b;
    *b = c;
}

err_t tls_store_order_chain(struct tls_store *s, struct why *reterr)
{
    unsigned own = 0, end = 1;

    while (own < s->n && X509_check_private_key(s->certificates[own], s->key) != 1)
        own++;
    if (own == s->n) {
        OWNED_MEM char *name = dn_text(X509_get_subject_name(s->certificates[0]));

        return why(reterr, ERR_INVALID, "the private key does not belong to the certificate of %s", name);
    }
    swap(&s->certificates[0], &s->certificates[own]);
    for (unsigned i = end; i < s->n; i++) {
        if (X509_check_issued(s->certificates[i], s->certificates[end - 1]) != X509_V_OK ||
            X509_cmp(s->certificates[i], s->certificates[end - 1]) == 0) /* a second copy of the root */
            continue;
        swap(&s->certificates[end++], &s->certificates[i]);
        i = end - 1;
    }
    while (s->n > end)
        X509_free(s->certificates[--s->n]);
    return ERR_OK;
}

err_t tls_store_from_pem(struct str text, const struct str *key_text, const char *password,
                         struct tls_store **ret, struct why *reterr)
{
    OWNED(tls_store) s = mem_new(struct tls_store);
    OWNED_BUF narrow = { 0 }, narrow_key = { 0 };
    err_t e;

    ERR_clear_error();
    text = narrowed(text, &narrow);
    e = read_certificates(s, text, reterr);
    if (!e && !key_text)
        e = read_crls(s, text, reterr);
    if (!e && key_text)
        e = read_key(s, narrowed(*key_text, &narrow_key), password, reterr);
    if (!e && key_text)
        e = tls_store_order_chain(s, reterr);
    ERR_clear_error();
    if (e)
        return e;
    *ret = s;
    s = NULL;
    return ERR_OK;
}
