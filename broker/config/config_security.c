#include "broker/config/config_security.h"

#include <ctype.h>
#include <strings.h>

#include "api/config/config_security_rules.h"
#include "broker/config/config_sasl.h"

#define PREFIX "listener.name."

/* [listener.name.LISTENER.[MECHANISM.]]BASE */
struct property {
    const char *name, *base, *value;
    struct str listener, mechanism; /* empty if absent */
    const struct config_key *key;   /* NULL for the authorizer's properties and for unknown ones */
    const struct config_security_rule *rule;
};

static struct property split_property(const char *name, const char *value)
{
    struct property p = { .name = name, .value = value };
    const char *rest;

    p.key = config_broker_key_of(name, &p.base);
    p.rule = config_security_rule(p.base);
    if (p.base == name)
        return p;
    p.listener = str_make(name + strlen(PREFIX), strcspn(name + strlen(PREFIX), "."));
    rest = p.listener.p + p.listener.n + 1;
    if (strlen(rest) > strlen(p.base))
        p.mechanism = str_make(rest, strlen(rest) - strlen(p.base) - 1);
    return p;
}

static bool equals_ignoring_case(struct str a, const char *b)
{
    return b && strlen(b) == a.n && strncasecmp(a.p, b, a.n) == 0;
}

static bool uses_sasl(enum security_protocol p)
{
    return p == PROTOCOL_SASL_PLAINTEXT || p == PROTOCOL_SASL_SSL;
}

static bool applies_to(const struct property *p, const char *listener, enum security_protocol protocol)
{
    if (!listener || (p->listener.n && !equals_ignoring_case(p->listener, listener)))
        return false;
    if (p->rule->flags & SECURITY_RULE_TLS)
        return protocol == PROTOCOL_SSL || protocol == PROTOCOL_SASL_SSL;
    if (p->rule->flags & SECURITY_RULE_SASL)
        return uses_sasl(protocol);
    return true;
}

/* Whether the node has or connects to a listener that the property is about. */
static bool is_relevant(const struct config *c, const struct property *p)
{
    for (unsigned i = 0; i < c->listeners_n; i++)
        if (applies_to(p, c->listeners[i].name, c->listeners[i].protocol))
            return true;
    return applies_to(p, c->controller_listener, c->controller_protocol);
}

/* Returns why the property's prefix keeps it from being applied, or NULL. */
static const char *find_prefix_fault(const struct property *p)
{
    unsigned flags = p->rule->flags;

    if (!p->listener.n)
        return NULL;
    if (!(flags & (SECURITY_RULE_LISTENER | SECURITY_RULE_MECHANISM)))
        return "it cannot be set for a single listener";
    if (!p->mechanism.n && !(flags & SECURITY_RULE_LISTENER))
        return "the prefix must also name a SASL mechanism";
    if (p->mechanism.n && !config_sasl_is_mechanism(p->mechanism) &&
        !equals_ignoring_case(p->mechanism, "GSSAPI"))
        return "the prefix names an unknown SASL mechanism";
    if (p->mechanism.n && strstr(p->base, "sasl.oauthbearer.") &&
        !equals_ignoring_case(p->mechanism, "OAUTHBEARER"))
        return "the prefix names a mechanism other than OAUTHBEARER";
    for (size_t i = 0; i < p->listener.n && flags & SECURITY_RULE_TLS; i++)
        if (isupper((unsigned char)p->listener.p[i]))
            return "the listener's name in the prefix must be in lower case";
    return NULL;
}

