#include "api/rest/client.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/aws/sigv4.h"
#include "api/rest/stale.h"
#include "api/rest/query_reply.h"
#include "api/rest/unconfirmed.h"
#include "api/rest/view.h"
#include "common/base64.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/net_curl.h"
#include "common/rng.h"

struct rest_client {
    CURL *curl;
    char *endpoint, *host, *region, *ca_file;
    char *access_key, *secret, *session_token;
    int64_t timeout_ms;
    int64_t behind_ms; /* this clock, as an answer to a signature that was too old or too new has told */
    bool dry;
    void (*warn)(const char *header);
    void (*warn_stale)(void);
};

/* One call's answer; the bytes are bounded before they are kept. */
struct answer {
    struct buf body, unconfirmed;
    char type[80];
    time_t date; /* -1: not told */
    bool too_large, is_stale;
};

static size_t take_body(char *p, size_t size, size_t n, void *user)
{
    struct answer *a = user;

    if (size * n > REST_ANSWER_BYTES_MAX - a->body.n) {
        a->too_large = true;
        return 0;
    }
    buf_put(&a->body, p, size * n);
    return size * n;
}

/* Date: Wed, 23 Dec 2026 23:10:11 GMT */
static void take_date(struct answer *a, const char *p, size_t n)
{
    static const char name[] = "date:";
    OWNED_MEM char *text = NULL;

    if (n <= sizeof(name) - 1 || strncasecmp(p, name, sizeof(name) - 1) != 0)
        return;
    text = mem_strndup(p + sizeof(name) - 1, n - (sizeof(name) - 1));
    a->date = curl_getdate(text, NULL);
}

static void take_unconfirmed(struct answer *a, const char *p, size_t n)
{
    static const char name[] = UNCONFIRMED_HEADER ":";

    if (n >= sizeof(name) && !a->unconfirmed.n && strncasecmp(p, name, sizeof(name) - 1) == 0)
        buf_put(&a->unconfirmed, p + sizeof(name) - 1, n - (sizeof(name) - 1));
}

/* x-amzn-errortype: BadRequestException[:URL] */
static size_t take_header(char *p, size_t size, size_t n, void *user)
{
    static const char name[] = "x-amzn-errortype:";
    struct answer *a = user;
    size_t total = size * n, at = sizeof(name) - 1, used = 0;

    take_date(a, p, total);
    take_unconfirmed(a, p, total);
    a->is_stale |=
        total > strlen(STALE_HEADER) && strncasecmp(p, STALE_HEADER ":", sizeof(STALE_HEADER)) == 0;
    if (total < at || strncasecmp(p, name, at) != 0)
        return total;
    while (at < total && p[at] == ' ')
        at++;
    while (at < total && used + 1 < sizeof(a->type) && p[at] > ' ' && p[at] != ':')
        a->type[used++] = p[at++];
    a->type[used] = '\0';
    return total;
}

err_t rest_client_new(const struct rest_client_config *config, struct rest_client **ret,
                      struct why *reterr)
{
    const char *endpoint = config->endpoint, *host = strstr(endpoint, "://");
    size_t n = strlen(endpoint);
    struct rest_client *c;

    while (n && endpoint[n - 1] == '/')
        n--;
    if ((strncmp(endpoint, "http://", 7) != 0 && strncmp(endpoint, "https://", 8) != 0) ||
        n <= (size_t)(host + 3 - endpoint) ||
        strcspn(host + 3, "/?#@ ") != n - (size_t)(host + 3 - endpoint))
        return why(reterr, ERR_INVALID,
                   "endpoint: '%s' must be http://HOST:PORT or https://HOST:PORT", endpoint);
    if (curl_global_init(CURL_GLOBAL_DEFAULT))
        return why(reterr, ERR_NOMEM, "cannot initialize libcurl");
    c = mem_new(struct rest_client);
    c->endpoint = mem_strndup(endpoint, n);
    c->host = mem_strdup(strstr(c->endpoint, "://") + 3);
    c->region = mem_strdup(config->region);
    c->ca_file = config->ca_file ? mem_strdup(config->ca_file) : NULL;
    c->access_key = mem_strdup(config->credentials->access_key);
    c->secret = mem_strdup(config->credentials->secret);
    if (config->credentials->session_token)
        c->session_token = mem_strdup(config->credentials->session_token);
    c->timeout_ms = config->timeout_ms ? config->timeout_ms : REST_TIMEOUT_MS;
    c->curl = curl_easy_init();
    *ret = c;
    return ERR_OK;
}

