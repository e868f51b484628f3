/* Every security property takes effect, or is refused or reported by name: in server.properties, in a dynamic
 * change and in an MSK configuration. */
#include "broker/config/config_security.h"

#include "api/config/config_security_rules.h"
#include "api/rest/configuration.h"
#include "broker/config/config_dynamic.h"
#include "tests/lib/test.h"

#define KAFKA "org.apache.kafka.common.security."
#define OTHER "org.apache.kafka.example.Custom"
#define AUTHORIZER "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
#define OAUTH KAFKA "oauthbearer.OAuthBearerLoginModule required "
#define OWN "listener.name.client."
#define BASE \
    "process.roles=broker\nnode.id=1\nlog.dirs=/a\ncontroller.quorum.voters=2@b:9093\n" \
    "controller.listener.names=CONTROLLER\ninter.broker.listener.name=INTERNAL\n" \
    "listeners=INTERNAL://:9092,CLIENT://:9096\nsasl.enabled.mechanisms=OAUTHBEARER\n" \
    "listener.security.protocol.map=CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:SASL_SSL\n"
#define SIGNED "sasl.oauthbearer.jwks.endpoint.url=https://issuer.example/keys\n"
#define NO_TLS "listener.security.protocol.map=CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT\n"

enum outcome { APPLIED, WARNED, REFUSED };

