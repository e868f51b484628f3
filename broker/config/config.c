#include "broker/config/config.h"

#include <stdio.h>

#include "api/config/config_managed.h"
#include "api/config/config_rules.h"
#include "broker/config/config_jaas.h"
#include "broker/config/config_providers.h"
#include "broker/config/config_sasl.h"
#include "broker/config/config_security.h"
#include "broker/config/express_config.h"
#include "broker/config/tiering_config.h"
#include "common/invariant.h"

struct config *config_free(struct config *c)
{
    if (!c)
        return NULL;
    for (unsigned i = 0; i < c->listeners_n; i++) {
        mem_free(c->listeners[i].name);
        mem_free(c->listeners[i].host);
        mem_free(c->listeners[i].advertised_host);
    }
    for (unsigned i = 0; i < c->voters_n; i++)
        mem_free(c->voters[i].host);
    for (unsigned i = 0; i < c->bootstrap_n; i++)
        mem_free(c->bootstrap[i].host);
    for (unsigned i = 0; i < c->log_dirs_n; i++)
        mem_free(c->log_dirs[i]);
    mem_free(c->listeners);
    mem_free(c->voters);
    mem_free(c->bootstrap);
    mem_free(c->log_dirs);
    mem_free(c->inter_broker_listener);
    mem_free(c->controller_listener);
    properties_free(c->properties);
    properties_free(c->provided);
    properties_free(c->values);
    if (!c->borrows_jaas_file)
        jaas_file_free(c->jaas_file);
    mem_free(c);
    return NULL;
}

static const char *node_id_of(const struct properties *p, const char *name)
{
    const char *value = properties_get(p, name);

    if (!value && strcmp(name, "broker.id") == 0)
        value = properties_get(p, "node.id");
    if (!value && strcmp(name, "node.id") == 0)
        value = properties_get(p, "broker.id");
    return value;
}

const char *config_get(const struct config *c, const char *name)
{
    return node_id_of(c->values, name);
}

const char *config_stated(const struct config *c, const char *name)
{
    return node_id_of(c->properties, name);
}

const char *config_text(const struct config *c, const char *name)
{
    const char *v = config_get(c, name);
    const struct config_key *k;

    if (v)
        return v;
    k = config_broker_key(name);
    INVARIANT(k != NULL);
    return k->value;
}

int64_t config_int(const struct config *c, const char *name)
{
    const char *text = config_text(c, name);
    int64_t v = 0;

    MUST(text && config_parse_int64(text, &v));
    return v;
}

bool config_bool(const struct config *c, const char *name)
{
    const char *text = config_text(c, name);
    bool v = false;

    MUST(text && config_parse_bool(text, &v));
    return v;
}

bool config_is_managed(const struct config *c)
{
    return config_get(c, CONFIG_MANAGED_DIRECTORY) != NULL;
}

/* Of the authorizer: Kafka declares no such properties, so DescribeConfigs hides their values. */
static bool is_authorizers(const char *name)
{
    return strcmp(name, "super.users") == 0 || strcmp(name, "allow.everyone.if.no.acl.found") == 0;
}

static void warn_about(const char *name, const struct config_key *k, config_warning_fn warn)
{
    char text[512];

    if (!warn || (k && k->flags & (CONFIG_USED | CONFIG_TOLD) && !config_is_listener_threads(name)) ||
        is_authorizers(name) || config_is_provider_property(name))
        return;
    snprintf(text, sizeof(text),
             k ? "property=%s reason=\"klamm accepts this Kafka property, but it has no effect\""
               : "property=%s reason=\"unknown property\"",
             name);
    warn(text);
}

/* Each value by its key's rule. What only records may set is no property of a file. */
static err_t read_values(struct config *c, const struct properties *p, config_warning_fn warn,
                         struct why *reterr)
{
    OWNED_ARENA a = { 0 };

    for (size_t i = 0; i < properties_n(p); i++) {
        const char *name = properties_key(p, i), *value = properties_value(p, i);
        const struct config_key *k = config_broker_key_of(name, NULL);
        err_t e;

        if (k && k->flags & CONFIG_DYNAMIC_ONLY)
            k = NULL;
        e = k ? config_key_check(k, value, reterr) : ERR_OK;
        if (e)
            return e;
        if (k || !config_broker_key(name))
            properties_set(c->values, name, k ? config_key_text(k, value, &a) : value);
        warn_about(name, k, warn);
    }
    return ERR_OK;
}

static err_t read_node_id(struct config *c, struct why *reterr)
{
    const char *node = config_get(c, "node.id"), *broker = config_get(c, "broker.id");
    int64_t id = -1;

    if (!node)
        return why(reterr, ERR_INVALID,
                   "Missing required configuration \"node.id\" which has no "
                   "default value.");
    if (strcmp(node, broker) != 0)
        return why(reterr, ERR_INVALID,
                   "You must set `node.id` (%s) to the same value as `broker.id` (%s).", node,
                   broker);
    (void)config_parse_int64(node, &id);
    if (id < 0)
        return why(reterr, ERR_INVALID,
                   "Invalid value %s for configuration node.id: Value must be "
                   "at least 0",
                   node);
    c->node_id = (int32_t)id;
    return ERR_OK;
}

static err_t read_roles(struct config *c, struct why *reterr)
{
    const char *roles = config_get(c, "process.roles");

    if (!roles)
        return why(reterr, ERR_INVALID,
                   "Missing required configuration \"process.roles\" which has no default value. "
                   "Set it to broker, controller, or both.");
    c->broker = config_list_has(roles, "broker");
    c->controller = config_list_has(roles, "controller");
    return ERR_OK;
}

