#include "controlplane/etcd/client.h"

#include <curl/curl.h>
#include <poll.h>
#include <stdlib.h>

#include "common/buf.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/net_curl.h"

enum {
    FIRST_ATTEMPT_MS = 500, /* short, so that a frozen member costs only a part of the lease */
    ATTEMPT_MS_MIN = 100,
    ATTEMPT_MS_MAX = 16000,
    PAUSE_MS = 50,
    RESPONSE_BYTES_MAX = 256 << 20,
};

/* gRPC status codes. */
enum { CODE_INVALID = 3, CODE_NOT_FOUND = 5, CODE_DENIED = 7, CODE_UNAUTHENTICATED = 16 };

struct etcd {
    const struct etcd_config *config;
    const atomic_bool *stop;
    CURL *curl;
    struct curl_slist *headers, *quorum_headers;
    struct buf response;
    char reason[CURL_ERROR_SIZE];
};

/* Shared by the threads, so that only one of them has to find out that a member is down. */
static atomic_uint preferred_endpoint;

static size_t receive_bytes(char *p, size_t size, size_t n, void *ctx)
{
    struct buf *b = ctx;

    if (b->n + size * n > RESPONSE_BYTES_MAX)
        return 0;
    buf_put(b, p, size * n);
    return size * n;
}

static struct curl_slist *list_headers(void)
{
    return curl_slist_append(curl_slist_append(NULL, "Content-Type: application/json"), "Expect:");
}

struct etcd *etcd_new(const struct etcd_config *config)
{
    struct etcd *e = mem_new(struct etcd);
    struct net_curl_options options = { .ca_file = config->ca_file, .resets_on_close = true };
    CURL *h = curl_easy_init();

    INVARIANT(h);
    *e = (struct etcd){ .config = config, .curl = h, .headers = list_headers() };
    /* A member that has no leader then refuses at once, instead of waiting for one. */
    e->quorum_headers = curl_slist_append(list_headers(), "Grpc-Metadata-Hasleader: true");
    MUST(net_set_curl_options(curl_easy_setopt, h, options));
    curl_easy_setopt(h, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(h, CURLOPT_MAXCONNECTS, (long)ETCD_ENDPOINTS_MAX);
    curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, receive_bytes);
    curl_easy_setopt(h, CURLOPT_WRITEDATA, &e->response);
    curl_easy_setopt(h, CURLOPT_ERRORBUFFER, e->reason);
    curl_easy_setopt(h, CURLOPT_SSLCERT, config->cert_file);
    curl_easy_setopt(h, CURLOPT_SSLKEY, config->key_file);
    return e;
}

struct etcd *etcd_free(struct etcd *e)
{
    if (!e)
        return NULL;
    curl_easy_cleanup(e->curl);
    curl_slist_free_all(e->headers);
    curl_slist_free_all(e->quorum_headers);
    buf_done(&e->response);
    mem_free(e);
    return NULL;
}

const struct etcd_config *etcd_get_config(const struct etcd *e)
{
    return e->config;
}

void etcd_stop_on(struct etcd *e, const atomic_bool *stop)
{
    e->stop = stop;
}

int64_t etcd_get_number(const json_t *o, const char *member)
{
    const json_t *value = json_object_get(o, member);

    return json_is_string(value) ? strtoll(json_string_value(value), NULL, 10) : json_integer_value(value);
}

json_t *etcd_make_number(int64_t number)
{
    return json_sprintf("%lld", (long long)number);
}

/* A streaming call, such as a lease renewal, nests its error. */
static err_t classify_refusal(const char *endpoint, long status, const json_t *body, struct why *reterr)
{
    const json_t *nested = json_object_get(body, "error"), *error = json_is_object(nested) ? nested : body;
    const char *message = json_string_value(json_object_get(error, "message"));
    int64_t code = etcd_get_number(error, json_object_get(error, "code") ? "code" : "grpc_code");
    err_t e = ERR_UNREACHABLE;

    if (!message)
        return why(reterr, e, "%s: HTTP status %ld is not a response of etcd's JSON gateway", endpoint,
                   status);
    if (strstr(message, "database space exceeded"))
        e = ERR_NO_SPACE;
    else if (strstr(message, "has been compacted"))
        e = ERR_STALE;
    else if (code == CODE_NOT_FOUND && strstr(message, "lease"))
        e = ERR_NOT_FOUND;
    else if (code == CODE_INVALID || code == CODE_DENIED || code == CODE_UNAUTHENTICATED)
        e = ERR_INVALID;
    return why(reterr, e, "%s: %s", endpoint, message);
}