static const struct row {
    const char *name, *value;
    enum outcome at_startup;
    bool dynamic;     /* the rules for security properties allow the change */
    const char *more; /* other properties in the file */
} rows[] = {
    { "allow.everyone.if.no.acl.found", "false", APPLIED, false, "authorizer.class.name=" AUTHORIZER },
    { "allow.everyone.if.no.acl.found", "true", APPLIED, false, "" },
    { "allow.everyone.if.no.acl.found", "false", REFUSED, false, "" },
    { "allow.everyone.if.no.acl.found", "false", WARNED, false, "klamm.monitoring.file=/m" },
    { OWN "allow.everyone.if.no.acl.found", "false", REFUSED, false, "allow.everyone.if.no.acl.found=true" },
    { "alter.config.policy.class.name", OTHER, REFUSED, false, "" },
    { "authorizer.class.name", AUTHORIZER, APPLIED, false, "" },
    { "authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", REFUSED, false, "" },
    { OWN "authorizer.class.name", AUTHORIZER, REFUSED, false, "" },
    { OWN "authorizer.class.name", AUTHORIZER, WARNED, false, "authorizer.class.name=" AUTHORIZER },
    { "client.quota.callback.class", OTHER, REFUSED, false, "" },
    { "config.providers", "vault", REFUSED, false, "" },
    { "config.providers.v.class", OTHER, REFUSED, false, "config.providers=v" },
    { "connection.failed.authentication.delay.ms", "5", APPLIED, false, "" },
    { OWN "connection.failed.authentication.delay.ms", "5", APPLIED, false, "" },
    { "connections.max.reauth.ms", "5", APPLIED, false, "" },
    { OWN "oauthbearer.connections.max.reauth.ms", "5", APPLIED, false, "" },
    { OWN "oauth.connections.max.reauth.ms", "5", REFUSED, false, "" },
    { "create.topic.policy.class.name", OTHER, REFUSED, false, "" },
    { "delegation.token.expiry.time.ms", "5", APPLIED, false, "" },
    { OWN "delegation.token.max.lifetime.ms", "5", REFUSED, false, "" },
    { "delegation.token.secret.key", "hunter2", APPLIED, false, "" },
    { "delegation.token.secret.key", "${env:hunter2}", REFUSED, false, "" },
    { "early.start.listeners", "CLIENT", WARNED, false, "" },
    { OWN "klamm.networks.listeners", "CLIENT", REFUSED, false, "" },
    { OWN "klamm.scram.file", "/a", WARNED, false, "" },
    { "principal.builder.class", KAFKA "authenticator.DefaultKafkaPrincipalBuilder", WARNED, true, "" },
    { "principal.builder.class", "com.example.Builder", REFUSED, false, "" },
    { OWN "principal.builder.class", OTHER, REFUSED, false, "" },
    { OWN "sasl.enabled.mechanisms", "SCRAM-SHA-512", APPLIED, false, "" },
    { "listener.name.internal.sasl.enabled.mechanisms", "PLAIN", WARNED, false, "" },
    { "sasl.jaas.config", OAUTH ";", WARNED, false, "" },
    { OWN "sasl.jaas.config", OAUTH ";", WARNED, false, "" },
    { OWN "oauthbearer.sasl.jaas.config", OAUTH ";", APPLIED, false, "" },
    { OWN "oauthbearer.sasl.jaas.config", "com.example.oauthbearer.OAuthBearerLoginModule required;", REFUSED,
      false, "" },
    { "sasl.kerberos.service.name", "kafka", WARNED, false, "" },
    { "sasl.login.class", "com.example.Login", REFUSED, false, "" },
    { "sasl.mechanism.inter.broker.protocol", "PLAIN", APPLIED, false, "" },
    { "sasl.oauthbearer.expected.audience", "a", APPLIED, false, SIGNED },
    { "sasl.oauthbearer.expected.audience", "a", REFUSED, false, "" },
    { "sasl.oauthbearer.expected.issuer", "a", REFUSED, false, "" },
    { "sasl.oauthbearer.expected.issuer", "a", APPLIED, false,
      OWN "oauthbearer.sasl.server.callback.handler.class=" KAFKA
          "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler" },
    { OWN "oauth.sasl.oauthbearer.jwks.endpoint.url", "https://a/hunter2", REFUSED, false, "" },
    { OWN "plain.sasl.oauthbearer.jwks.endpoint.url", "https://a/hunter2", REFUSED, false, "" },
    { "sasl.oauthbearer.jwks.endpoint.url", "ftp://a/hunter2", REFUSED, false, "" },
    { "sasl.oauthbearer.jwt.validator.class", KAFKA "oauthbearer.BrokerJwtValidator", APPLIED, false,
      SIGNED },
    { "sasl.oauthbearer.jwt.validator.class", KAFKA "oauthbearer.BrokerJwtValidator", REFUSED, false, "" },
    { "sasl.oauthbearer.jwt.validator.class", OTHER, REFUSED, false, SIGNED },
    { OWN "plain.sasl.server.callback.handler.class", OTHER, REFUSED, false, "" },
    { OWN "plain.sasl.server.callback.handler.class", KAFKA "plain.internals.PlainServerCallbackHandler",
      APPLIED, false, "" },
    { OWN "sasl.server.max.receive.size", "4096", APPLIED, false, "" },
    { "security.providers", "com.example.Fips", REFUSED, false, "" },
    { "security.providers", "", WARNED, true, "" },
    { OWN "ssl.allow.dn.changes", "true", APPLIED, false, "" },
    { "ssl.cipher.suites", "TLS_AES_256_GCM_SHA384", APPLIED, true, "" },
    { OWN "ssl.client.auth", "required", APPLIED, true, "" },
    { "listener.name.CLIENT.ssl.client.auth", "required", REFUSED, false, "" },
    { "listener.name.CLIENT.ssl.client.auth", "required", REFUSED, false, "ssl.client.auth=required" },
    { "listener.name.CLIENT.ssl.client.auth", "required", WARNED, false, OWN "ssl.client.auth=required" },
    { "listener.name.CLIENT.ssl.client.auth", "none", WARNED, false, "" },
    { "listener.name.other.ssl.client.auth", "required", WARNED, true, "" },
    { "ssl.client.auth", "required", WARNED, true, "" },
    { "ssl.client.auth", "required", APPLIED, true, OWN "ssl.client.auth=none" },
    { "ssl.client.authentication", "required", WARNED, false, "" },
    { "ssl.enabled.protocols", "TLSv1.3", APPLIED, true, "" },
    { "ssl.engine.factory.class", KAFKA "ssl.DefaultSslEngineFactory", WARNED, true, "" },
    { "ssl.engine.factory.class", OTHER, REFUSED, false, "" },
    { OWN "ssl.key.password", "hunter2", APPLIED, true, "" },
    { OWN "ssl.key.password", "${file:/etc/passwd:hunter2}", REFUSED, false, "" },
    { "ssl.keymanager.algorithm", "PKIX", WARNED, true, "" },
    { "ssl.keymanager.algorithm", "Spiffe", REFUSED, false, "" },
    { "listener.name.CLIENT.ssl.keystore.location", "/a", WARNED, false, "" },
    { OWN "ssl.principal.mapping.rules", "RULE:^.*$/a/", APPLIED, false, "" },
    { "ssl.protocol", "TLSv1.2", WARNED, false, "" },
    { "ssl.protocol", "TLSv1.3", WARNED, true, "" },
    { "ssl.provider", "BCJSSE", REFUSED, false, "" },
    { "ssl.provider", "BCJSSE", WARNED, false, NO_TLS },
    { "ssl.secure.random.implementation", "SHA1PRNG", WARNED, false, "" },
    { OWN "ssl.trustmanager.algorithm", "Spiffe", REFUSED, false, "" },
    { OWN "ssl.truststore.location", "/a", APPLIED, true, "" },
    { "listener.name.Client.ssl.truststore.location", "/a", REFUSED, false, "" },
    { "super.users", "User:a", APPLIED, false, "authorizer.class.name=" AUTHORIZER },
    { "super.users", "User:a", WARNED, false, "" },
};

