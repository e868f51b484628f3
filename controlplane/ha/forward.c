#include "controlplane/ha/forward.h"

#include <curl/curl.h>
#include <string.h>
#include <strings.h>

#include "common/invariant.h"
#include "common/mem.h"
#include "common/net_curl.h"

#define ORIGIN_HEADER "X-Klamm-Forwarded"

enum { CONNECT_MS = 1000, RESPONSE_BYTES_MAX = 256 << 20, IDLE_S = 20 };

struct forwarder {
    struct event_base *base;
    CURLM *multi;
    struct event *timer;
    char *ca_file;
    uint8_t key[SEAL_KEY_BYTES];
};

struct forward {
    struct forwarder *forwarder;
    struct http_request *request;
    struct forward_options options;
    CURL *curl;
    struct curl_slist *headers;
    struct buf response_head, response;
    char reason[CURL_ERROR_SIZE];
};

/* These describe one connection, and are not passed on. */
static bool is_hop_header(const char *name)
{
    static const char *const names[] = { "Connection", "Keep-Alive", "Transfer-Encoding", "Content-Length",
                                         "Expect",     "Upgrade",    ORIGIN_HEADER };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcasecmp(name, names[i]) == 0)
            return true;
    return false;
}

/* The origin is bound to the request's credentials, so it cannot be moved to another caller's request. */
static char *name_origin(const struct http_request *r)
{
    const char *authorization = http_header(r, "Authorization");

    return mem_printf("%.*s %s", STR_ARG(r->path), authorization ? authorization : "");
}

bool forward_accept(const struct forwarder *f, struct http_request *r)
{
    const char *sealed = http_header(r, ORIGIN_HEADER);
    OWNED_MEM char *name = sealed ? name_origin(r) : NULL;
    OWNED_BUF origin = { 0 };

    if (!sealed || seal_break(f->key, name, sealed, &origin) || !origin.n)
        return false;
    http_set_origin(r, buf_text(&origin) + 1, origin.p[0] == 's');
    return true;
}

static void add_header(struct forward *w, const char *name, const char *value)
{
    OWNED_MEM char *line = *value ? mem_printf("%s: %s", name, value) : mem_printf("%s;", name);

    w->headers = curl_slist_append(w->headers, line);
}

static void list_headers(struct forward *w)
{
    static const char *const defaults[] = { "Accept", "Content-Type" }; /* which libcurl would add */
    const struct http_request *r = w->request;
    const char *address = http_address(r);
    OWNED_MEM char *origin = mem_printf("%c%s", http_is_secure(r) ? 's' : 'p', address ? address : "");
    OWNED_MEM char *origin_name = name_origin(r);
    OWNED_MEM char *sealed = seal(w->forwarder->key, origin_name, slice_make(origin, strlen(origin)));
    struct str name, value;

    for (unsigned i = 0; http_header_at(r, i, &name, &value); i++)
        if (!is_hop_header(name.p))
            add_header(w, name.p, value.p);
    for (size_t i = 0; i < ARRAY_LEN(defaults); i++) {
        OWNED_MEM char *removal = mem_printf("%s:", defaults[i]);

        if (!http_header(r, defaults[i]))
            w->headers = curl_slist_append(w->headers, removal);
    }
    w->headers = curl_slist_append(w->headers, "Expect:");
    add_header(w, ORIGIN_HEADER, sealed);
}

static size_t receive_bytes(char *p, size_t size, size_t n, void *ctx)
{
    struct buf *b = ctx;

    if (b->n + size * n > RESPONSE_BYTES_MAX)
        return 0;
    buf_put(b, p, size * n);
    return size * n;
}

static void set_request(struct forward *w)
{
    const struct http_request *r = w->request;
    const struct forward_options *o = &w->options;
    CURL *h = w->curl;

    curl_easy_setopt(h, CURLOPT_URL, o->url);
    curl_easy_setopt(h, CURLOPT_REQUEST_TARGET, r->path.p); /* continues with the query */
    curl_easy_setopt(h, CURLOPT_CUSTOMREQUEST, r->method.p);
    curl_easy_setopt(h, CURLOPT_HTTPHEADER, w->headers);
    if (str_is(r->method, "HEAD")) {
        curl_easy_setopt(h, CURLOPT_NOBODY, 1L);
    } else if (o->body.n || http_header(r, "Content-Length")) {
        curl_easy_setopt(h, CURLOPT_POSTFIELDS, o->body.n ? (const char *)o->body.p : "");
        curl_easy_setopt(h, CURLOPT_POSTFIELDSIZE, (long)o->body.n);
    }
    curl_easy_setopt(h, CURLOPT_FRESH_CONNECT, (long)o->is_isolated);
    curl_easy_setopt(h, CURLOPT_FORBID_REUSE, (long)o->is_isolated);
}

struct forward *forward_start(struct forwarder *f, struct http_request *r, const struct forward_options *o)
{
    struct forward *w = mem_new(struct forward);
    struct net_curl_options options = { .ca_file = f->ca_file, .resets_on_close = true };
    CURL *h = curl_easy_init();

