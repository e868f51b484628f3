#include "api/objects/options.h"

#include <limits.h>
#include <strings.h>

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
    STORAGE_CLASS_MAX = 63,
    KMS_KEY_ID_MAX = 2048,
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

struct str object_find_url_host(const char *url)
{
    const char *secure = skip_scheme(url, "https://"), *host = secure ? secure : skip_scheme(url, "http://");
    size_t n = host ? measure_host(host) : 0;
    const char *rest = n ? host + n + measure_port(host + n) : NULL;

    return rest && (!*rest || *rest == '/') ? str_make(host, n) : str_of("");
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

/* The message does not quote the URL, which can contain a password. */
static err_t parse_proxy(const char *url, struct object_settings *s, struct why *reterr)
{
    const char *login = skip_scheme(url, "http://"), *at = login ? strchr(login, '@') : NULL;
    const char *host = at ? at + 1 : login;
    size_t host_n = host ? measure_host(host) : 0, port_n = host_n ? measure_port(host + host_n) : 0;
    size_t n = host_n + port_n;

    if (!port_n || (host[n] && strcmp(host + n, "/") != 0) ||
        (at && login + strspn(login, LOWER UPPER DIGITS "-._~%!$&'()*+,;=:") != at))
        return why(reterr, ERR_INVALID,
                   "proxy: must be http://[USER:PASSWORD@]HOST:PORT, with special characters in the user "
                   "name and the password percent-encoded");
    s->proxy = str_make(host, n);
    if (at)
        s->proxy_login = str_make(login, (size_t)(at - login));
    return ERR_OK;
}

static bool is_made_of(const char *text, const char *characters, size_t max)
{
    return strlen(text) <= max && !text[strspn(text, characters)];
}

static err_t check_encryption(const struct object_settings *s, struct why *reterr)
{
    struct str algorithm = str_of(s->encryption ? s->encryption : "AES256");
    bool uses_kms = str_is(algorithm, "aws:kms") || str_is(algorithm, "aws:kms:dsse");

    if (!uses_kms && !str_is(algorithm, "AES256"))
        return why(reterr, ERR_INVALID, "server_side_encryption: must be AES256, aws:kms or aws:kms:dsse");
    if (s->kms_key_id && !uses_kms)
        return why(reterr, ERR_INVALID, "kms_key_id: requires the server-side encryption aws:kms");
    if (s->kms_key_id && !is_made_of(s->kms_key_id, LOWER UPPER DIGITS ":/._-", KMS_KEY_ID_MAX))
        return why(reterr, ERR_INVALID, "kms_key_id: must be the ID, the alias or the ARN of a key");
    return ERR_OK;
}

/* Servers define classes of their own, so only the known archive classes are refused. */
static err_t check_storage_class(const char *name, struct why *reterr)
{
    if (!is_made_of(name, LOWER UPPER DIGITS "_-", STORAGE_CLASS_MAX))
        return why(reterr, ERR_INVALID, "storage_class: must have at most %d characters from [A-Za-z0-9_-]",
                   STORAGE_CLASS_MAX);
    if (strcasecmp(name, "GLACIER") == 0 || strcasestr(name, "ARCHIVE"))
        return why(reterr, ERR_INVALID,
                   "storage_class: objects in %s cannot be read at once; choose a class such as STANDARD_IA "
                   "or GLACIER_IR",
                   name);
    return ERR_OK;
}

static err_t parse_server_options(const struct object_store_options *o, struct object_settings *s,
                                  struct why *reterr)
{
    const struct {
        const char *name;
        bool is_set;
    } options[] = {
        { "server_side_encryption", s->encryption != NULL },
        { "storage_class", s->storage_class != NULL },
        { "proxy", get_nonempty(o->proxy) != NULL },
        { "temporary_credentials", s->temporary_credentials },
    };

    for (size_t i = 0; i < ARRAY_LEN(options); i++)
        if (s->directory.p && options[i].is_set)
            return why(reterr, ERR_INVALID, "%s: does not apply to a directory", options[i].name);
    if (s->temporary_credentials && s->credentials_file)
        return why(reterr, ERR_INVALID, "temporary_credentials: cannot be combined with a credentials file");
    if (check_encryption(s, reterr) || (s->storage_class && check_storage_class(s->storage_class, reterr)))
        return ERR_INVALID;
    return get_nonempty(o->proxy) ? parse_proxy(o->proxy, s, reterr) : ERR_OK;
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
        .temporary_credentials = o->temporary_credentials,
        .encryption = get_nonempty(o->encryption),
        .kms_key_id = get_nonempty(o->kms_key_id),
        .storage_class = get_nonempty(o->storage_class),
    };
    err_t e = parse_endpoint(o->endpoint ? o->endpoint : "", &s, reterr);

    if (!e)
        e = check_bucket(&s, reterr);
    if (!e)
        e = parse_server_options(o, &s, reterr);
    if (e)
        return e;
    if (s.prefix.n > 1 && s.prefix.p[s.prefix.n - 1] == '/')
        s.prefix.n--;
    if (s.prefix.n && (s.prefix.n > PREFIX_MAX || !object_is_key(s.prefix)))
        return why(reterr, ERR_INVALID,
                   "prefix: must have at most %d characters, in at most %d segments of [A-Za-z0-9._-] that "
                   "are separated by '/' and do not begin with '.'",
                   PREFIX_MAX, OBJECT_DEPTH_MAX);
    if (!is_made_of(s.region, LOWER UPPER DIGITS "_-", REGION_MAX))
        return why(reterr, ERR_INVALID, "region: must have at most %d characters from [A-Za-z0-9_-]",
                   REGION_MAX);
    if (s.timeout_ms < 0 || s.retry_ms < 0)
        return why(reterr, ERR_INVALID, "timeout: must not be negative");
    if (s.timeout_ms > TIMEOUT_MS_MAX)
        s.timeout_ms = TIMEOUT_MS_MAX;
    *ret = s;
    return ERR_OK;
}
