#include "broker/config/config_sasl.h"

#include <strings.h>

#include "api/kafka/sasl_client.h"
#include "broker/config/config_oauth.h"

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
    static const char package[] = "org.apache.kafka.common.security.";

    return strncmp(name, package, sizeof(package) - 1) == 0 &&
           strcmp(name + sizeof(package) - 1, module) == 0;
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
    if (!text && m->kind == CONFIG_SASL_PLAIN)
        return why(reterr, ERR_INVALID,
                   "listener %s: SASL/PLAIN requires a list of users, "
                   "but listener.name.%s.plain.sasl.jaas.config is not set",
                   listener, listener);
    return ERR_OK;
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

/* The listener's own line goes before `sasl.jaas.config`, which has no mechanism. */
static err_t login_jaas(const struct config *c, const char *listener, const char *mechanism,
                        struct jaas **ret, struct why *reterr)
{
    const char *name = "sasl.jaas.config", *text = own(c, listener, mechanism, name, &name);
    struct why reason;
    err_t e;

    if (!text)
        text = config_get(c, name);
    if (!text)
        return why(reterr, ERR_INVALID,
                   "this node has no credentials for connecting to listener %s on other nodes: "
                   "listener.name.%s.%s.sasl.jaas.config is not set",
                   listener, listener, mechanism);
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

    return listener && is_asked(p) ? config_sasl_login(c, listener, key, &ignored, &j, reterr)
                                   : ERR_OK;
}

err_t config_check_sasl(const struct config *c, struct why *reterr)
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
                e = config_oauth_check(c, c->listeners[i].name, &s->mechanisms[m], reterr);
    }
    return e;
}
