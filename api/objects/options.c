#include "api/objects/options.h"

#include <limits.h>

#include "api/objects/key.h"
#include "common/mem.h"
#include "common/net.h"

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum {
    DEFAULT_TIMEOUT_MS = 10000,
    TIMEOUT_MS_MAX = 24 * 3600 * 1000, /* keeps the arithmetic on deadlines from overflowing */
    HOST_MAX = 253,
    BUCKET_MAX = 63,
    REGION_MAX = 63,
    PREFIX_MAX = 1024 - 1 - OBJECT_KEY_MAX, /* S3 limits a whole key to 1,024 bytes */
};

static const char *get_nonempty(const char *text)
{
    return text && *text ? text : NULL;
}

static const char *skip_scheme(const char *url, const char *scheme)
{
    return strncmp(url, scheme, strlen(scheme)) == 0 ? url + strlen(scheme) : NULL;
}

static int find_address_family(struct str host)
{
    OWNED_MEM char *text = mem_strndup(host.p, host.n);

    return net_family(text);
}

/* Returns the length of the host name or address at the start of `text`, or 0. */
static size_t measure_host(const char *text)
{
    size_t n;

    if (*text != '[') {
        n = strspn(text, LOWER UPPER DIGITS "._-");
        return n <= HOST_MAX ? n : 0;
    }
    n = strspn(text + 1, DIGITS "abcdefABCDEF:.");
    return text[n + 1] == ']' && find_address_family(str_make(text + 1, n)) == AF_INET6 ? n + 2 : 0;
}

/* Returns the length of ":PORT" at the start of `text`, or 0. */
static size_t measure_port(const char *text)
{
    size_t digits = *text == ':' ? strspn(text + 1, DIGITS) : 0;
    int port = 0;

    if (digits > 5)
        return 0;
    for (size_t i = 1; i <= digits; i++)
        port = port * 10 + text[i] - '0';
    return port > 0 && port <= UINT16_MAX ? digits + 1 : 0;
}

const char *object_find_directory(const char *endpoint)
{
    return endpoint ? skip_scheme(endpoint, OBJECT_DIRECTORY_SCHEME) : NULL;
}

/* The messages do not quote the endpoint, because a mistaken one can contain a password. */
static err_t parse_endpoint(const char *endpoint, struct object_settings *s, struct why *reterr)
{
    const char *path = object_find_directory(endpoint), *secure = skip_scheme(endpoint, "https://");
    const char *host = secure ? secure : skip_scheme(endpoint, "http://");
    size_t host_n = host ? measure_host(host) : 0, n = host_n ? host_n + measure_port(host + host_n) : 0;

    if (path && *path == '/' && strlen(path) < PATH_MAX) {
        s->directory = str_of(path);
        return ERR_OK;
    }
    if (!n || (host[n] && strcmp(host + n, "/") != 0))
        return why(reterr, ERR_INVALID,
                   "endpoint: must be https://HOST[:PORT], http://HOST[:PORT] or file:///DIRECTORY");
    if (s->virtual_hosted && (*host == '[' || find_address_family(str_make(host, host_n)) != AF_UNSPEC))
        return why(reterr, ERR_INVALID,
                   "endpoint: virtual-hosted addressing needs a host name, not an IP address");
    s->tls = secure != NULL;
    s->authority = str_make(host, n);
    return ERR_OK;
}

static err_t check_bucket(const struct object_settings *s, struct why *reterr)
{
    if (!s->bucket.n)
        return s->directory.p ? ERR_OK : why(reterr, ERR_INVALID, "bucket: required for an S3 endpoint");
    if (s->bucket.n > BUCKET_MAX || !object_is_segment(s->bucket))
        return why(reterr, ERR_INVALID,
                   "bucket: must have at most %d characters from [A-Za-z0-9._-], and not begin with '.'",
                   BUCKET_MAX);
    if (s->virtual_hosted && !s->directory.p && strspn(s->bucket.p, LOWER DIGITS ".-") != s->bucket.n)
        return why(reterr, ERR_INVALID,
                   "bucket: virtual-hosted addressing allows only the characters [a-z0-9.-]");
    return ERR_OK;
}

err_t object_parse_options(const struct object_store_options *o, struct object_settings *ret,
                           struct why *reterr)
{
    struct object_settings s = {
        .bucket = str_of(o->bucket ? o->bucket : ""),
        .prefix = str_of(o->prefix ? o->prefix : ""),
        .region = get_nonempty(o->region) ? o->region : "us-east-1",
        .credentials_file = get_nonempty(o->credentials_file),
        .ca_file = get_nonempty(o->ca_file),
        .virtual_hosted = o->virtual_hosted,
        .timeout_ms = o->timeout_ms ? o->timeout_ms : DEFAULT_TIMEOUT_MS,
        .retry_ms = o->retry_ms,
    };
    err_t e = parse_endpoint(o->endpoint ? o->endpoint : "", &s, reterr);

    if (!e)
        e = check_bucket(&s, reterr);
    if (e)
        return e;
    if (s.prefix.n > 1 && s.prefix.p[s.prefix.n - 1] == '/')
        s.prefix.n--;
    if (s.prefix.n && (s.prefix.n > PREFIX_MAX || !object_is_key(s.prefix)))
        return why(reterr, ERR_INVALID,
                   "prefix: must have at most %d characters, in at most %d segments of [A-Za-z0-9._-] that "
                   "are separated by '/' and do not begin with '.'",
                   PREFIX_MAX, OBJECT_DEPTH_MAX);
    if (strlen(s.region) > REGION_MAX || s.region[strspn(s.region, LOWER UPPER DIGITS "_-")])
        return why(reterr, ERR_INVALID, "region: must have at most %d characters from [A-Za-z0-9_-]",
                   REGION_MAX);
    if (s.timeout_ms < 0 || s.retry_ms < 0)
        return why(reterr, ERR_INVALID, "timeout: must not be negative");
    if (s.timeout_ms > TIMEOUT_MS_MAX)
        s.timeout_ms = TIMEOUT_MS_MAX;
    *ret = s;
    return ERR_OK;
}