struct rest_client *rest_client_free(struct rest_client *c)
{
    if (!c)
        return NULL;
    curl_easy_cleanup(c->curl);
    explicit_bzero(c->secret, strlen(c->secret));
    mem_free(c->endpoint);
    mem_free(c->host);
    mem_free(c->region);
    mem_free(c->ca_file);
    mem_free(c->access_key);
    mem_free(c->secret);
    mem_free(c->session_token);
    mem_free(c);
    return NULL;
}

static void add_header(struct curl_slist **list, const char *name, struct str value)
{
    OWNED_MEM char *line = mem_printf("%s: %.*s", name, STR_ARG(value));

    *list = curl_slist_append(*list, line);
}

/* libcurl sends a request again if a connection that it has reused is closed. This ID lets a replicated
 * klammd recognize the repetition. */
static void add_invocation_id(struct curl_slist **list)
{
    OWNED_BUF id = { 0 };
    uint8_t random[18];

    rng_system(random, sizeof(random));
    base64_put(&id, slice_make(random, sizeof(random)));
    add_header(list, "amz-sdk-invocation-id", str_of(buf_text(&id)));
}

/* What is asked for, and of which service. */
struct question {
    const char *service, *method, *target;
    const char *operation; /* X-Amz-Target of JSON 1.1; NULL: none */
    bool dry;
    const char *form; /* the body of a query protocol request; NULL: the service uses JSON */
};

static const char *content_type(const struct question *q)
{
    if (q->form)
        return "application/x-www-form-urlencoded";
    return q->operation ? "application/x-amz-json-1.1" : "application/json";
}

/* Signs the request. The view header needs no signature, because it grants nothing. */
static err_t signed_headers(const struct rest_client *c, const struct question *q, struct slice body,
                            struct curl_slist **ret, struct why *reterr)
{
    const char *target = q->target;
    const char *question = strchr(target, '?');
    OWNED_BUF authorization = { 0 };
    char timestamp[17];
    struct sigv4_header headers[6] = {
        { STR_LIT("Host"), str_of(c->host) },
        { STR_LIT("X-Amz-Date"), STR_LIT("") },
        { STR_LIT("Content-Type"), str_of(content_type(q)) },
    };
    struct sigv4_request r = {
        .method = str_of(q->method),
        .path = question ? str_make(target, (size_t)(question - target)) : str_of(target),
        .query = str_of(question ? question + 1 : ""),
        .headers = headers,
        .headers_n = 3,
        .body = body,
    };
    err_t e;

    if (c->session_token)
        headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("X-Amz-Security-Token"),
                                                        str_of(c->session_token) };
    if (q->operation)
        headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("X-Amz-Target"), str_of(q->operation) };
    if (q->dry)
        headers[r.headers_n++] = (struct sigv4_header){ STR_LIT("X-Klamm-Dry-Run"), STR_LIT("true") };
    sigv4_timestamp(clock_wall_ms() + c->behind_ms, timestamp);
    headers[1].value = str_of(timestamp);
    e = sigv4_sign(&r, str_of(c->access_key), str_of(c->secret), str_of(c->region),
                   str_of(q->service), &authorization, reterr);
    if (e)
        return e;
    for (unsigned i = 0; i < r.headers_n; i++)
        add_header(ret, headers[i].name.p, headers[i].value);
    add_header(ret, "Authorization", str_make((char *)authorization.p, authorization.n));
    add_header(ret, VIEW_HEADER, str_of(VIEW_OPERATOR));
    add_invocation_id(ret);
    *ret = curl_slist_append(*ret, "Expect:");
    return ERR_OK;
}

static void set_request(struct rest_client *c, const char *method, const char *url,
                        struct slice body, struct curl_slist *headers, struct answer *a)
{
    struct net_curl_options options = { .ca_file = c->ca_file, .resets_on_close = true };
    CURL *h = c->curl;