static err_t describe_failure(const struct etcd *e, const char *endpoint, CURLcode code, struct why *reterr)
{
    long error = 0;

    curl_easy_getinfo(e->curl, CURLINFO_OS_ERRNO, &error);
    if (code == CURLE_OPERATION_TIMEDOUT)
        return why(reterr, ERR_TIMEOUT, "%s: timed out", endpoint);
    if (code == CURLE_COULDNT_CONNECT && error)
        return why(reterr, ERR_UNREACHABLE, "%s: %s", endpoint, strerror((int)error));
    return why(reterr, ERR_UNREACHABLE, "%s: %s", endpoint,
               *e->reason ? e->reason : curl_easy_strerror(code));
}

static err_t post_once(struct etcd *e, const char *endpoint, const char *path, const char *text,
                       int64_t timeout_ms, json_t **ret, struct why *reterr)
{
    OWNED_MEM char *url = mem_printf("%s%s", endpoint, path);
    long status = 0;
    json_t *body;
    CURLcode code;
    err_t result;

    e->reason[0] = '\0';
    curl_easy_setopt(e->curl, CURLOPT_URL, url);
    curl_easy_setopt(e->curl, CURLOPT_POSTFIELDS, text);
    curl_easy_setopt(e->curl, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
    code = curl_easy_perform(e->curl);
    curl_easy_getinfo(e->curl, CURLINFO_RESPONSE_CODE, &status);
    body = code ? NULL : json_loadb(buf_text(&e->response), e->response.n, JSON_DISABLE_EOF_CHECK, NULL);
    buf_done(&e->response);
    if (code)
        return describe_failure(e, endpoint, code, reterr);
    if (status == 200 && json_is_object(body) && !json_object_get(body, "error")) {
        *ret = body;
        return ERR_OK;
    }
    result = classify_refusal(endpoint, status, body, reterr);
    json_decref(body);
    return result;
}

static int64_t limit_attempt_ms(int64_t wanted_ms, int64_t deadline_ms)
{
    int64_t left_ms = deadline_ms - clock_mono_ms();

    if (left_ms < ATTEMPT_MS_MIN)
        return ATTEMPT_MS_MIN;
    return left_ms < wanted_ms ? left_ms : wanted_ms;
}

err_t etcd_call(struct etcd *e, const char *path, const json_t *request, int64_t deadline_ms, json_t **ret,
                struct why *reterr)
{
    OWNED_MEM char *text = json_dumps(request, JSON_COMPACT);
    unsigned n = e->config->endpoints_n, at = atomic_load(&preferred_endpoint), timeouts = 0;
    int64_t attempt_ms = FIRST_ATTEMPT_MS;
    struct why reason, most_telling = { "" };

    curl_easy_setopt(e->curl, CURLOPT_HTTPHEADER, e->quorum_headers);
    for (unsigned attempts = 1;; attempts++, at++) {
        err_t result = post_once(e, e->config->endpoints[at % n], path, text,
                                 limit_attempt_ms(attempt_ms, deadline_ms), ret, &reason);

        if (result != ERR_UNREACHABLE && result != ERR_TIMEOUT) {
            atomic_store(&preferred_endpoint, at % n);
            return result ? why(reterr, result, "%s", reason.text) : ERR_OK;
        }
        atomic_store(&preferred_endpoint, (at + 1) % n);
        if (!strstr(most_telling.text, "no leader"))
            most_telling = reason;
        if (clock_mono_ms() >= deadline_ms || (e->stop && atomic_load(e->stop)))
            return why(reterr, ERR_UNREACHABLE, "%s", most_telling.text);
        /* If every member times out, the request may just be slow. */
        if (result == ERR_TIMEOUT && ++timeouts % n == 0 && attempt_ms < ATTEMPT_MS_MAX)
            attempt_ms *= 2;
        if (attempts % n == 0)
            (void)poll(NULL, 0, PAUSE_MS);
    }
}

err_t etcd_call_endpoint(struct etcd *e, unsigned endpoint, const char *path, json_t **ret,
                         struct why *reterr)
{
    err_t result;

    curl_easy_setopt(e->curl, CURLOPT_HTTPHEADER, e->headers);
    result =
        post_once(e, e->config->endpoints[endpoint], path, "{}", 2 * (int64_t)FIRST_ATTEMPT_MS, ret, reterr);
    return result == ERR_TIMEOUT ? ERR_UNREACHABLE : result;
}
