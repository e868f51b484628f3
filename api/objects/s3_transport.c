#include "api/objects/s3_transport.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "api/objects/backend.h"
#include "api/objects/libcurl.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/invariant.h"
#include "common/mem.h"
#include "common/net_curl.h"
#include "common/printable.h"

enum {
    IDLE_CONNECTIONS_MAX = 16,
    BUFFER_BYTES = 256 << 10,
    /* A larger body waits for 100 Continue, so that a refusal arrives before the server hangs up. */
    EAGER_BODY_BYTES_MAX = 1 << 20,
    /* An attempt may last this many timeouts, plus one for each BYTES_PER_TIMEOUT that it transfers. */
    TIMEOUTS_PER_ATTEMPT = 3,
    BYTES_PER_TIMEOUT = 2 << 20,
    /* A server may be silent for one more timeout while it copies this much. */
    COPIED_BYTES_PER_TIMEOUT = 32 << 20,
};

/* The multi handle owns the socket, and can wait for an interrupt together with it. */
struct connection {
    CURLM *multi;
    CURL *easy;
};

struct s3_transport {
    const struct libcurl *curl;
    char *ca_file;
    char *proxy, *proxy_login; /* apart, so that no message of libcurl can quote the password */
    int64_t timeout_ms;
    int interrupt_fd; /* never read, so it stays readable */
    pthread_mutex_t lock;
    struct connection idle[IDLE_CONNECTIONS_MAX];
    size_t idle_n;
};

struct transfer {
    const struct s3_http_request *request;
    struct s3_response *response;
    int64_t sent, progress_ms;
    err_t source_error;
    struct why *reterr;
    char curl_error[CURL_ERROR_SIZE];
};

err_t s3_transport_new(const struct object_settings *settings, struct s3_transport **ret, struct why *reterr)
{
    const struct libcurl *curl;
    struct s3_transport *t;
    err_t e = libcurl_load(&curl, reterr);
    int fd;

    if (e)
        return e;
    fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0)
        return why(reterr, ERR_NOMEM, "cannot create the object store client: %s", err_text(ERR_NOMEM));
    t = mem_new(struct s3_transport);
    t->curl = curl;
    t->ca_file = settings->ca_file ? mem_strdup(settings->ca_file) : NULL;
    t->proxy = settings->proxy.p ? mem_printf("http://%.*s", STR_ARG(settings->proxy)) : NULL;
    t->proxy_login = settings->proxy_login.p ? mem_printf("%.*s", STR_ARG(settings->proxy_login)) : NULL;
    t->timeout_ms = settings->timeout_ms;
    t->interrupt_fd = fd;
    pthread_mutex_init(&t->lock, NULL);
    *ret = t;
    return ERR_OK;
}

static void close_connection(const struct s3_transport *t, struct connection c)
{
    if (c.easy)
        t->curl->easy_cleanup(c.easy);
    if (c.multi)
        t->curl->multi_cleanup(c.multi);
}

void s3_transport_free(struct s3_transport *t)
{
    while (t->idle_n)
        close_connection(t, t->idle[--t->idle_n]);
    pthread_mutex_destroy(&t->lock);
    close(t->interrupt_fd);
    mem_free(t->ca_file);
    mem_free(t->proxy);
    mem_free(t->proxy_login);
    mem_free(t);
}

void s3_transport_interrupt(struct s3_transport *t)
{
    MUST(eventfd_write(t->interrupt_fd, 1) == 0);
}

void s3_transport_pause(const struct s3_transport *t, int ms)
{
    struct pollfd interrupt = { .fd = t->interrupt_fd, .events = POLLIN };
    int64_t end_ms = clock_mono_ms() + ms;

    while (ms > 0 && poll(&interrupt, 1, ms) < 0 && errno == EINTR)
        ms = (int)(end_ms - clock_mono_ms());
}

static bool take_connection(struct s3_transport *t, struct connection *ret)
{
    pthread_mutex_lock(&t->lock);
    *ret = t->idle_n ? t->idle[--t->idle_n] : (struct connection){ 0 };
    pthread_mutex_unlock(&t->lock);
    if (ret->easy)
        return true;
    *ret = (struct connection){ t->curl->multi_init(), t->curl->easy_init() };
    if (ret->multi && ret->easy && !t->curl->multi_setopt(ret->multi, CURLMOPT_MAXCONNECTS, 1L))
        return true;
    close_connection(t, *ret);
    return false;
}

static void return_connection(struct s3_transport *t, struct connection c)
{
    bool is_kept;

    t->curl->easy_reset(c.easy); /* drops the pointers to the transfer */
    pthread_mutex_lock(&t->lock);
    is_kept = t->idle_n < IDLE_CONNECTIONS_MAX;
    if (is_kept)
        t->idle[t->idle_n++] = c;
    pthread_mutex_unlock(&t->lock);
    if (!is_kept)
        close_connection(t, c);
}

