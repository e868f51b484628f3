#include "broker/net/jwks_fetch.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <strings.h>

#include "broker/config/config_tls.h"
#include "common/clock.h"
#include "common/net_curl.h"
#include "common/tls/tls_store.h"

enum { HTTP_OK = 200 };

struct jwks_fetch {
    struct buf trusted, own;       /* PEM; empty if not configured */
    struct buf ciphers, ciphers13; /* in OpenSSL's syntax, for TLS 1.2 and 1.3; empty: the defaults */
    bool tls12, tls13;
};

/* libcurl brings thirty other libraries, which take longer to load than the rest of a broker's startup. Few
 * brokers need it, so it is loaded with the first URL. */
struct curl {
    CURL *(*init)(void);
    CURLcode (*setopt)(CURL *c, CURLoption o, ...);
    CURLcode (*getinfo)(CURL *c, CURLINFO i, ...);
    CURLcode (*perform)(CURL *c);
    void (*cleanup)(CURL *c);
    const char *(*strerror)(CURLcode code);
};

static err_t load_curl(struct curl *ret, struct why *reterr)
{
    void *library = dlopen("libcurl.so.4", RTLD_NOW); /* never unloaded; later calls return the same */
    const struct {
        const char *name;
        void *to;
    } functions[] = {
        { "curl_easy_init", (void *)&ret->init },       { "curl_easy_setopt", (void *)&ret->setopt },
        { "curl_easy_getinfo", (void *)&ret->getinfo }, { "curl_easy_perform", (void *)&ret->perform },
        { "curl_easy_cleanup", (void *)&ret->cleanup }, { "curl_easy_strerror", (void *)&ret->strerror },
    };

    for (size_t i = 0; i < ARRAY_LEN(functions); i++) {
        void *found = library ? dlsym(library, functions[i].name) : NULL;

        if (!found) {
            (void)why(reterr, ERR_UNSUPPORTED, "%s", dlerror());
            return ERR_UNSUPPORTED;
        }
        memcpy(functions[i].to, (const void *)&found, sizeof(found));
    }
    return ERR_OK;
}

static bool write_pem(const struct tls_store *s, struct buf *ret)
{
    BIO *out = BIO_new(BIO_s_secmem());
    bool ok = out && s->n && (!s->key || PEM_write_bio_PrivateKey(out, s->key, NULL, NULL, 0, NULL, NULL));
    char *text = NULL;
    long n;

    for (unsigned i = 0; i < s->n && ok; i++)
        ok = PEM_write_bio_X509(out, s->certificates[i]);
    n = ok ? BIO_get_mem_data(out, &text) : 0;
    if (n > 0)
        buf_put(ret, text, (size_t)n);
    BIO_free(out);
    return n > 0;
}

static err_t read_stores(struct jwks_fetch *f, const struct properties *options, struct why *reterr)
{
    OWNED(tls_store) own = NULL;
    OWNED(tls_store) trusted = NULL;
    err_t e = config_tls_stores_of_options(options, &own, &trusted, reterr);

    if (e)
        return e;
    if (own && !write_pem(own, &f->own))
        return why(reterr, ERR_INVALID, "the keystore has no usable certificate");
    if (trusted && !write_pem(trusted, &f->trusted))
        return why(reterr, ERR_INVALID, "the truststore has no usable certificate");
    return ERR_OK;
}

/* Both options list what is allowed, so skipping an item that OpenSSL lacks allows nothing more. */
static err_t read_protocols(struct jwks_fetch *f, const struct properties *options, struct why *reterr)
{
    const char *protocols = properties_get(options, "ssl.enabled.protocols");
    const char *suites = properties_get(options, "ssl.cipher.suites");
    struct str item;

    if (protocols && *protocols) {
        f->tls12 = config_list_has(protocols, "TLSv1.2");
        f->tls13 = config_list_has(protocols, "TLSv1.3");
    }
    for (const char *at = suites; config_next_item(&at, &item);) {
        OWNED_MEM char *standard = mem_strndup(item.p, item.n);
        const char *name = OPENSSL_cipher_name(standard);
        struct buf *list = strncmp(name, "TLS_", 4) == 0 ? &f->ciphers13 : &f->ciphers;

        if (strcmp(name, "(NONE)") != 0)
            buf_printf(list, "%s%s", list->n ? ":" : "", name);
    }
    if (suites && *suites) {
        f->tls12 = f->tls12 && *buf_text(&f->ciphers);
        f->tls13 = f->tls13 && *buf_text(&f->ciphers13);
    }
    if (f->tls12 || f->tls13)
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "ssl.enabled.protocols and ssl.cipher.suites allow neither TLSv1.2 nor TLSv1.3");
}

err_t jwks_fetch_new(const struct properties *options, struct jwks_fetch **ret, struct why *reterr)
{
    OWNED(jwks_fetch) f = mem_new(struct jwks_fetch);
    struct why reason;

    f->tls12 = f->tls13 = true;
    if (options && (read_stores(f, options, &reason) || read_protocols(f, options, &reason)))
        return why(reterr, ERR_INVALID, "ssl.* options in sasl.jaas.config: %s", reason.text);
    *ret = f;
    f = NULL;
    return ERR_OK;
}

