#include "agent/report/http.h"

#include <curl/curl.h>
#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/invariant.h"
#include "common/mem.h"
#include "common/net_curl.h"
#include "common/tls/tls_groups.h"

enum { POLL_MS = 1000 };

struct http_client {
    CURL *easy;
    CURLM *multi;
    bool used;         /* there may be an open connection */
    unsigned identity; /* that the open connection has shown */
    char reason[CURL_ERROR_SIZE];
};

/* A response can contain volume keys (api/agent/encryption.h), so every copy of it is overwritten. */
static void wipe_and_free(void *p)
{
    if (p)
        explicit_bzero(p, malloc_usable_size(p));
    free(p);
}

static void wipe_buffer(struct buf *b)
{
    if (b->p)
        explicit_bzero(b->p, b->n);
    buf_done(b);
}

void http_wipe_freed_json(void)
{
    json_set_alloc_funcs(malloc, wipe_and_free);
}

static size_t receive(char *p, size_t size, size_t n, void *ctx)
{
    struct buf *b = ctx;

    if (b->n + size * n > HTTP_ANSWER_BYTES_MAX)
        return 0;
    if (b->n + size * n > b->capacity) { /* realloc would leave a copy behind */
        struct buf larger = { 0 };

        (void)buf_reserve(&larger, 2 * b->n + size * n);
        buf_put(&larger, b->p, b->n);
        wipe_buffer(b);
        *b = larger;
    }
    buf_put(b, p, size * n);
    explicit_bzero(p, size * n);
    return size * n;
}

/* The one authority that counts has signed it: that a clock was ahead then, or this one is behind,
 * is no reason to be shut out. Nor is the expiry of the pinned CA certificate itself (RFC 5280 does not check
 * a trust anchor): the agent must still reach klammd to learn of its successor. */
static int verify(int good, X509_STORE_CTX *ctx)
{
    int error = X509_STORE_CTX_get_error(ctx);
    bool is_anchor = X509_STORE_CTX_get_error_depth(ctx) >= X509_STORE_CTX_get_num_untrusted(ctx);

    if (good || !(error == X509_V_ERR_CERT_NOT_YET_VALID ||
                  (is_anchor && error == X509_V_ERR_CERT_HAS_EXPIRED)))
        return good;
    X509_STORE_CTX_set_error(ctx, X509_V_OK);
    return 1;
}

static CURLcode on_tls(CURL *h, void *tls, void *ctx)
{
    (void)h;
    (void)ctx;
    SSL_CTX_set_options(tls, SSL_OP_CLEANSE_PLAINTEXT);
    SSL_CTX_set_mode(tls, SSL_MODE_NO_AUTO_CHAIN); /* klammd has the CA, and parsing it is slow */
    SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, verify);
    tls_groups_prefer(tls, false);
    return CURLE_OK;
}

/* The kernel's nine questions would take 18 s more. */
static int on_socket(void *ctx, curl_socket_t fd, curlsocktype purpose)
{
    const int questions = 2;
    int failed = setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &questions, sizeof(questions));

    return failed ? CURL_SOCKOPT_ERROR : net_prepare_curl_socket(ctx, fd, purpose);
}

static void set_up(CURL *h, const struct http_call *c, const char *body, struct curl_slist *headers,
                   struct buf *answer)
{
    struct net_curl_options options = { .ca_file = c->unverified ? NULL : c->ca_file };

    INVARIANT(c->unverified || c->ca_file); /* the system's CAs must never vouch for klammd */
    curl_easy_reset(h);
    MUST(net_set_curl_options(curl_easy_setopt, h, options));
    curl_easy_setopt(h, CURLOPT_URL, c->url);
    curl_easy_setopt(h, CURLOPT_TIMEOUT, c->timeout_s);
    curl_easy_setopt(h, CURLOPT_CONNECTTIMEOUT, 5L);
    if (c->unverified) {
        curl_easy_setopt(h, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(h, CURLOPT_SSL_VERIFYHOST, 0L);
    } else {
        net_disable_curl_ca_cache(h); /* a CA rotation changes the file */
        curl_easy_setopt(h, CURLOPT_SSL_CTX_FUNCTION, on_tls);
    }
    curl_easy_setopt(h, CURLOPT_POSTFIELDS, body);
    curl_easy_setopt(h, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, receive);
    curl_easy_setopt(h, CURLOPT_WRITEDATA, answer);
    /* A poll waits for long: a klammd that the network has swallowed is noticed by the kernel. */
    curl_easy_setopt(h, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(h, CURLOPT_TCP_KEEPIDLE, 5L);
    curl_easy_setopt(h, CURLOPT_TCP_KEEPINTVL, 2L);
    curl_easy_setopt(h, CURLOPT_SOCKOPTFUNCTION, on_socket);
    /* A resumed session would show the certificate of its first handshake. */
    curl_easy_setopt(h, CURLOPT_SSL_SESSIONID_CACHE, 0L);
    if (c->key_file) {
        curl_easy_setopt(h, CURLOPT_SSLKEY, c->key_file);
        curl_easy_setopt(h, CURLOPT_SSLCERT, c->certificate_file);
    }
}

/* It owns the connection. */
static void new_multi(struct http_client *c)
{
    c->multi = curl_multi_init();
    INVARIANT(c->multi);
    curl_multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, 1L); /* a fresh one drops the old one */
}

struct http_client *http_new(void)
{
    struct http_client *c = mem_new(struct http_client);

