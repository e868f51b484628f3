#include "broker/config/config_oauth.h"

#include <strings.h>

#include "common/fs.h"

enum { KEYS_BYTES_MAX = 1024 * 1024 };

static const char oauthbearer[] = "OAUTHBEARER";

static const char *text(const struct config *c, const char *listener, const char *key)
{
    const char *own = config_sasl_own(c, listener, oauthbearer, key);

    return own ? own : config_text(c, key);
}

static int64_t number(const struct config *c, const char *listener, const char *key)
{
    const char *t = text(c, listener, key);
    int64_t v;

    return t && config_parse_int64(t, &v) ? v : config_int(c, key);
}

/* Kafka has two: one for tokens that are signed, and, without a word, one for unsecured ones. */
static err_t check_class(const struct config *c, const char *listener, const char *url,
                         struct why *reterr)
{
    const char *name = text(c, listener, "sasl.server.callback.handler.class");
    bool is_signed = name && strstr(name, ".OAuthBearerValidatorCallbackHandler");

    if (name && !is_signed && !strstr(name, ".OAuthBearerUnsecuredValidatorCallbackHandler"))
        return why(reterr, ERR_UNSUPPORTED,
                   "listener %s: sasl.server.callback.handler.class %s is not supported because klamm cannot "
                   "load Java classes",
                   listener, name);
    if (is_signed && !url)
        return why(reterr, ERR_INVALID,
                   "listener %s: sasl.oauthbearer.jwks.endpoint.url must be set", listener);
    return ERR_OK;
}

/* file:///path, file:/path */
static err_t read_keys(const char *url, struct jwks **ret, struct why *reterr)
{
    const char *path = url + strlen("file:");
    OWNED_BUF b = { 0 };
    struct why reason = { "" };
    err_t e;

    if (strncmp(path, "//", 2) == 0)
        path = strchr(path + 2, '/');
    if (!path || *path != '/')
        return why(reterr, ERR_INVALID,
                   "sasl.oauthbearer.jwks.endpoint.url %s is not a valid file URL; use the form file:///path",
                   url);
    e = fs_read_all(fs_posix(), path, KEYS_BYTES_MAX, &b);
    if (e)
        return why(reterr, e, "sasl.oauthbearer.jwks.endpoint.url: %s: %s", path, fs_error_text(e));
    e = jwks_parse(str_make((const char *)b.p, b.n), ret, &reason);
    return e ? why(reterr, e, "sasl.oauthbearer.jwks.endpoint.url: %s: %s", path, reason.text)
             : ERR_OK;
}

static const char *option(const struct config_sasl_mechanism *m, const char *name,
                          const char *otherwise)
{
    const char *v = m->jaas ? properties_get(m->jaas->options, name) : NULL;

    return v && *v ? v : otherwise;
}

static void read_unsecured(const struct config_sasl_mechanism *m, struct sasl_oauth *ret)
{
    const char *skew = option(m, "unsecuredValidatorAllowableClockSkewMs", "0");

    ret->name_claim = option(m, "unsecuredValidatorPrincipalClaimName", "sub");
    ret->scope_claim = option(m, "unsecuredValidatorScopeClaimName", "scope");
    ret->scope = option(m, "unsecuredValidatorRequiredScope", NULL);
    if (!config_parse_int64(skew, &ret->skew_ms) || ret->skew_ms < 0 || ret->skew_ms > INT32_MAX)
        ret->skew_ms = 0;
}

err_t config_oauth_read(const struct config *c, const char *listener,
                        const struct config_sasl_mechanism *m, struct config_oauth *ret,
                        struct why *reterr)
{
    const char *url = text(c, listener, "sasl.oauthbearer.jwks.endpoint.url");
    err_t e = check_class(c, listener, url, reterr);

    *ret = (struct config_oauth){ 0 };
    if (e)
        return e;
    if (!url) {
        read_unsecured(m, &ret->rules);
        return ERR_OK;
    }
    ret->rules = (struct sasl_oauth){
        .is_signed = true,
        .name_claim = text(c, listener, "sasl.oauthbearer.sub.claim.name"),
        .scope_claim = text(c, listener, "sasl.oauthbearer.scope.claim.name"),
        .issuer = text(c, listener, "sasl.oauthbearer.expected.issuer"),
        .audience = text(c, listener, "sasl.oauthbearer.expected.audience"),
        .skew_ms = 1000 * number(c, listener, "sasl.oauthbearer.clock.skew.seconds"),
    };
    if (strncasecmp(url, "file:", 5) == 0)
        return read_keys(url, &ret->rules.keys, reterr);
    if (strncasecmp(url, "http://", 7) != 0 && strncasecmp(url, "https://", 8) != 0)
        return why(
            reterr, ERR_INVALID,
            "sasl.oauthbearer.jwks.endpoint.url %s must start with file:, http:// or https://", url);
    ret->url = url;
    ret->refresh_ms = number(c, listener, "sasl.oauthbearer.jwks.endpoint.refresh.ms");
    ret->retry_ms = number(c, listener, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms");
    ret->retry_ms_max = number(c, listener, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms");
    return ERR_OK;
}