struct jwks_fetch *jwks_fetch_free(struct jwks_fetch *f)
{
    if (!f)
        return NULL;
    if (f->own.p)
        explicit_bzero(f->own.p, f->own.n);
    buf_done(&f->own);
    buf_done(&f->trusted);
    buf_done(&f->ciphers);
    buf_done(&f->ciphers13);
    mem_free(f);
    return NULL;
}

static size_t append_body(char *p, size_t size, size_t n, void *ctx)
{
    struct buf *b = ctx;

    if (b->n + size * n > JWKS_BYTES_MAX)
        return 0; /* curl ends the transfer */
    buf_put(b, p, size * n);
    return size * n;
}

/* False if libcurl lacks an option: the request must not go out without it. */
static bool set_tls_options(const struct jwks_fetch *f, const struct curl *curl, CURL *c)
{
    struct curl_blob trusted = { f->trusted.p, f->trusted.n, CURL_BLOB_COPY };
    struct curl_blob own = { f->own.p, f->own.n, CURL_BLOB_COPY };
    long versions = (long)(f->tls12 ? CURL_SSLVERSION_TLSv1_2 : CURL_SSLVERSION_TLSv1_3) |
                    (long)(f->tls13 ? CURL_SSLVERSION_MAX_TLSv1_3 : CURL_SSLVERSION_MAX_TLSv1_2);

    if (trusted.len && (curl->setopt(c, CURLOPT_CAINFO_BLOB, &trusted) ||
                        curl->setopt(c, CURLOPT_CAINFO, NULL) || curl->setopt(c, CURLOPT_CAPATH, NULL)))
        return false;
    if (own.len &&
        (curl->setopt(c, CURLOPT_SSLCERT_BLOB, &own) || curl->setopt(c, CURLOPT_SSLKEY_BLOB, &own)))
        return false;
    if (f->tls12 && f->ciphers.n && curl->setopt(c, CURLOPT_SSL_CIPHER_LIST, f->ciphers.p))
        return false;
    if (f->tls13 && f->ciphers13.n && curl->setopt(c, CURLOPT_TLS13_CIPHERS, f->ciphers13.p))
        return false;
    return !curl->setopt(c, CURLOPT_SSLVERSION, versions);
}

static bool is_https(const char *url)
{
    return strncasecmp(url, "https:", strlen("https:")) == 0;
}

/* libcurl's own redirects cannot allow HTTP only until the first HTTPS hop. */
static err_t follow_redirects(const struct curl *curl, CURL *c, const char *first, struct buf *ret,
                              struct why *reterr)
{
    int64_t end_ms = clock_mono_ms() + JWKS_FETCH_MS;
    OWNED_MEM char *url = mem_strdup(first);

    for (int hop = 0; hop <= JWKS_REDIRECTS_MAX; hop++) {
        long left_ms = (long)(end_ms - clock_mono_ms()), status = 0;
        const char *next = NULL;
        CURLcode code = curl->setopt(c, CURLOPT_URL, url);

        buf_clear(ret);
        if (!code)
            code = left_ms > 0 ? curl->setopt(c, CURLOPT_TIMEOUT_MS, left_ms) : CURLE_OPERATION_TIMEDOUT;
        if (!code)
            code = curl->perform(c);
        if (code)
            return why(reterr, ERR_UNREACHABLE, "%s", curl->strerror(code));
        (void)curl->getinfo(c, CURLINFO_RESPONSE_CODE, &status);
        (void)curl->getinfo(c, CURLINFO_REDIRECT_URL, &next);
        if (status == HTTP_OK)
            return ERR_OK;
        if (!next)
            return why(reterr, ERR_UNREACHABLE, "the server responded with HTTP status %ld", status);
        if (is_https(url) && !is_https(next))
            return why(reterr, ERR_FORBIDDEN, "the server redirected from HTTPS to another protocol");
        mem_free(url);
        url = mem_strdup(next);
    }
    return why(reterr, ERR_UNREACHABLE, "the server redirected more than %d times", JWKS_REDIRECTS_MAX);
}

err_t jwks_fetch_get(const struct jwks_fetch *f, const char *url, struct buf *ret, struct why *reterr)
{
    struct curl curl;
    err_t e = load_curl(&curl, reterr);
    CURL *c = e ? NULL : curl.init();

    if (!c)
        return e ? e : why(reterr, ERR_NOMEM, "cannot initialize libcurl");
    if (!net_set_curl_options(curl.setopt, c, (struct net_curl_options){ .uses_environment_proxy = true }) ||
        curl.setopt(c, CURLOPT_WRITEFUNCTION, append_body) || curl.setopt(c, CURLOPT_WRITEDATA, ret) ||
        !set_tls_options(f, &curl, c))
        e = why(reterr, ERR_UNSUPPORTED, "this version of libcurl lacks a required option");
    else
        e = follow_redirects(&curl, c, url, ret, reterr);
    curl.cleanup(c);
    return e;
}