    curl_easy_reset(h); /* keeps the connection */
    MUST(net_set_curl_options(curl_easy_setopt, h, options));
    curl_easy_setopt(h, CURLOPT_URL, url);
    curl_easy_setopt(h, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(h, CURLOPT_TIMEOUT_MS, (long)c->timeout_ms);
    curl_easy_setopt(h, CURLOPT_CUSTOMREQUEST, method);
    curl_easy_setopt(h, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, take_body);
    curl_easy_setopt(h, CURLOPT_WRITEDATA, a);
    curl_easy_setopt(h, CURLOPT_HEADERFUNCTION, take_header);
    curl_easy_setopt(h, CURLOPT_HEADERDATA, a);
    if (body.n) {
        curl_easy_setopt(h, CURLOPT_POSTFIELDS, body.p);
        curl_easy_setopt(h, CURLOPT_POSTFIELDSIZE, (long)body.n);
    }
}

/* A failure without an answer, as what to do about it. */
static err_t no_answer(const struct rest_client *c, CURLcode code, const struct answer *a,
                       struct rest_refusal *reterr)
{
    if (a->too_large)
        return why(&reterr->why, ERR_TOO_LARGE, "the response from %s is larger than %d bytes", c->endpoint,
                   REST_ANSWER_BYTES_MAX);
    switch (code) {
    case CURLE_OPERATION_TIMEDOUT:
        return why(&reterr->why, ERR_TIMEOUT, "%s did not respond within %lld ms", c->endpoint,
                   (long long)c->timeout_ms);
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
        return why(&reterr->why, ERR_UNREACHABLE,
                   "%s: its certificate is not trusted (%s); specify the CA bundle with --ca-file or "
                   "AWS_CA_BUNDLE",
                   c->endpoint, curl_easy_strerror(code));
    default:
        return why(&reterr->why, ERR_UNREACHABLE,
                   "%s cannot be reached: %s; check that klammd is running at that address", c->endpoint,
                   curl_easy_strerror(code));
    }
}

static err_t refusal_kind(long status)
{
    switch (status) {
    case 401:
        return ERR_UNAUTHENTICATED;
    case 403:
        return ERR_FORBIDDEN;
    case 404:
        return ERR_NOT_FOUND;
    case 409:
        return ERR_CONFLICT;
    case 429:
    case 503:
        return ERR_BUSY;
    default:
        return status >= 500 ? ERR_IO : ERR_INVALID;
    }
}

/* Some of MSK's calls have no NotFoundException and say it in words. */
static bool is_not_found(const char *message)
{
    return strstr(message, "doesn't identify an existing") ||
           strstr(message, "Configuration ARN does not exist");
}

static err_t refused(const struct answer *a, const json_t *body, struct rest_refusal *reterr)
{
    const char *message = json_string_value(json_object_get(body, "message"));
    const char *type = json_string_value(json_object_get(body, "__type"));

    if (!message)
        message = json_string_value(json_object_get(body, "Message"));
    if (!type)
        type = json_string_value(json_object_get(body, "Code"));
    memcpy(reterr->type, a->type, sizeof(reterr->type));
    if (!a->type[0] && type)
        (void)snprintf(reterr->type, sizeof(reterr->type), "%s", type);
    if (!message)
        message = "the error response contains no message";
    (void)snprintf(reterr->message, sizeof(reterr->message), "%s", message);
    return why(&reterr->why,
               is_not_found(message) ? ERR_NOT_FOUND : refusal_kind(reterr->status), "%s", message);
}

static err_t read_answer(const struct rest_client *c, const struct question *q, const struct answer *a,
                         json_t **ret, struct rest_refusal *reterr)
{
    json_t *body = a->body.n ? json_loadb((char *)a->body.p, a->body.n, 0, NULL) : json_object();
    err_t e = ERR_OK;

    if (!body && q->form)
        body = query_reply_read(buf_slice(&a->body));
    if (reterr->status < 200 || reterr->status > 299)
        e = refused(a, body, reterr);
    else if (!body)
        e = why(&reterr->why, ERR_MALFORMED, "the response from %s is not valid %s", c->endpoint,
                q->form ? "XML" : "JSON");
    if (!e && ret) {
        *ret = body;
        return ERR_OK;
    }
    json_decref(body);
    return e;
}

/* Whether a signature was refused for its time, and the next has the service's: as AWS's SDKs do when
 * one of the two clocks is wrong. */
static bool learn_time(struct rest_client *c, const struct answer *a, const struct rest_refusal *r)
{
    int64_t behind_ms = (int64_t)a->date * 1000 - clock_wall_ms();

    if (r->status != 403 || a->date == -1 || llabs(behind_ms - c->behind_ms) <= SIGV4_SKEW_MS)
        return false;
    c->behind_ms = behind_ms;
    return true;
}

static err_t call(struct rest_client *c, const struct question *q, const json_t *body, json_t **ret,
                  struct rest_refusal *reterr)
{
    OWNED_MEM char *url = mem_printf("%s%s", c->endpoint, q->target);
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    const char *content = q->form ? q->form : text;
    struct slice sent = slice_make(content, content ? strlen(content) : 0);
    struct curl_slist *headers = NULL;
    struct answer a = { .date = -1 };
    CURLcode code;
    bool again;
    err_t e;