static size_t receive_header(char *p, size_t size, size_t count, void *arg)
{
    struct transfer *x = arg;

    x->progress_ms = clock_mono_ms();
    return s3_response_add_header(x->response, str_make(p, size * count)) ? size * count : 0;
}

static size_t receive_body(char *p, size_t size, size_t count, void *arg)
{
    struct transfer *x = arg;

    x->progress_ms = clock_mono_ms();
    return s3_response_add_body(x->response, slice_make(p, size * count)) ? size * count : 0;
}

static size_t supply_body(char *p, size_t size, size_t count, void *arg)
{
    struct transfer *x = arg;
    uint64_t left = (uint64_t)(x->request->body->n - x->sent);
    size_t n = left < size * count ? (size_t)left : size * count;

    if (n)
        x->source_error = object_read_source(x->request->body, x->sent, (uint8_t *)p, n, x->reterr);
    x->sent += (int64_t)n;
    x->progress_ms = clock_mono_ms();
    return x->source_error ? CURL_READFUNC_ABORT : n;
}

/* libcurl starts again if the server had closed an idle connection. */
static int rewind_body(void *arg, curl_off_t position, int origin)
{
    struct transfer *x = arg;

    if (origin != SEEK_SET || position != 0)
        return CURL_SEEKFUNC_FAIL;
    x->sent = 0;
    return CURL_SEEKFUNC_OK;
}

/* Returns NULL without memory. */
static struct curl_slist *build_headers(const struct libcurl *curl, const struct s3_http_request *r)
{
    bool is_large = r->body && r->body->n > EAGER_BODY_BYTES_MAX;
    struct curl_slist *list = curl->slist_append(NULL, is_large ? "Expect: 100-continue" : "Expect:");
    const char *lines = (const char *)r->headers.p;

    for (size_t at = 0; list && at < r->headers.n; at += strlen(lines + at) + 1)
        if (!curl->slist_append(list, lines + at)) {
            curl->slist_free_all(list);
            return NULL;
        }
    return list;
}

static bool uses_proxy(const struct s3_transport *t, const struct s3_http_request *r)
{
    return t->proxy && !r->bypasses_proxy;
}

/* The empty string keeps libcurl from reading no_proxy. */
static bool set_proxy(const struct s3_transport *t, CURL *easy, const struct s3_http_request *r)
{
    __typeof__(t->curl->easy_setopt) set = t->curl->easy_setopt;

    if (!uses_proxy(t, r))
        return true;
    return !(set(easy, CURLOPT_PROXY, t->proxy) || set(easy, CURLOPT_NOPROXY, "") ||
             (t->proxy_login && set(easy, CURLOPT_PROXYUSERPWD, t->proxy_login)));
}

static bool set_options(const struct s3_transport *t, CURL *easy, struct transfer *x,
                        struct curl_slist *headers)
{
    const struct s3_http_request *r = x->request;
    struct net_curl_options options = { .ca_file = t->ca_file ? fs_local(t->ca_file) : NULL,
                                        .resets_on_close = true };
    __typeof__(t->curl->easy_setopt) set = t->curl->easy_setopt;

#if CURL_AT_LEAST_VERSION(7, 87, 0)
    /* Without this, abandoning a transfer waits for its DNS lookup. */
    (void)set(easy, CURLOPT_QUICK_EXIT, 1L);
#endif
    if (!net_set_curl_options(set, easy, options))
        return false;
    if (r->body &&
        (set(easy, CURLOPT_UPLOAD, 1L) || set(easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)r->body->n) ||
         set(easy, CURLOPT_UPLOAD_BUFFERSIZE, (long)BUFFER_BYTES) ||
         set(easy, CURLOPT_EXPECT_100_TIMEOUT_MS, (long)(t->timeout_ms < 4000 ? t->timeout_ms / 4 : 1000)) ||
         set(easy, CURLOPT_READFUNCTION, supply_body) || set(easy, CURLOPT_READDATA, x) ||
         set(easy, CURLOPT_SEEKFUNCTION, rewind_body) || set(easy, CURLOPT_SEEKDATA, x)))
        return false;
    return !(set(easy, CURLOPT_URL, r->url) || set(easy, CURLOPT_CUSTOMREQUEST, r->method) ||
             set(easy, CURLOPT_HTTPHEADER, headers) || set(easy, CURLOPT_USERAGENT, "klamm") ||
             set(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) ||
             !set_proxy(t, easy, r) || set(easy, CURLOPT_FOLLOWLOCATION, 0L) ||
             set(easy, CURLOPT_BUFFERSIZE, (long)BUFFER_BYTES) ||
             set(easy, CURLOPT_FRESH_CONNECT, (long)r->needs_new_connection) ||
             set(easy, CURLOPT_ERRORBUFFER, x->curl_error) ||
             set(easy, CURLOPT_HEADERFUNCTION, receive_header) || set(easy, CURLOPT_HEADERDATA, x) ||
             set(easy, CURLOPT_WRITEFUNCTION, receive_body) || set(easy, CURLOPT_WRITEDATA, x));
}

