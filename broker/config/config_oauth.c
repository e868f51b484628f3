#include "broker/config/config_oauth.h"

#include <strings.h>

#include "api/config/config_security_rules.h"

static const char oauthbearer[] = "OAUTHBEARER";

static const char *text(const struct config *c, const char *listener, const char *key)
{
    const char *own = config_sasl_own(c, listener, oauthbearer, key);

    return own ? own : config_text(c, key);
}

static int64_t number(const struct config *c, const char *listener, const char *key)
{
    return config_sasl_int(c, listener, oauthbearer, key);
}

static bool has_scheme(const char *url, const char *scheme)
{
    return url && strncasecmp(url, scheme, strlen(scheme)) == 0;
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

/* Without keys, anyone can write a token. These properties show that the administrator expects otherwise,
 * unless the handler for unsecured tokens is chosen by name. */
static err_t check_unsecured(const struct config *c, const char *listener, struct why *reterr)
{
    static const char *const keys[] = { "sasl.oauthbearer.expected.issuer",
                                        "sasl.oauthbearer.expected.audience" };
    const char *validator = text(c, listener, "sasl.oauthbearer.jwt.validator.class"), *found = NULL;

    if (text(c, listener, "sasl.server.callback.handler.class"))
        return ERR_OK;
    if (strstr(validator, ".BrokerJwtValidator"))
        found = "sasl.oauthbearer.jwt.validator.class";
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        const char *value = text(c, listener, keys[i]);

        if (value && *value)
            found = keys[i];
    }
    if (!found)
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "listener %s: %s would have no effect: without sasl.oauthbearer.jwks.endpoint.url, the "
               "listener accepts unsigned tokens", listener, found);
}

/* Returns why klamm cannot honor an option of the JAAS entry, or NULL. */
static const char *find_option_fault(const char *name, const char *value, const char *url)
{
    const struct config_key *k = config_broker_key(name);

    if (strncmp(name, "sasl.oauthbearer.", 17) == 0 || strncmp(name, "oauth.", 6) == 0)
        return "token validation is configured only by the sasl.oauthbearer.* properties";
    if (url && *value && strcmp(name, "unsecuredValidatorRequiredScope") == 0)
        return "it does not apply to signed tokens";
    if (strncmp(name, "ssl.", 4) != 0 || !has_scheme(url, "https://"))
        return NULL;
    if (!k)
        return "it is not a TLS property of Kafka";
    if (config_security_check_value(config_security_rule(name), name, value, NULL))
        return "klamm cannot load Java classes or security providers";
    return NULL;
}

/* file:///path, file:/path. NULL for other URLs. */
static const char *find_path(const char *url)
{
    const char *path = has_scheme(url, "file:") ? url + strlen("file:") : NULL;

    if (path && strncmp(path, "//", 2) == 0)
        path = strchr(path + 2, '/');
    return path && *path == '/' ? path : NULL;
}

err_t config_oauth_check(const struct config *c, const char *listener, const struct config_sasl_mechanism *m,
                         struct why *reterr)
{
    const char *url = text(c, listener, "sasl.oauthbearer.jwks.endpoint.url");
    err_t e = check_class(c, listener, url, reterr);

    if (!e && !url)
        e = check_unsecured(c, listener, reterr);
    if (!e && url && !find_path(url) && !has_scheme(url, "http://") && !has_scheme(url, "https://"))
        e = why(reterr, ERR_INVALID,
                "listener %s: sasl.oauthbearer.jwks.endpoint.url must start with file:///, http:// or "
                "https://", listener);
    for (size_t i = 0; !e && m->jaas && i < properties_n(m->jaas->options); i++) {
        const char *name = properties_key(m->jaas->options, i);
        const char *fault = find_option_fault(name, properties_value(m->jaas->options, i), url);

        if (fault)
            e = why(reterr, ERR_INVALID, "listener %s: the JAAS option %s would have no effect: %s", listener,
                    name, fault);
    }
    return e;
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
    err_t e = config_oauth_check(c, listener, m, reterr);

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
    ret->url = url;
    ret->path = find_path(url);
    ret->tls = m->jaas && has_scheme(url, "https://") ? m->jaas->options : NULL;
    ret->refresh_ms = number(c, listener, "sasl.oauthbearer.jwks.endpoint.refresh.ms");
    ret->retry_ms = number(c, listener, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms");
    ret->retry_ms_max = number(c, listener, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms");
    return ERR_OK;
}