    c->easy = curl_easy_init();
    INVARIANT(c->easy);
    new_multi(c);
    return c;
}

bool http_is_open(const struct http_client *c)
{
    return c->used;
}

void http_hang_up(struct http_client *c)
{
    if (!c->used)
        return;
    curl_multi_cleanup(c->multi);
    new_multi(c);
    c->used = false;
}

struct http_client *http_free(struct http_client *c)
{
    if (!c)
        return NULL;
    curl_multi_cleanup(c->multi);
    curl_easy_cleanup(c->easy);
    mem_free(c);
    return NULL;
}

void http_wake(struct http_client *c)
{
    (void)curl_multi_wakeup(c->multi);
}

static bool stopped(const struct http_call *call)
{
    return (call->stop && atomic_load(call->stop)) ||
           (call->moves && atomic_load(call->moves) != call->moves_seen);
}

/* What curl_easy_perform does, but it can be woken. */
static CURLcode perform(struct http_client *c, const struct http_call *call)
{
    CURLcode code = CURLE_ABORTED_BY_CALLBACK;
    int running = 1, left;
    CURLMsg *m;

    curl_multi_add_handle(c->multi, c->easy);
    while (running && !stopped(call) && !curl_multi_perform(c->multi, &running))
        if (running)
            (void)curl_multi_poll(c->multi, NULL, 0, POLL_MS, NULL);
    while ((m = curl_multi_info_read(c->multi, &left)))
        if (m->msg == CURLMSG_DONE)
            code = m->data.result;
    curl_multi_remove_handle(c->multi, c->easy);
    return code;
}

/* What libcurl says, and the system when it was a connection that failed. */
static err_t failed(const struct http_client *c, CURLcode code, const char *url, struct why *reterr)
{
    err_t e = code == CURLE_OPERATION_TIMEDOUT ? ERR_TIMEOUT : ERR_UNREACHABLE;
    long error = 0;

    curl_easy_getinfo(c->easy, CURLINFO_OS_ERRNO, &error);
    if (code == CURLE_COULDNT_CONNECT && error)
        return why(reterr, e, "%s: %s", url, strerror((int)error));
    return why(reterr, e, "%s: %s", url, c->reason[0] ? c->reason : curl_easy_strerror(code));
}

err_t http_post(struct http_client *c, const struct http_call *call, const json_t *body, long *ret_status,
                json_t **ret, struct why *reterr)
{
    __attribute__((cleanup(wipe_buffer))) struct buf answer = { 0 };
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    char *text = json_dumps(body, JSON_COMPACT);
    CURLcode code;

    *ret = NULL;
    *ret_status = 0;
    set_up(c->easy, call, text, headers, &answer);
    curl_easy_setopt(c->easy, CURLOPT_FRESH_CONNECT, (long)(call->identity != c->identity));
    curl_easy_setopt(c->easy, CURLOPT_ERRORBUFFER, c->reason);
    c->reason[0] = '\0';
    c->identity = call->identity;
    c->used = true;
    code = perform(c, call);
    curl_easy_getinfo(c->easy, CURLINFO_RESPONSE_CODE, ret_status);
    curl_slist_free_all(headers);
    free(text);
    if (code == CURLE_ABORTED_BY_CALLBACK)
        return why(reterr, ERR_CLOSED, "stopped");
    if (code != CURLE_OK)
        return failed(c, code, call->url, reterr);
    *ret = json_loadb((char *)answer.p, answer.n, 0, NULL);
    return ERR_OK;
}