static struct s3_verdict report_client_failure(struct why *reterr)
{
    return (struct s3_verdict){ why(reterr, ERR_BUSY, "libcurl failed: %s", err_text(ERR_NOMEM)), true };
}

static struct s3_verdict judge_transfer(const struct s3_transport *t, const struct transfer *x, CURLcode code)
{
    struct s3_verdict verdict = { ERR_UNREACHABLE, true };
    const char *problem =
        uses_proxy(t, x->request) ? "the connection through the proxy failed" : "the connection failed";
    char detail[CURL_ERROR_SIZE];

    if (x->source_error)
        return (struct s3_verdict){ x->source_error, false };
    /* libcurl reports a refused CONNECT as a failure of the transfer. */
    if (code == CURLE_OK || x->response->is_refused || x->response->status == 407)
        return (struct s3_verdict){ ERR_OK, false };
    if (code == CURLE_OUT_OF_MEMORY)
        return report_client_failure(x->reterr);
    if (code == CURLE_PEER_FAILED_VERIFICATION) {
        problem = "the server's TLS certificate was rejected; check the CA file and the host name";
        verdict.is_transient = false;
    } else if (code == CURLE_SSL_CACERT_BADFILE) {
        problem = "the CA file for TLS cannot be read";
        verdict.is_transient = false;
    } else if (code == CURLE_SSL_CONNECT_ERROR) {
        problem = "the TLS handshake failed; check that the endpoint serves HTTPS";
    } else if (code == CURLE_OPERATION_TIMEDOUT) {
        verdict.error = ERR_TIMEOUT;
    }
    printable_copy(str_of(*x->curl_error ? x->curl_error : t->curl->easy_strerror(code)), sizeof(detail) - 1,
                   detail);
    why(x->reterr, verdict.error, "%s (%s)", problem, detail);
    return verdict;
}

static struct s3_verdict run_transfer(const struct s3_transport *t, CURLM *multi, struct transfer *x)
{
    int64_t bytes = x->request->body ? x->request->body->n : (int64_t)x->response->range.n;
    int64_t copied = x->request->copied_bytes;
    int64_t limit_ms = t->timeout_ms * (TIMEOUTS_PER_ATTEMPT + (bytes + copied) / BYTES_PER_TIMEOUT);
    int64_t silence_ms = t->timeout_ms * (1 + copied / COPIED_BYTES_PER_TIMEOUT);
    int64_t end_ms = clock_mono_ms() + limit_ms;

    x->progress_ms = clock_mono_ms();
    for (;;) {
        struct curl_waitfd interrupt = { .fd = t->interrupt_fd, .events = CURL_WAIT_POLLIN };
        int64_t now_ms, stall_ms;
        const CURLMsg *message;
        int count;

        if (t->curl->multi_perform(multi, &count))
            return report_client_failure(x->reterr);
        message = t->curl->multi_info_read(multi, &count);
        if (message && message->msg == CURLMSG_DONE)
            return judge_transfer(t, x, message->data.result);
        now_ms = clock_mono_ms();
        stall_ms = x->progress_ms + silence_ms;
        if (now_ms >= stall_ms)
            return (struct s3_verdict){
                why(x->reterr, ERR_TIMEOUT, "the server was silent for %" PRId64 " ms", silence_ms), true
            };
        if (now_ms >= end_ms)
            return (struct s3_verdict){
                why(x->reterr, ERR_TIMEOUT, "the transfer did not finish in %" PRId64 " ms", limit_ms), true
            };
        if (t->curl->multi_poll(multi, &interrupt, 1, (int)((stall_ms < end_ms ? stall_ms : end_ms) - now_ms),
                                NULL))
            return report_client_failure(x->reterr);
        if (interrupt.revents)
            return (struct s3_verdict){ why(x->reterr, ERR_CLOSED, "the operation was interrupted"), false };
    }
}

struct s3_verdict s3_transport_send(struct s3_transport *t, const struct s3_http_request *request,
                                    struct s3_response *response, struct why *reterr)
{
    struct transfer x = { .request = request, .response = response, .reterr = reterr };
    struct curl_slist *headers;
    struct s3_verdict verdict;
    struct connection c;

    if (!take_connection(t, &c))
        return report_client_failure(reterr);
    headers = build_headers(t->curl, request);
    if (headers && set_options(t, c.easy, &x, headers) && !t->curl->multi_add_handle(c.multi, c.easy)) {
        verdict = run_transfer(t, c.multi, &x);
        t->curl->multi_remove_handle(c.multi, c.easy);
    } else {
        verdict = report_client_failure(reterr);
    }
    /* New handles also forget cached addresses and certificates, which may have caused the failure. */
    if (verdict.error)
        close_connection(t, c);
    else
        return_connection(t, c);
    t->curl->slist_free_all(headers);
    return verdict;
}