static void read_log_dirs(struct config *c)
{
    const char *at = config_text(c, "log.dirs");
    const char *metadata = config_get(c, "metadata.log.dir");
    struct str item;

    if (!at)
        at = config_text(c, "log.dir");
    while (config_next_item(&at, &item)) {
        c->log_dirs = mem_resize_array(c->log_dirs, c->log_dirs_n + 1, sizeof(char *));
        c->log_dirs[c->log_dirs_n++] = mem_strndup(item.p, item.n);
    }
    c->metadata_log_dir = metadata && *metadata ? metadata : c->log_dirs[0];
}

static bool has_dir(const struct config *c, struct str dir)
{
    for (unsigned i = 0; i < c->log_dirs_n; i++)
        if (str_is(dir, c->log_dirs[i]))
            return true;
    return false;
}

/* "*" alone stands for all. */
static err_t check_cordoned(const struct config *c, struct why *reterr)
{
    const char *at = config_get(c, "cordoned.log.dirs");
    struct str item;

    if (!c->broker || (at && strcmp(at, "*") == 0))
        return ERR_OK;
    while (config_next_item(&at, &item))
        if (!has_dir(c, item))
            return why(reterr, ERR_INVALID,
                       "All entries in cordoned.log.dirs must be present in log.dirs or "
                       "log.dir. Missing entries : %.*s",
                       STR_ARG(item));
    return ERR_OK;
}

static err_t read_all(struct config *c, const struct properties *p, config_warning_fn warn,
                      struct why *reterr)
{
    err_t e = read_values(c, p, warn, reterr);

    if (!e)
        e = read_roles(c, reterr);
    if (!e)
        e = read_node_id(c, reterr);
    if (e)
        return e;
    read_log_dirs(c);
    e = check_cordoned(c, reterr);
    if (!e)
        e = config_rules_check(c->values, reterr);
    if (!e)
        e = config_read_quorum(c, reterr);
    if (!e)
        e = config_read_listeners(c, reterr);
    if (!e)
        e = config_check_roles(c, reterr);
    if (!e)
        e = tiering_check_config(c, reterr);
    if (!e)
        e = express_check_config(c, reterr);
    return e ? e : config_read_outgoing(c, reterr);
}

struct build_options {
    config_warning_fn warn;
    bool for_format; /* security properties may be incomplete, so they are not checked together */
    bool reads_jaas_file;
    const struct config *running; /* lends its JAAS file; may be NULL */
};

static err_t build_config(struct properties *p, const struct build_options *o, struct config **ret,
                          struct why *reterr)
{
    OWNED(config) c = mem_new(struct config);
    err_t e;

    c->values = properties_new();
    if (o->running) {
        c->jaas_file = o->running->jaas_file;
        c->needs_jaas_file = o->running->needs_jaas_file;
        c->borrows_jaas_file = true;
    }
    e = read_all(c, p, o->warn, reterr);
    if (!e && !o->for_format)
        e = o->reads_jaas_file ? config_load_sasl(c, o->warn, reterr) : config_check_sasl(c, reterr);
    if (!e && !o->for_format)
        e = config_check_security(c, o->warn, reterr);
    if (e)
        return e;
    c->properties = p;
    c->rack = config_get(c, "broker.rack");
    *ret = c;
    c = NULL;
    return ERR_OK;
}

err_t config_new(struct properties *p, config_warning_fn warn, struct config **ret,
                 struct why *reterr)
{
    return build_config(p, &(struct build_options){ .warn = warn }, ret, reterr);
}

err_t config_new_changed(const struct config *running, struct properties *p, struct config **ret,
                         struct why *reterr)
{
    return build_config(p, &(struct build_options){ .running = running }, ret, reterr);
}

/* The usual messages quote the value, or the option names of a JAAS entry. A provider's value may be a
 * secret, and a quote in a password turns the rest of it into option names. */
static err_t check_provided(const struct properties *p, const struct properties *provided, struct why *reterr)
{
    for (size_t i = 0; i < properties_n(provided); i++) {
        const char *name = properties_key(provided, i), *value = properties_get(p, name);
        const struct config_key *k = config_broker_key_of(name, NULL);
        OWNED(jaas) j = NULL;

        if (k && config_key_check(k, value, NULL))
            return why(reterr, ERR_INVALID,
                       "Invalid value for configuration %s: the value from config.providers is not valid for "
                       "this property", name);
        if (strcasestr(name, "sasl.jaas.config") && jaas_parse(value, &j, NULL))
            return why(reterr, ERR_INVALID,
                       "Invalid value for configuration %s: the JAAS config is not valid after the values "
                       "from config.providers are inserted; check them for quotes and line breaks", name);
    }
    return ERR_OK;
}

static err_t resolve_and_build(struct properties *p, config_warning_fn warn, bool for_format,
                               struct config **ret, struct why *reterr)
{
    OWNED(properties) provided = properties_new();
    struct build_options o = { .warn = warn, .for_format = for_format, .reads_jaas_file = !for_format };
    err_t e = config_providers_resolve(p, provided, for_format, reterr);

    if (!e)
        e = check_provided(p, provided, reterr);
    if (!e)
        e = build_config(p, &o, ret, reterr);
    if (e)
        return e;
    (*ret)->provided = provided;
    provided = NULL;
    return ERR_OK;
}

err_t config_load(struct properties *p, config_warning_fn warn, struct config **ret, struct why *reterr)
{
    return resolve_and_build(p, warn, false, ret, reterr);
}

err_t config_load_for_format(struct properties *p, struct config **ret, struct why *reterr)
{
    return resolve_and_build(p, NULL, true, ret, reterr);
}
