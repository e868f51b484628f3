#include "api/config/config_security_rules.h"

#include <ctype.h>
#include <strings.h>

#include "api/config/config_keys.h"
#include "api/config/config_placeholder.h"
#include "common/mem.h"

#define KAFKA "org.apache.kafka.common.security."

enum {
    TLS = SECURITY_RULE_TLS | SECURITY_RULE_LISTENER,
    SASL = SECURITY_RULE_SASL | SECURITY_RULE_LISTENER,
    MECHANISM = SECURITY_RULE_MECHANISM,
    DYNAMIC = SECURITY_RULE_DYNAMIC,
    RESTRICTS = SECURITY_RULE_RESTRICTS,
};

/* The first match applies. */
static const struct config_security_rule rules[] = {
    { "allow.everyone.if.no.acl.found", RESTRICTS, NULL },
    { "alter.config.policy.class.name", RESTRICTS, NULL },
    { "authorizer.class.name", RESTRICTS, NULL },
    { "client.quota.callback.class", RESTRICTS, NULL },
    { "config.providers*", 0, NULL },
    { "connection.failed.authentication.delay.ms", SASL, NULL },
    { "connections.max.reauth.ms", SASL | MECHANISM | RESTRICTS, NULL },
    { "create.topic.policy.class.name", RESTRICTS, NULL },
    { "delegation.token.secret.key", 0, NULL },
    { "delegation.token.*", RESTRICTS, NULL },
    { "early.start.listeners", 0, NULL },
    { "klamm.close.revoked.connections", RESTRICTS, NULL },
    { "klamm.iam.file", 0, NULL },
    { "klamm.networks.*", RESTRICTS, NULL },
    { "klamm.scram.file", 0, NULL },
    { "klamm.shut.listeners.file", RESTRICTS, NULL },
    { "principal.builder.class", SECURITY_RULE_LISTENER,
      KAFKA "authenticator.DefaultKafkaPrincipalBuilder" },
    { "sasl.enabled.mechanisms", SASL | RESTRICTS, NULL },
    { "sasl.jaas.config", SECURITY_RULE_SASL | MECHANISM, NULL },
    { "sasl.mechanism.*", 0, NULL },
    { "sasl.oauthbearer.clock.skew.seconds", SASL | MECHANISM | RESTRICTS, NULL },
    { "sasl.oauthbearer.expected.*", SASL | MECHANISM | RESTRICTS, NULL },
    { "sasl.oauthbearer.jwks.endpoint.refresh.ms", SASL | MECHANISM | RESTRICTS, NULL },
    { "sasl.oauthbearer.jwks.endpoint.url", SASL | MECHANISM | RESTRICTS, NULL },
    { "sasl.oauthbearer.jwt.validator.class", SASL | MECHANISM,
      KAFKA "oauthbearer.DefaultJwtValidator," KAFKA "oauthbearer.BrokerJwtValidator,"
      KAFKA "oauthbearer.ClientJwtValidator" },
    { "sasl.oauthbearer.sub.claim.name", SASL | MECHANISM | RESTRICTS, NULL },
    { "sasl.oauthbearer.*", SASL | MECHANISM, NULL },
    { "sasl.server.callback.handler.class", SASL | MECHANISM | RESTRICTS,
      KAFKA "plain.internals.PlainServerCallbackHandler," KAFKA "scram.internals.ScramServerCallbackHandler,"
      KAFKA "authenticator.SaslServerCallbackHandler,"
      KAFKA "oauthbearer.OAuthBearerValidatorCallbackHandler,"
      KAFKA "oauthbearer.secured.OAuthBearerValidatorCallbackHandler,"
      KAFKA "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler" },
    { "sasl.*", SASL, NULL },
    { "security.inter.broker.protocol", RESTRICTS, NULL },
    { "security.providers", 0, "" },
    { "ssl.cipher.suites", TLS | DYNAMIC | RESTRICTS, NULL },
    { "ssl.client.auth", TLS | DYNAMIC | RESTRICTS, NULL },
    { "ssl.enabled.protocols", TLS | DYNAMIC | RESTRICTS, NULL },
    { "ssl.endpoint.identification.algorithm", TLS | DYNAMIC | RESTRICTS, NULL },
    { "ssl.engine.factory.class", TLS,
      KAFKA "ssl.DefaultSslEngineFactory," KAFKA "ssl.CommonNameLoggingSslEngineFactory" },
    { "ssl.key.password", TLS | DYNAMIC, NULL },
    { "ssl.keymanager.algorithm", TLS, "SunX509,NewSunX509,PKIX" },
    { "ssl.keystore.certificate.chain", TLS | DYNAMIC, NULL },
    { "ssl.keystore.key", TLS | DYNAMIC, NULL },
    { "ssl.keystore.location", TLS | DYNAMIC, NULL },
    { "ssl.keystore.password", TLS | DYNAMIC, NULL },
    { "ssl.keystore.type", TLS | DYNAMIC, NULL },
    { "ssl.principal.mapping.rules", TLS | RESTRICTS, NULL },
    { "ssl.provider", TLS, "SunJSSE" },
    { "ssl.trustmanager.algorithm", TLS, "PKIX,SunPKIX,SunX509,X509,X.509" },
    { "ssl.truststore.certificates", TLS | DYNAMIC | RESTRICTS, NULL },
    { "ssl.truststore.location", TLS | DYNAMIC | RESTRICTS, NULL },
    { "ssl.truststore.password", TLS | DYNAMIC, NULL },
    { "ssl.truststore.type", TLS | DYNAMIC, NULL },
    { "ssl.*", TLS, NULL },
    { "super.users", RESTRICTS, NULL },
};