    memset(reterr, 0, sizeof(*reterr));
    e = signed_headers(c, q, sent, &headers, &reterr->why);
    if (!e) {
        set_request(c, q->method, url, sent, headers, &a);
        code = curl_easy_perform(c->curl);
        if (code) {
            e = no_answer(c, code, &a, reterr);
        } else {
            curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, &reterr->status);
            e = read_answer(c, q, &a, ret, reterr);
        }
    }
    if (a.unconfirmed.n && c->warn)
        c->warn(buf_text(&a.unconfirmed));
    if (!e && a.is_stale && c->warn_stale)
        c->warn_stale();
    buf_done(&a.unconfirmed);
    again = e && learn_time(c, &a, reterr);
    curl_slist_free_all(headers);
    free(text);
    buf_done(&a.body);
    return again ? call(c, q, body, ret, reterr) : e;
}

const char *rest_client_endpoint(const struct rest_client *c)
{
    return c->endpoint;
}

void rest_client_on_unconfirmed(struct rest_client *c, void (*warn)(const char *header))
{
    c->warn = warn;
}

void rest_client_on_stale(struct rest_client *c, void (*warn)(void))
{
    c->warn_stale = warn;
}

void rest_client_dry(struct rest_client *c, bool dry)
{
    c->dry = dry;
}

err_t rest_client_call(struct rest_client *c, const char *method, const char *target,
                       const json_t *body, json_t **ret, struct rest_refusal *reterr)
{
    bool dry = c->dry && strcmp(method, "GET") != 0;

    return call(c, &(struct question){ "kafka", method, target, NULL, dry, NULL }, body, ret, reterr);
}

err_t rest_client_scaling(struct rest_client *c, const char *operation, const json_t *body, json_t **ret,
                          struct rest_refusal *reterr)
{
    OWNED_MEM char *name = mem_printf("AnyScaleFrontendService.%s", operation);

    return rest_client_json(c, "application-autoscaling", name, body, ret, reterr);
}

err_t rest_client_json(struct rest_client *c, const char *service, const char *target, const json_t *body,
                       json_t **ret, struct rest_refusal *reterr)
{
    return call(c, &(struct question){ service, "POST", "/", target, c->dry, NULL }, body, ret, reterr);
}

err_t rest_client_iam(struct rest_client *c, const char *action, json_t *parameters, json_t **ret,
                      struct rest_refusal *reterr)
{
    OWNED_BUF form = { 0 };
    const char *name;
    json_t *value;

    buf_printf(&form, "Action=%s&Version=2010-05-08", action);
    json_object_foreach (parameters, name, value) {
        buf_printf(&form, "&%s=", name);
        uri_encode(str_of(json_string_value(value)), false, &form);
    }
    return call(c, &(struct question){ "iam", "POST", "/", NULL, c->dry, buf_text(&form) }, NULL, ret,
                reterr);
}

/* No printf: what is in `path` already may be data, as in ".../arn%3Aaws%3Akafka.../topics/%s". */
char *rest_path(const char *path, const char *segment)
{
    const char *at = strstr(path, "%s");
    OWNED_BUF ret = { 0 };

    INVARIANT(at);
    buf_put(&ret, path, (size_t)(at - path));
    uri_encode(str_of(segment), false, &ret);
    buf_put_text(&ret, at + 2);
    return mem_strdup(buf_text(&ret));
}

char *rest_query(const char *path, const char *name, const char *value)
{
    OWNED_BUF encoded = { 0 };

    if (!value)
        return mem_strdup(path);
    uri_encode(str_of(value), false, &encoded);
    return mem_printf("%s%c%s=%s", path, strchr(path, '?') ? '&' : '?', name, buf_text(&encoded));
}

void rest_extend_query(char **target, const char *name, const char *value)
{
    OWNED_MEM char *shorter = *target;

    *target = rest_query(shorter, name, value);
}
