#include "broker/config/config_sasl.h"

#include <strings.h>

#include "api/kafka/sasl_client.h"
#include "broker/config/config_jaas.h"
#include "broker/config/config_oauth.h"
#include "broker/config/config_tls.h"
#include "common/tls/tls_store.h"

static const struct {
    const char *name, *module; /* module: of the login, behind org.apache.kafka.common.security. */
    enum config_sasl_kind kind;
} known[] = {
    { "SCRAM-SHA-256", "scram.ScramLoginModule", CONFIG_SASL_SCRAM_256 },
    { "SCRAM-SHA-512", "scram.ScramLoginModule", CONFIG_SASL_SCRAM_512 },
    { "PLAIN", "plain.PlainLoginModule", CONFIG_SASL_PLAIN },
    { "OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule", CONFIG_SASL_OAUTH },
    { "AWS_MSK_IAM", "", CONFIG_SASL_IAM },
};

/* The value for the mechanism (NULL: any) of the listener alone. `ret_name` (NULL is fine) is the
 * property's name as it was written. */
static const char *own(const struct config *c, const char *listener, const char *mechanism,
                       const char *key, const char **ret_name)
{
    OWNED_MEM char *name = mem_printf("listener.name.%s.%s%s%s", listener,
                                      mechanism ? mechanism : "", mechanism ? "." : "", key);
    const char *found = NULL;

    for (size_t i = 0; i < properties_n(c->values); i++)
        if (strcasecmp(properties_key(c->values, i), name) == 0) {
            found = properties_value(c->values, i);
            if (ret_name)
                *ret_name = properties_key(c->values, i);
        }
    return found;
}

const char *config_sasl_own(const struct config *c, const char *listener, const char *mechanism,
                            const char *key)
{
    const char *closest = own(c, listener, mechanism, key, NULL);

    return closest ? closest : own(c, listener, NULL, key, NULL);
}

static bool is_kafka_module(const char *name, const char *module)
{
    static const char package[] = JAAS_KAFKA_PACKAGE;

    return strncmp(name, package, sizeof(package) - 1) == 0 &&
           strcmp(name + sizeof(package) - 1, module) == 0;
}

/* Completes a message about a missing property. */
static char *describe_missing_section(const struct config *c)
{
    if (c->jaas_file)
        return mem_printf("%s has no KafkaServer section", c->jaas_file->path);
    return mem_strdup("KAFKA_OPTS does not name a JAAS file with -D" CONFIG_JAAS_PROPERTY);
}

/* Loads the stores now, so that config_load_sasl sees a fault in them as a fault of the file. */
static err_t check_jwks_stores(const struct config *c, const char *listener,
                               const struct config_sasl_mechanism *m, struct why *reterr)
{
    OWNED(tls_store) keys = NULL;
    OWNED(tls_store) trusted = NULL;
    struct config_oauth oauth;
    err_t e = config_oauth_read(c, listener, m, &oauth, reterr);

    return e || !oauth.tls ? e : config_tls_stores_of_options(oauth.tls, &keys, &trusted, reterr);
}

static err_t read_jaas_section(const struct config *c, const char *listener, struct config_sasl_mechanism *m,
                               const char *module, struct why *reterr)
{
    OWNED_MEM char *name = mem_printf(JAAS_KAFKA_PACKAGE "%s", module);
    OWNED_MEM char *missing = describe_missing_section(c);
    err_t e = config_jaas_find(c->jaas_file, listener, name, &m->jaas, reterr);

    if (e || m->jaas || m->kind != CONFIG_SASL_PLAIN)
        return e;
    return why(reterr, ERR_INVALID,
               "listener %s: SASL/PLAIN requires a list of users, "
               "but listener.name.%s.plain.sasl.jaas.config is not set and %s",
               listener, listener, missing);
}

static err_t read_jaas(const struct config *c, const char *listener,
                       struct config_sasl_mechanism *m, const char *module, struct why *reterr)
{
    const char *name = NULL, *text = own(c, listener, m->name, "sasl.jaas.config", &name);
    struct why reason;
    err_t e = text ? jaas_parse(text, &m->jaas, &reason) : ERR_OK;

    if (e)
        return why(reterr, e, "Invalid value for configuration %s: %s", name, reason.text);
    if (text && *module && !is_kafka_module(m->jaas->module, module))
        return why(reterr, ERR_INVALID,
                   "Invalid value for configuration %s: "
                   "the login module for %s must be org.apache.kafka.common.security.%s",
                   name, m->name, module);
    return text || !*module ? ERR_OK : read_jaas_section(c, listener, m, module, reterr);
}

int64_t config_sasl_int(const struct config *c, const char *listener, const char *mechanism, const char *key)
{
    const char *text = config_sasl_own(c, listener, mechanism, key);
    int64_t v;

    return text && config_parse_int64(text, &v) ? v : config_int(c, key);
}

bool config_sasl_is_mechanism(struct str name)
{
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (strlen(known[i].name) == name.n && strncasecmp(known[i].name, name.p, name.n) == 0)
            return true;
    return false;
}