const struct config_security_rule *config_security_rule(const char *base)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        size_t n = strcspn(rules[i].name, "*");

        if (strncmp(base, rules[i].name, n) == 0 && (rules[i].name[n] || !base[n]))
            return &rules[i];
    }
    return NULL;
}

static bool is_accepted(const struct config_security_rule *r, const char *value)
{
    struct str wanted = config_trim(str_of(value)), item;

    for (const char *at = r->accepted; config_next_item(&at, &item);)
        if (item.n == wanted.n && strncasecmp(item.p, wanted.p, item.n) == 0)
            return true;
    return !wanted.n;
}

err_t config_security_check_value(const struct config_security_rule *r, const char *name, const char *value,
                                  struct why *reterr)
{
    if (!r->accepted || is_accepted(r, value))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "%.200s: this value is not supported because klamm cannot load Java classes or security "
               "providers; remove the property to use the built-in implementation", name);
}

/* TLS properties are looked up with the listener's name in lower case, as in Kafka. */
static bool has_upper_case(const char *name)
{
    while (*name && !isupper((unsigned char)*name))
        name++;
    return *name;
}

/* Whether the value describes what klamm does regardless of the property. */
static bool is_redundant(const struct config_security_rule *r, const struct config_key *k, const char *value)
{
    if (!k || k->flags & (CONFIG_USED | CONFIG_PLUG_IN))
        return false;
    return r->accepted ? is_accepted(r, value) : k->value && str_is(config_trim(str_of(value)), k->value);
}

err_t config_security_check_change(const char *name, const char *value, struct why *reterr)
{
    const char *base;
    const struct config_key *k = config_broker_key_of(name, &base);
    const struct config_security_rule *r = config_security_rule(base);

    if (config_has_placeholder(value))
        return why(reterr, ERR_INVALID,
                   "Cannot update %.200s dynamically: klamm resolves ${provider:key} placeholders only in "
                   "server.properties", name);
    if (!r || is_redundant(r, k, value))
        return ERR_OK;
    if (!(r->flags & DYNAMIC))
        return why(reterr, ERR_INVALID,
                   "Cannot update %.200s dynamically: klamm would not apply this security property while the "
                   "broker runs", name);
    if (has_upper_case(name))
        return why(reterr, ERR_INVALID,
                   "Cannot update %.200s dynamically: the listener's name must be in lower case", name);
    return ERR_OK;
}
