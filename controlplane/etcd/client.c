#include "controlplane/etcd/client.h"

#include <curl/curl.h>
#include <poll.h>
#include <stdlib.h>

#include "common/buf.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/net_curl.h"

enum {
    ATTEMPTS_PER_LEASE = 6, /* a frozen member must cost only a part of the lease */
    STREAM_IDLE_S = 60,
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
    int64_t date_ms;
    _Atomic int64_t activity_ms;
    struct { /* of etcd_stream_endpoint */
        err_t (*take)(void *ctx, const json_t *result, struct why *reterr);
        void *ctx;
        err_t failed;
        struct why reason;
    } stream;
};

/* Shared by the threads, so that only one of them has to find out that a member is down. */
static atomic_uint preferred_endpoint;
static _Atomic uint64_t selected_cluster;

/* Returns false if the stream must end. Anything but a result stays in the buffer, as the call's error. */
static bool take_messages(struct etcd *e)
{
    const uint8_t *end;

    while ((end = memchr(e->response.p, '\n', e->response.n))) {
        size_t n = (size_t)(end - e->response.p) + 1;
        json_auto_t *message = json_loadb((const char *)e->response.p, n, 0, NULL);

        if (!json_object_get(message, "result"))
            return true;
        e->stream.failed =
            e->stream.take(e->stream.ctx, json_object_get(message, "result"), &e->stream.reason);
        if (e->stream.failed)
            return false;
        memmove(e->response.p, end + 1, e->response.n - n);
        e->response.n -= n;
    }
    return true;
}

static size_t receive_bytes(char *p, size_t size, size_t n, void *ctx)
{
    struct etcd *e = ctx;

    if (e->response.n + size * n > RESPONSE_BYTES_MAX)
        return 0;
    buf_put(&e->response, p, size * n);
    return !e->stream.take || !n || take_messages(e) ? size * n : 0;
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
    curl_easy_setopt(h, CURLOPT_WRITEDATA, e);
    curl_easy_setopt(h, CURLOPT_XFERINFOFUNCTION, net_check_curl_stop);
    curl_easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(h, CURLOPT_CONNECTTIMEOUT, (long)STREAM_IDLE_S);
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
    curl_easy_setopt(e->curl, CURLOPT_XFERINFODATA, stop);
}

int64_t etcd_get_activity_ms(const struct etcd *e)
{
    return atomic_load(&e->activity_ms);
}

uint64_t etcd_get_cluster(const struct etcd *e)
{
    (void)e;
    return atomic_load(&selected_cluster);
}

void etcd_select_cluster(struct etcd *e, uint64_t cluster)
{
    (void)e;
    atomic_store(&selected_cluster, cluster);
}

uint64_t etcd_read_cluster(const json_t *response)
{
    const json_t *nested = json_object_get(response, "result");

    return etcd_get_id(json_object_get(nested ? nested : response, "header"), "cluster_id");
}

uint64_t etcd_get_id(const json_t *o, const char *member)
{
    return strtoull(json_get_text_or_empty(o, member), NULL, 10);
}