static err_t add(const struct config *c, const char *listener, struct str name,
                 struct config_sasl *s, struct why *reterr)
{
    struct config_sasl_mechanism *m;
    size_t i = 0;

    while (i < ARRAY_LEN(known) && !str_is(name, known[i].name))
        i++;
    if (i == ARRAY_LEN(known))
        return why(reterr, ERR_UNSUPPORTED,
                   "listener %s: SASL mechanism %.*s is not supported; sasl.enabled.mechanisms accepts "
                   "SCRAM-SHA-256, SCRAM-SHA-512, PLAIN, OAUTHBEARER and AWS_MSK_IAM",
                   listener, STR_ARG(name));
    s->mechanisms = mem_resize_array(s->mechanisms, s->n + 1, sizeof(*s->mechanisms));
    m = &s->mechanisms[s->n++];
    *m = (struct config_sasl_mechanism){ .kind = known[i].kind, .name = known[i].name };
    m->reauth_ms = config_sasl_int(c, listener, m->name, "connections.max.reauth.ms");
    return read_jaas(c, listener, m, known[i].module, reterr);
}

/* A signature must not be overheard: it lets others in for 15 minutes. And without an authorizer nobody
 * would ask for a policy. */
static err_t check_iam(const struct config *c, const char *listener, struct why *reterr)
{
    const struct config_listener *l = config_listener(c, listener);

    if (!config_get(c, "klamm.iam.file"))
        return why(reterr, ERR_INVALID,
                   "listener %s: AWS_MSK_IAM requires a file of IAM identities, "
                   "but klamm.iam.file is not set", listener);
    if (!*config_text(c, "authorizer.class.name"))
        return why(reterr, ERR_INVALID,
                   "listener %s: AWS_MSK_IAM requires an authorizer, but authorizer.class.name is not set",
                   listener);
    if (l && l->protocol != PROTOCOL_SASL_SSL)
        return why(reterr, ERR_INVALID,
                   "listener %s: AWS_MSK_IAM requires TLS; set the listener's security protocol to SASL_SSL",
                   listener);
    return ERR_OK;
}

/* Beside AWS_MSK_IAM, OAUTHBEARER has no tokens of its own. */
static err_t join_iam(const struct config *c, const char *listener, struct config_sasl *s,
                      struct why *reterr)
{
    bool found = false;

    for (unsigned i = 0; i < s->n; i++)
        found |= s->mechanisms[i].kind == CONFIG_SASL_IAM;
    for (unsigned i = 0; i < s->n && found; i++)
        if (s->mechanisms[i].kind == CONFIG_SASL_OAUTH)
            s->mechanisms[i].kind = CONFIG_SASL_IAM_OAUTH;
    return found ? check_iam(c, listener, reterr) : ERR_OK;
}

err_t config_sasl_new(const struct config *c, const char *listener, struct config_sasl **ret,
                      struct why *reterr)
{
    OWNED(config_sasl) s = mem_new(struct config_sasl);
    const char *at = own(c, listener, NULL, "sasl.enabled.mechanisms", NULL);
    struct str name;
    err_t e = ERR_OK;

    if (!at)
        at = config_text(c, "sasl.enabled.mechanisms");
    while (!e && config_next_item(&at, &name))
        if (name.n)
            e = add(c, listener, name, s, reterr);
    if (!e && !s->n)
        e = why(reterr, ERR_INVALID, "listener %s: No SASL mechanisms are enabled", listener);
    if (!e)
        e = join_iam(c, listener, s, reterr);
    if (e)
        return e;
    *ret = s;
    s = NULL;
    return ERR_OK;
}

struct config_sasl *config_sasl_free(struct config_sasl *s)
{
    if (!s)
        return NULL;
    for (unsigned i = 0; i < s->n; i++)
        jaas_free(s->mechanisms[i].jaas);
    mem_free(s->mechanisms);
    mem_free(s);
    return NULL;
}

/* Prefers the credentials in the mechanism's own module. Kafka takes a username and a password from any
 * module of the section, in no defined order. */
static err_t find_file_login(const struct config *c, const char *listener, const char *mechanism,
                             struct jaas **ret, struct why *reterr)
{
    const char *module = strcmp(mechanism, "PLAIN") == 0 ? JAAS_KAFKA_PACKAGE "plain.PlainLoginModule"
                                                         : JAAS_KAFKA_PACKAGE "scram.ScramLoginModule";
    err_t e = config_jaas_find(c->jaas_file, listener, module, ret, reterr);

    if (e || !*ret ||
        (properties_get((*ret)->options, "username") && properties_get((*ret)->options, "password")))
        return e;
    *ret = jaas_free(*ret);
    return config_jaas_find(c->jaas_file, listener, NULL, ret, reterr);
}

/* The listener's own property comes first, then the JAAS file. Kafka ignores `sasl.jaas.config` without a
 * prefix, but earlier releases used it, so it precedes a file that the node does not need otherwise. */