    INVARIANT(h);
    MUST(net_set_curl_options(curl_easy_setopt, h, options));
    *w = (struct forward){ .forwarder = f, .request = r, .options = *o, .curl = h };
    list_headers(w);
    set_request(w);
    curl_easy_setopt(h, CURLOPT_PRIVATE, w);
    curl_easy_setopt(h, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(h, CURLOPT_HTTP_CONTENT_DECODING, 0L);
    curl_easy_setopt(h, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl_easy_setopt(h, CURLOPT_MAXAGE_CONN, (long)IDLE_S);
    curl_easy_setopt(h, CURLOPT_TIMEOUT, 2L * HTTP_TIMEOUT_S);
    net_disable_curl_ca_cache(h); /* a CA rotation changes the file */
    curl_easy_setopt(h, CURLOPT_HEADERFUNCTION, receive_bytes);
    curl_easy_setopt(h, CURLOPT_HEADERDATA, &w->response_head);
    curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, receive_bytes);
    curl_easy_setopt(h, CURLOPT_WRITEDATA, &w->response);
    curl_easy_setopt(h, CURLOPT_ERRORBUFFER, w->reason);
    MUST(curl_multi_add_handle(f->multi, h) == CURLM_OK);
    return w;
}

enum forward_outcome forward_cancel(struct forward *w)
{
    long sent = 0;

    curl_easy_getinfo(w->curl, CURLINFO_REQUEST_SIZE, &sent);
    curl_multi_remove_handle(w->forwarder->multi, w->curl);
    curl_easy_cleanup(w->curl);
    curl_slist_free_all(w->headers);
    buf_done(&w->response_head);
    buf_done(&w->response);
    mem_free(w);
    return sent ? FORWARD_UNKNOWN : FORWARD_UNPROCESSED;
}

static void relay_response(struct forward *w, long status)
{
    OWNED_MEM char *head = mem_strdup(buf_text(&w->response_head));
    char *rest = head, *value;

    (void)strsep(&rest, "\n"); /* the status line */
    while ((value = strsep(&rest, "\r\n"))) {
        const char *name = strsep(&value, ":");

        if (value && !is_hop_header(name))
            http_answer_header(w->request, name, value + strspn(value, " \t"));
    }
    http_relay(w->request, (int)status, buf_slice(&w->response));
}

static void finish_forward(struct forward *w, CURLcode code)
{
    struct forward_options o = w->options;
    enum forward_outcome outcome;
    struct why reason;
    long status = 0;

    curl_easy_getinfo(w->curl, CURLINFO_RESPONSE_CODE, &status);
    (void)why(&reason, ERR_OK, "%s",
              !code        ? "it is not the leader"
              : *w->reason ? w->reason
                           : curl_easy_strerror(code));
    if (!code && status != FORWARD_STATUS_MISDIRECTED)
        relay_response(w, status);
    outcome = forward_cancel(w);
    if (!code)
        outcome = status == FORWARD_STATUS_MISDIRECTED ? FORWARD_UNPROCESSED : FORWARD_ANSWERED;
    o.done(o.ctx, outcome, reason.text);
}

static void drive_transfers(evutil_socket_t fd, short what, void *ctx)
{
    struct forwarder *f = ctx;
    int flags = (what & EV_READ ? CURL_CSELECT_IN : 0) | (what & EV_WRITE ? CURL_CSELECT_OUT : 0), n;
    const CURLMsg *message;

    (void)curl_multi_socket_action(f->multi, what & EV_TIMEOUT ? CURL_SOCKET_TIMEOUT : fd, flags, &n);
    while ((message = curl_multi_info_read(f->multi, &n))) {
        struct forward *w;

        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &w);
        finish_forward(w, message->data.result);
    }
}

static int watch_socket(CURL *h, curl_socket_t fd, int wanted, void *ctx, void *watch)
{
    struct forwarder *f = ctx;
    int what = (wanted & CURL_POLL_IN ? EV_READ : 0) | (wanted & CURL_POLL_OUT ? EV_WRITE : 0);

    (void)h;
    if (watch)
        event_free(watch);
    if (wanted == CURL_POLL_REMOVE)
        return 0;
    watch = event_new(f->base, fd, (short)(what | EV_PERSIST), drive_transfers, f);
    curl_multi_assign(f->multi, fd, watch);
    return event_add(watch, NULL);
}

static int set_timer(CURLM *multi, long ms, void *ctx)
{
    struct forwarder *f = ctx;

    (void)multi;
    return ms < 0 ? event_del(f->timer)
                  : event_add(f->timer, &(struct timeval){ ms / 1000, ms % 1000 * 1000 });
}

struct forwarder *forwarder_new(struct event_base *base, const char *ca_file,
                                const uint8_t sealing_key[SEAL_KEY_BYTES])
{
    struct forwarder *f = mem_new(struct forwarder);

    *f = (struct forwarder){ .base = base, .multi = curl_multi_init(), .ca_file = mem_strdup(ca_file) };
    INVARIANT(f->multi);
    f->timer = evtimer_new(base, drive_transfers, f);
    seal_derive(sealing_key, str_of("forwarded requests"), f->key);
    curl_multi_setopt(f->multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
    curl_multi_setopt(f->multi, CURLMOPT_SOCKETDATA, f);
    curl_multi_setopt(f->multi, CURLMOPT_TIMERFUNCTION, set_timer);
    curl_multi_setopt(f->multi, CURLMOPT_TIMERDATA, f);
    return f;
}

struct forwarder *forwarder_free(struct forwarder *f)
{
    if (!f)
        return NULL;
    curl_multi_cleanup(f->multi);
    event_free(f->timer);
    mem_free(f->ca_file);
    mem_free(f);
    return NULL;
}