json_t *etcd_make_id(uint64_t id)
{
    return json_sprintf("%llu", (unsigned long long)id);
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

/* Returns the length of the printable ASCII text at the start, up to a limit. */
static int measure_line(const char *text)
{
    int n = 0;

    while (n < 120 && text[n] >= ' ' && text[n] <= '~')
        n++;
    return n;
}

/* A streaming call, such as a lease renewal, nests its error. */
static err_t classify_refusal(const char *endpoint, long status, const json_t *body, const char *text,
                              struct why *reterr)
{
    const json_t *nested = json_object_get(body, "error"), *error = json_is_object(nested) ? nested : body;
    const char *message = json_string_value(json_object_get(error, "message"));
    int64_t code = etcd_get_number(error, json_object_get(error, "code") ? "code" : "grpc_code");
    err_t e = ERR_UNREACHABLE;

    if (strstr(text, "CommonName of client") || strstr(text, "user name is empty"))
        return why(reterr, ERR_INVALID,
                   "%s: etcd has user authentication enabled, which klammd does not support; disable it, and "
                   "rely on client certificates (%.*s)",
                   endpoint, measure_line(message ? message : text), message ? message : text);
    if (!message)
        return why(reterr, e, "%s: HTTP status %ld is not a response of etcd's JSON gateway%s%.*s", endpoint,
                   status, measure_line(text) ? ": " : "", measure_line(text), text);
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

static CURLcode perform_request(struct etcd *e, const char *endpoint, const char *path, const char *text,
                                int64_t timeout_ms)
{
    OWNED_MEM char *url = mem_printf("%s%s", endpoint, path);
    CURLcode code;

    e->reason[0] = '\0';
    curl_easy_setopt(e->curl, CURLOPT_URL, url);
    curl_easy_setopt(e->curl, CURLOPT_POSTFIELDS, text);
    curl_easy_setopt(e->curl, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
    etcd_capture_date(e->curl, &e->date_ms);
    code = curl_easy_perform(e->curl);
    atomic_store(&e->activity_ms, clock_mono_ms());
    return code;
}

static err_t read_response(struct etcd *e, const char *endpoint, json_t **ret, struct why *reterr)
{
    json_auto_t *body = json_loadb(buf_text(&e->response), e->response.n, JSON_DISABLE_EOF_CHECK, NULL);
    long status = 0;

    curl_easy_getinfo(e->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status != 200 || !json_is_object(body) || json_object_get(body, "error"))
        return classify_refusal(endpoint, status, body, buf_text(&e->response), reterr);
    *ret = json_incref(body);
    return ERR_OK;
}

static err_t post_once(struct etcd *e, const char *endpoint, const char *path, const char *text,
                       int64_t timeout_ms, json_t **ret, struct why *reterr)
{
    CURLcode code = perform_request(e, endpoint, path, text, timeout_ms);
    err_t result =
        code ? describe_failure(e, endpoint, code, reterr) : read_response(e, endpoint, ret, reterr);

    buf_done(&e->response);
    return result;
}

/* Frees a response of another cluster. */
static err_t check_cluster(const char *endpoint, json_t **response, struct why *reterr)
{
    uint64_t actual = etcd_read_cluster(*response), selected = 0;

    if (!actual || atomic_compare_exchange_strong(&selected_cluster, &selected, actual) || selected == actual)
        return ERR_OK;
    json_decref(*response);
    *response = NULL;
    return why(reterr, ERR_UNREACHABLE, "%s: " ETCD_OTHER_CLUSTER, endpoint, (unsigned long long)actual,
               (unsigned long long)selected);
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
    int64_t attempt_ms = e->config->lease_s * 1000 / ATTEMPTS_PER_LEASE;
    struct why reason, most_telling = { "" };

    curl_easy_setopt(e->curl, CURLOPT_HTTPHEADER, e->quorum_headers);
    for (unsigned attempts = 1;; attempts++, at++) {
        err_t result = post_once(e, e->config->endpoints[at % n], path, text,
                                 limit_attempt_ms(attempt_ms, deadline_ms), ret, &reason);

        if (!result)
            result = check_cluster(e->config->endpoints[at % n], ret, &reason);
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

err_t etcd_call_endpoint(struct etcd *e, unsigned endpoint, const char *path, const json_t *request,
                         int64_t timeout_ms, json_t **ret, struct why *reterr)
{
    OWNED_MEM char *text = request ? json_dumps(request, JSON_COMPACT) : NULL;
    err_t result;

    curl_easy_setopt(e->curl, CURLOPT_HTTPHEADER, e->headers);
    result = post_once(e, e->config->endpoints[endpoint], path, text ? text : "{}", timeout_ms, ret, reterr);
    return result == ERR_TIMEOUT ? ERR_UNREACHABLE : result;
}

err_t etcd_stream_endpoint(struct etcd *e, unsigned endpoint, const char *path,
                           err_t (*take)(void *ctx, const json_t *result, struct why *reterr), void *ctx,
                           struct why *reterr)
{
    const char *url = e->config->endpoints[endpoint];
    json_auto_t *rest = NULL;
    err_t result = ERR_OK;
    CURLcode code;

    e->stream.take = take;
    e->stream.ctx = ctx;
    e->stream.failed = ERR_OK;
    curl_easy_setopt(e->curl, CURLOPT_HTTPHEADER, e->headers);
    curl_easy_setopt(e->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(e->curl, CURLOPT_LOW_SPEED_TIME, (long)STREAM_IDLE_S);
    code = perform_request(e, url, path, "{}", 0);
    curl_easy_setopt(e->curl, CURLOPT_LOW_SPEED_LIMIT, 0L);
    if (!code && e->response.n) /* the last message may lack its line end */
        (void)receive_bytes((char[]){ '\n' }, 1, 1, e);
    if (e->stream.failed)
        result = why(reterr, e->stream.failed, "%s", e->stream.reason.text);
    else if (code)
        result = describe_failure(e, url, code, reterr);
    else if (e->response.n)
        result = read_response(e, url, &rest, reterr);
    e->stream.take = NULL;
    buf_done(&e->response);
    return result == ERR_TIMEOUT ? ERR_UNREACHABLE : result;
}

static size_t receive_date(char *p, size_t size, size_t n, void *date_ms)
{
    static const char name[] = "Date:";

    if (size * n > strlen(name) && strncasecmp(p, name, strlen(name)) == 0) {
        OWNED_MEM char *line = mem_strndup(p, size * n);
        time_t s = curl_getdate(line + strlen(name), NULL);

        *(int64_t *)date_ms = s > 0 ? (int64_t)s * 1000 : 0;
    }
    return size * n;
}

void etcd_capture_date(void *curl, int64_t *date_ms)
{
    *date_ms = 0;
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, receive_date);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, date_ms);
}

int64_t etcd_get_date_ms(const struct etcd *e)
{
    return e->date_ms;
}