static err_t login_jaas(const struct config *c, const char *listener, const char *mechanism,
                        struct jaas **ret, struct why *reterr)
{
    const char *name = "sasl.jaas.config", *text = own(c, listener, mechanism, name, &name);
    OWNED_MEM char *missing = describe_missing_section(c);
    struct why reason;
    err_t e;

    if (!text && (c->needs_jaas_file || !config_get(c, name))) {
        e = find_file_login(c, listener, mechanism, ret, reterr);
        if (e || *ret)
            return e;
    }
    if (!text)
        text = config_get(c, name);
    if (!text)
        return why(reterr, ERR_INVALID,
                   "this node has no credentials for connecting to listener %s on other nodes: "
                   "listener.name.%s.%s.sasl.jaas.config is not set and %s",
                   listener, listener, mechanism, missing);
    e = jaas_parse(text, ret, &reason);
    return e ? why(reterr, e, "Invalid value for configuration %s: %s", name, reason.text) : ERR_OK;
}

err_t config_sasl_login(const struct config *c, const char *listener, const char *key,
                        struct config_login *ret, struct jaas **ret_jaas, struct why *reterr)
{
    const char *mechanism = config_text(c, key);
    err_t e;

    if (!sasl_client_knows(mechanism))
        return why(
            reterr, ERR_UNSUPPORTED,
            "%s: %s is not supported for authentication between nodes; use SCRAM-SHA-256, "
            "SCRAM-SHA-512 or PLAIN",
            key, mechanism);
    *ret_jaas = NULL;
    e = login_jaas(c, listener, mechanism, ret_jaas, reterr);
    if (e)
        return e;
    ret->mechanism = mechanism;
    ret->user = properties_get((*ret_jaas)->options, "username");
    ret->password = properties_get((*ret_jaas)->options, "password");
    if (ret->user && ret->password)
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "listener %s: the JAAS config for %s must set the username and password that this node uses "
               "to connect to other nodes",
               listener, mechanism);
}

static bool is_asked(enum security_protocol p)
{
    return p == PROTOCOL_SASL_PLAINTEXT || p == PROTOCOL_SASL_SSL;
}

/* Others ask this node, too. */
static err_t check_login(const struct config *c, const char *listener, enum security_protocol p,
                         const char *key, struct why *reterr)
{
    OWNED(jaas) j = NULL;
    struct config_login ignored;

    if (!listener || !is_asked(p))
        return ERR_OK;
    return config_sasl_login(c, listener, key, &ignored, &j, reterr);
}

static err_t check_sasl(const struct config *c, bool reads_stores, struct why *reterr)
{
    err_t e = check_login(c, c->controller_listener, c->controller_protocol,
                          "sasl.mechanism.controller.protocol", reterr);

    if (!e)
        e = check_login(c, c->inter_broker_listener, c->inter_broker_protocol,
                        "sasl.mechanism.inter.broker.protocol", reterr);
    for (unsigned i = 0; i < c->listeners_n && !e; i++) {
        OWNED(config_sasl) s = NULL;

        if (c->listeners[i].bound && config_asks_who(&c->listeners[i]))
            e = config_sasl_new(c, c->listeners[i].name, &s, reterr);
        for (unsigned m = 0; s && m < s->n && !e; m++)
            if (s->mechanisms[m].kind == CONFIG_SASL_OAUTH)
                e = reads_stores ? check_jwks_stores(c, c->listeners[i].name, &s->mechanisms[m], reterr)
                                 : config_oauth_check(c, c->listeners[i].name, &s->mechanisms[m], reterr);
    }
    return e;
}

err_t config_check_sasl(const struct config *c, struct why *reterr)
{
    return check_sasl(c, false, reterr);
}

static bool uses_sasl(const struct config *c)
{
    bool any = is_asked(c->controller_protocol);

    for (unsigned i = 0; i < c->listeners_n; i++)
        any |= config_asks_who(&c->listeners[i]);
    return any;
}

err_t config_load_sasl(struct config *c, config_warning_fn warn, struct why *reterr)
{
    OWNED_MEM char *warning = NULL;
    struct why reason = { "" };
    err_t e;

    if (!uses_sasl(c) || config_is_managed(c))
        return config_check_sasl(c, reterr);
    c->needs_jaas_file = config_check_sasl(c, NULL) != ERR_OK;
    e = config_jaas_read(&c->jaas_file, &reason);
    if (!e)
        e = check_sasl(c, c->jaas_file != NULL, &reason);
    if (!e)
        return ERR_OK;
    if (c->needs_jaas_file)
        return why(reterr, e, "%s", reason.text);
    c->jaas_file = jaas_file_free(c->jaas_file);
    for (char *quote = reason.text; (quote = strchr(quote, '"'));)
        *quote = '\'';
    warning = mem_printf("property=" CONFIG_JAAS_PROPERTY " reason=\"the JAAS file is not used: %s\"",
                         reason.text);
    if (warn)
        warn(warning);
    return ERR_OK;
}