/* Whether the listener has this value anyway. */
static bool is_in_effect(const struct config *c, const struct property *p)
{
    OWNED_MEM char *listener = mem_printf("%.*s", STR_ARG(p->listener));
    OWNED_MEM char *name = NULL;
    const char *value;

    for (char *at = listener; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    name = mem_printf(PREFIX "%s.%s", listener, p->base);
    value = p->rule->flags & SECURITY_RULE_LISTENER ? config_get(c, name) : NULL;
    /* A SASL_SSL listener does not inherit ssl.client.auth. */
    if (!value && strcmp(p->base, "ssl.client.auth") == 0 && strcmp(p->value, "none") != 0) {
        const struct config_listener *l = config_listener(c, listener);

        if (l && l->protocol == PROTOCOL_SASL_SSL)
            return false;
    }
    if (!value)
        value = p->key ? config_text(c, p->base) : config_get(c, p->base);
    return value && strcmp(value, p->value) == 0;
}

static void warn_ignored(config_warning_fn warn, const char *name, const char *reason)
{
    OWNED_MEM char *text = mem_printf("property=%s reason=\"%s\"", name, reason);

    if (warn)
        warn(text);
}

static err_t check_property(const struct config *c, const struct property *p, config_warning_fn warn,
                            struct why *reterr)
{
    const char *fault = find_prefix_fault(p);

    if (!is_relevant(c, p)) {
        /* Not an error: brokers and controllers often share one file. */
        if (p->listener.n && p->key && p->key->flags & CONFIG_USED)
            warn_ignored(warn, p->name, "this node has no listener of that name that uses the property");
        return ERR_OK;
    }
    if (fault && p->rule->flags & SECURITY_RULE_RESTRICTS && !is_in_effect(c, p))
        return why(reterr, ERR_INVALID, "%s would have no effect: %s", p->name, fault);
    if (fault && p->key && p->key->flags & CONFIG_USED) /* the others already have a warning */
        warn_ignored(warn, p->name, fault);
    return config_security_check_value(p->rule, p->name, p->value, reterr);
}

/* A managed process must restart with the configuration that klammd has stored. Older agents do not set
 * klamm.managed.directory. */
static bool is_run_by_agent(const struct config *c)
{
    return config_is_managed(c) || config_get(c, "klamm.monitoring.file");
}

static err_t check_authorizer(const struct config *c, config_warning_fn warn, struct why *reterr)
{
    static const char name[] = "allow.everyone.if.no.acl.found";
    static const char reason[] = "authorizer.class.name is not set, so every client can do everything";
    const char *text = config_get(c, name);
    bool allowed = false;

    if (*config_text(c, "authorizer.class.name"))
        return ERR_OK;
    if (config_get(c, "super.users"))
        warn_ignored(warn, "super.users", reason);
    if (!text || (config_parse_bool(text, &allowed) && allowed))
        return ERR_OK;
    if (!is_run_by_agent(c))
        return why(reterr, ERR_INVALID, "%s would have no effect: %s", name, reason);
    warn_ignored(warn, name, reason);
    return ERR_OK;
}

/* Kafka's listeners do not inherit these two either, and working configurations rely on that. */
static void warn_of_uninherited(const struct config *c, config_warning_fn warn)
{
    for (unsigned i = 0; i < c->listeners_n && strcmp(config_text(c, "ssl.client.auth"), "none") != 0; i++) {
        const struct config_listener *l = &c->listeners[i];
        OWNED_MEM char *reason =
            mem_printf("the SASL_SSL listener %s applies it only with the listener's prefix", l->name);

        if (l->bound && l->protocol == PROTOCOL_SASL_SSL &&
            !config_sasl_own(c, l->name, NULL, "ssl.client.auth"))
            warn_ignored(warn, "ssl.client.auth", reason);
    }
    if (config_get(c, "sasl.jaas.config") && !uses_sasl(c->controller_protocol) &&
        !uses_sasl(c->inter_broker_protocol))
        warn_ignored(warn, "sasl.jaas.config", "listeners need the prefix listener.name.NAME.MECHANISM.");
}

bool config_security_lacks_listener(const struct config *c, const char *name)
{
    struct property p = split_property(name, "");

    return p.rule && p.rule->flags & SECURITY_RULE_RESTRICTS && p.listener.n && !is_relevant(c, &p);
}

err_t config_check_security(const struct config *c, config_warning_fn warn, struct why *reterr)
{
    err_t e = check_authorizer(c, warn, reterr);

    warn_of_uninherited(c, warn);
    for (size_t i = 0; i < properties_n(c->values) && !e; i++) {
        struct property p = split_property(properties_key(c->values, i), properties_value(c->values, i));

        if (p.rule)
            e = check_property(c, &p, warn, reterr);
    }
    return e;
}
