#include "api/replicator/oauth_request.h"

#include <stdlib.h>

#include "api/aws/sigv4.h"
#include "api/objects/credential_source.h"
#include "api/objects/libcurl.h"
#include "common/base64.h"
#include "common/json.h"
#include "common/net_curl.h"
#include "common/text.h"
#include "common/tls/store_cipher.h"

enum { TIMEOUT_MS = 30000, CONNECT_MS = 10000, RESPONSE_BYTES_MAX = 256 << 10 };
enum { ASSUMED_LIFETIME_S = 60, LIFETIME_S_MAX = 86400 };

static void put_parameter(struct buf *body, const char *name, const char *value)
{
    buf_put_u8(body, '&');
    uri_encode(str_of(name), false, body);
    buf_put_u8(body, '=');
    uri_encode(str_of(value), false, body);
}

static void put_authorization(struct buf *header, const json_t *client)
{
    SECRET_BUF pair = { 0 };

    uri_encode(json_get_str(client, "client_id"), false, &pair);
    buf_put_u8(&pair, ':');
    uri_encode(json_get_str(client, "client_secret"), false, &pair);
    buf_put_text(header, "Authorization: Basic ");
    base64_put(header, buf_slice(&pair));
}

void oauth_request_init(struct oauth_request *ret, const struct oauth_settings *settings)
{
    const char *name;
    const json_t *value;

    *ret = (struct oauth_request){ .url = mem_strdup(settings->url),
                                   .ca_pem = settings->ca_pem ? mem_strdup(settings->ca_pem) : NULL };
    buf_put_text(&ret->body, "grant_type=client_credentials");
    if (settings->scope)
        put_parameter(&ret->body, "scope", settings->scope);
    json_object_foreach (settings->client, name, value)
        if (text_has_prefix(name, OAUTH_PARAMETER_PREFIX))
            put_parameter(&ret->body, name + strlen(OAUTH_PARAMETER_PREFIX), json_string_value(value));
    if (settings->uses_basic) {
        put_authorization(&ret->authorization, settings->client);
        return;
    }
    put_parameter(&ret->body, "client_id", json_get_text(settings->client, "client_id"));
    put_parameter(&ret->body, "client_secret", json_get_text(settings->client, "client_secret"));
}

void oauth_request_done(struct oauth_request *r)
{
    mem_free(r->url);
    mem_free(r->ca_pem);
    store_wipe(&r->authorization);
    store_wipe(&r->body);
}

static size_t receive_body(char *bytes, size_t size, size_t count, void *ctx)
{
    struct buf *body = ctx;

    if (body->n + size * count > RESPONSE_BYTES_MAX)
        return 0;
    buf_put(body, bytes, size * count);
    return size * count;
}

static bool set_options(__typeof__(curl_easy_setopt) *set, CURL *easy, struct oauth_request *r,
                        struct curl_slist *headers, struct buf *response)
{
    struct curl_blob ca = { r->ca_pem, r->ca_pem ? strlen(r->ca_pem) : 0, CURL_BLOB_NOCOPY };

    if (!net_set_curl_options(set, easy, (struct net_curl_options){ 0 }))
        return false;
    if (r->ca_pem && (set(easy, CURLOPT_CAINFO_BLOB, &ca) || set(easy, CURLOPT_CAINFO, NULL) ||
                      set(easy, CURLOPT_CAPATH, NULL)))
        return false;
    return !set(easy, CURLOPT_URL, r->url) && !set(easy, CURLOPT_POSTFIELDS, buf_text(&r->body)) &&
           !set(easy, CURLOPT_HTTPHEADER, headers) && !set(easy, CURLOPT_USERAGENT, "klamm-replicator") &&
           !set(easy, CURLOPT_TIMEOUT_MS, (long)TIMEOUT_MS) &&
           !set(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS) &&
           !set(easy, CURLOPT_WRITEFUNCTION, receive_body) && !set(easy, CURLOPT_WRITEDATA, response);
}

static err_t post_form(const struct libcurl *curl, struct oauth_request *r, long *ret_status, struct buf *ret,
                       struct why *reterr)
{
    struct curl_slist *headers = curl->slist_append(NULL, "Accept: application/json");
    CURL *easy = curl->easy_init();
    CURLcode code = CURLE_FAILED_INIT;

    if (easy && headers &&
        (!r->authorization.n || curl->slist_append(headers, buf_text(&r->authorization))) &&
        set_options(curl->easy_setopt, easy, r, headers, ret))
        code = curl->easy_perform(easy);
    if (!code)
        code = curl->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, ret_status);
    curl->easy_cleanup(easy);
    curl->slist_free_all(headers);
    if (code == CURLE_WRITE_ERROR)
        return why(reterr, ERR_TOO_LARGE, "its response is larger than %d bytes", RESPONSE_BYTES_MAX);
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        return why(reterr, ERR_UNAUTHENTICATED,
                   "its certificate is not signed by a trusted CA, has expired, or names another host");
    return code ? why(reterr, ERR_UNREACHABLE, "%s", curl->easy_strerror(code)) : ERR_OK;
}

static err_t report_refusal(long status, const json_t *response, struct why *reterr)
{
    static const char *const codes[] = {
        "invalid_request",     "invalid_client",         "invalid_grant",  "invalid_scope",
        "unauthorized_client", "unsupported_grant_type", "invalid_target", "invalid_resource",
        "access_denied",
    };

    for (size_t i = 0; i < ARRAY_LEN(codes); i++)
        if (json_has_text(response, "error", codes[i]))
            return why(reterr, ERR_UNAUTHENTICATED, "HTTP status %ld, %s", status, codes[i]);
    return why(reterr, ERR_UNAUTHENTICATED, "HTTP status %ld%s", status,
               status / 100 == 3 ? "; redirects are not followed" : "");
}

/* Microsoft's older endpoints send the number as a string. */
static int64_t read_lifetime_ms(const json_t *response)
{
    const char *text = json_get_text(response, "expires_in");
    double seconds = text ? strtod(text, NULL) : json_number_value(json_object_get(response, "expires_in"));

    if (seconds > LIFETIME_S_MAX)
        seconds = LIFETIME_S_MAX;
    return (int64_t)(1000 * (seconds >= 1 ? seconds : ASSUMED_LIFETIME_S));
}

err_t oauth_request_send(struct oauth_request *r, struct buf *ret, int64_t *ret_lifetime_ms,
                         struct why *reterr)
{
    SECRET_BUF body = { 0 };
    json_auto_t *response = NULL;
    const struct libcurl *curl;
    const char *token;
    long status = 0;
    err_t e = libcurl_load(&curl, reterr);

    if (!e)
        e = post_form(curl, r, &status, &body, reterr);
    if (e)
        return e;
    response = json_loads(buf_text(&body), 0, NULL);
    if (status / 100 != 2)
        return report_refusal(status, response, reterr);
    token = json_get_text_or_empty(response, "access_token");
    if (!*token || !credential_is_header_safe(token))
        return why(reterr, ERR_MALFORMED, "its response is not a JSON object with a valid access_token");
    buf_put_text(ret, token);
    *ret_lifetime_ms = read_lifetime_ms(response);
    return ERR_OK;
}