/* Security properties that klamm does not read, and whose absence admits nobody. */
static const char *const harmless[] = {
    "early.start.listeners", "ssl.protocol", "ssl.secure.random.implementation",
    /* Kerberos cannot be enabled. */
    "sasl.kerberos.",
    /* These configure logins to other nodes by mechanisms that klamm refuses for that purpose. */
    "sasl.client.", "sasl.login.", "sasl.oauthbearer.assertion.", "sasl.oauthbearer.client.",
    "sasl.oauthbearer.jwt.retriever.", "sasl.oauthbearer.scope", "sasl.oauthbearer.token.",
};

static struct buf warnings;

static void note_warning(const char *text)
{
    buf_put_text(&warnings, text);
}

/* `ret` (NULL is fine) receives the configuration. */
static err_t load(const char *more, const char *name, const char *value, struct config **ret,
                  struct why *reterr)
{
    OWNED_MEM char *text = mem_printf(BASE "%s\n%s=%s\n", more, name, value);
    struct properties *p = NULL;
    struct config *c = NULL;
    err_t e;

    buf_done(&warnings);
    assert_ok(properties_parse(str_of(text), &p, NULL));
    e = config_load(p, note_warning, &c, reterr);
    if (e)
        properties_free(p);
    if (ret)
        *ret = c;
    else
        config_free(c);
    return e;
}

static void startup_applies_reports_or_refuses_each_row(void **state)
{
    (void)state;
    for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++) {
        struct why reason = { "" };
        err_t e = load(r->more, r->name, r->value, NULL, &reason);
        enum outcome seen = strstr(buf_text(&warnings), r->name) ? WARNED : APPLIED;

        if ((e ? REFUSED : seen) != r->at_startup || (e && !strstr(reason.text, r->name)) ||
            strstr(reason.text, "hunter2") || strstr(buf_text(&warnings), "hunter2"))
            fail_msg("%s=%s: '%s' '%s'", r->name, r->value, reason.text, buf_text(&warnings));
    }
}

static void jaas_options_that_would_be_ignored_are_refused(void **state)
{
    static const struct {
        const char *option, *value, *more;
        bool refused;
    } options[] = {
        { "unsecuredValidatorRequiredScope", "a", "", false },
        { "unsecuredValidatorRequiredScope", "a", SIGNED, true },
        { "oauth.valid.issuer.uri", "a", SIGNED, true },
        { "sasl.oauthbearer.jwks.endpoint.url", "a", "", true },
        { "ssl.protocol", "TLSv1.2", SIGNED, false },
        { "ssl.truststore.location", "a", SIGNED, false },
        { "ssl.truststore.path", "a", SIGNED, true },
        { "ssl.trustmanager.algorithm", "Spiffe", SIGNED, true },
        { "ssl.provider", "BCJSSE", "sasl.oauthbearer.jwks.endpoint.url=file:///keys", false },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        OWNED_MEM char *entry = mem_printf(OAUTH "%s=%s;", options[i].option, options[i].value);
        struct why reason = { "" };
        err_t e = load(options[i].more, OWN "oauthbearer.sasl.jaas.config", entry, NULL, &reason);

        if ((e != ERR_OK) != options[i].refused || (e && !strstr(reason.text, options[i].option)))
            fail_msg("%s: '%s'", entry, reason.text);
    }
}

/* Also checks that a stored record of a refused change counts as absent. */
static void assert_change_is_refused(const struct config_levels *l, const char *name, const char *value)
{
    struct config_op op = { 0, str_of(name), str_of(value) };
    OWNED_ARENA a = { 0 };

    for (int per_broker = 0; per_broker < 2; per_broker++) {
        struct config_set after;
        struct config_fault f = config_dynamic_apply(l, per_broker, &op, 1, &a, &after);
        const char *base;

        (void)config_broker_key_of(name, &base);
        if (!f.error)
            f = config_dynamic_check(l, per_broker, &after, &a);
        if (!f.error || !strstr(f.message, base) || strstr(f.message, "hunter2"))
            fail_msg("%s=%s: '%s'", name, value, f.error ? f.message : "accepted");
        assert_false(config_dynamic_valid(name, value, per_broker));
    }
}

static void a_dynamic_change_is_refused_unless_it_takes_effect(void **state)
{
    struct image *image = image_new();
    OWNED(config) c = NULL;
    struct config_levels l;

    (void)state;
    assert_ok(load("", "broker.rack", "a", &c, NULL));
    l = config_levels(c, image);
    for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++) {
        if (!r->dynamic)
            assert_change_is_refused(&l, r->name, r->value);
        else if (config_change_check(r->name, r->value, NULL))
            fail_msg("refused: %s=%s", r->name, r->value);
    }
    assert_change_is_refused(&l, "plugin.password", "${env:HOME}");
    image_free(image);
}

static void assert_msk_refuses(const char *name, const char *value)
{
    OWNED_MEM char *text = mem_printf("%s=%s", name, value);
    struct refusal refusal = { 0 };

    if (configuration_properties(str_of(text), &refusal) || !strstr(refusal.why.text, name))
        fail_msg("%s: '%s'", text, refusal.why.text);
}

static void an_msk_configuration_has_no_security_property_and_no_placeholder(void **state)
{
    (void)state;
    for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++)
        if (strcmp(r->name, "allow.everyone.if.no.acl.found") != 0) /* the only one that MSK allows */
            assert_msk_refuses(r->name, r->value);
    assert_msk_refuses("allow.everyone.if.no.acl.found", "${env:HOME}");
    for (size_t i = 0; i < config_broker_keys_n; i++)
        assert_msk_refuses(config_broker_keys[i].name, "${env:HOME}");
}

static bool is_harmless(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(harmless); i++)
        if (strncmp(name, harmless[i], strlen(harmless[i])) == 0)
            return true;
    return false;
}

/* Fails for a property that is added to the table of keys without a decision. */
static void every_security_property_is_applied_refused_or_harmless(void **state)
{
    static const char *const words[] = { "ssl.", "sasl.", "security.", "auth", "principal", "token",
                                         "policy.class", "providers" };
    size_t n = 0;

    (void)state;
    for (const struct config_key *k = config_broker_keys; k < config_broker_keys + config_broker_keys_n;
         k++) {
        const struct config_security_rule *r = config_security_rule(k->name);
        struct why reason = { "" };

        for (size_t i = 0; i < ARRAY_LEN(words) && !r; i++)
            if (strstr(k->name, words[i]) && strcmp(k->name, "listener.security.protocol.map") != 0)
                fail_msg("%s has no rule", k->name);
        if (!r)
            continue;
        n++;
        assert_msk_refuses(k->name, k->value ? k->value : "1");
        if (r->flags & SECURITY_RULE_DYNAMIC)
            assert_true(k->flags & CONFIG_USED);
        else
            assert_int_equal(config_security_check_change(k->name, OTHER, NULL), ERR_INVALID);
        if (!(k->flags & CONFIG_USED) && !is_harmless(k->name) &&
            (!load("", k->name, OTHER, NULL, &reason) || !strstr(reason.text, k->name)))
            fail_msg("%s is ignored", k->name);
    }
    assert_true(n > 80);
    buf_done(&warnings);
}

TEST_MAIN(TEST(startup_applies_reports_or_refuses_each_row),
          TEST(jaas_options_that_would_be_ignored_are_refused),
          TEST(a_dynamic_change_is_refused_unless_it_takes_effect),
          TEST(an_msk_configuration_has_no_security_property_and_no_placeholder),
          TEST(every_security_property_is_applied_refused_or_harmless))
