#include "broker/config/config.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

static const char *const protocol_names[] = {
    [PROTOCOL_PLAINTEXT] = "PLAINTEXT",
    [PROTOCOL_SSL] = "SSL",
    [PROTOCOL_SASL_PLAINTEXT] = "SASL_PLAINTEXT",
    [PROTOCOL_SASL_SSL] = "SASL_SSL",
};

static bool same_name(struct str a, const char *b)
{
    return a.n == strlen(b) && strncasecmp(a.p, b, a.n) == 0;
}

bool config_parse_address(struct str text, char **ret_host, uint16_t *ret_port)
{
    const char *colon = text.n ? memrchr(text.p, ':', text.n) : NULL;
    struct str host;
    char port[8];
    int64_t v;
    size_t n;

    if (!colon)
        return false;
    host = str_make(text.p, (size_t)(colon - text.p));
    n = text.n - host.n - 1;
    if (!n || n >= sizeof(port))
        return false;
    memcpy(port, colon + 1, n);
    port[n] = '\0';
    if (port[strspn(port, "0123456789")] || !config_parse_int64(port, &v) || v > UINT16_MAX)
        return false;
    if (host.n >= 2 && host.p[0] == '[' && host.p[host.n - 1] == ']')
        host = str_make(host.p + 1, host.n - 2);
    if (!config_is_host(host))
        return false;
    *ret_host = mem_strndup(host.p, host.n);
    *ret_port = (uint16_t)v;
    return true;
}

static struct config_listener *find(const struct config *c, struct str name)
{
    for (unsigned i = 0; i < c->listeners_n; i++)
        if (same_name(name, c->listeners[i].name))
            return &c->listeners[i];
    return NULL;
}

const struct config_listener *config_listener(const struct config *c, const char *name)
{
    return find(c, str_of(name));
}

/* Names of listeners are compared as Kafka normalises them: in capitals. */
static char *normal_name(struct str name)
{
    char *ret = mem_strndup(name.p, name.n);

    for (char *p = ret; *p; p++)
        *p = (char)toupper((unsigned char)*p);
    return ret;
}

static struct config_listener *add(struct config *c, struct str name)
{
    struct config_listener *l;

    c->listeners = mem_resize_array(c->listeners, c->listeners_n + 1, sizeof(*c->listeners));
    l = &c->listeners[c->listeners_n++];
    *l = (struct config_listener){ .name = normal_name(name) };
    return l;
}

/* "NAME://host:port" */
static bool split_endpoint(struct str item, struct str *name, char **host, uint16_t *port)
{
    const char *mark = item.n ? memmem(item.p, item.n, "://", 3) : NULL;

    if (!mark || mark == item.p)
        return false;
    *name = str_make(item.p, (size_t)(mark - item.p));
    return config_parse_address(str_make(mark + 3, item.n - name->n - 3), host, port);
}

/* 4, 6, or 0 for a name. */
static int family_of(const char *host)
{
    struct in6_addr a;

    return inet_pton(AF_INET, host, &a) == 1 ? 4 : inet_pton(AF_INET6, host, &a) == 1 ? 6 : 0;
}

/* One address of IPv4 and one of IPv6 may share a port. */
static err_t check_ports(const struct config *c, struct why *reterr)
{
    for (unsigned i = 0; i < c->listeners_n; i++) {
        const struct config_listener *a = &c->listeners[i];
        unsigned sharing = 0, families = 0;

        for (unsigned n = 0; n < c->listeners_n; n++)
            if (c->listeners[n].port == a->port && a->port) {
                sharing++;
                families |= 1u << family_of(c->listeners[n].host);
            }
        if (sharing > 1 && (sharing > 2 || families != (1u << 4 | 1u << 6)))
            return why(reterr, ERR_INVALID,
                       "Each listener must have a different port unless exactly one listener "
                       "has an IPv4 address and the other IPv6 address, listeners: %s, port: %u",
                       config_text(c, "listeners"), a->port);
    }
    return ERR_OK;
}

static err_t read_bound(struct config *c, struct why *reterr)
{
    const char *at = config_text(c, "listeners");
    struct str item, name;

    while (config_next_item(&at, &item)) {
        struct config_listener *l;
        uint16_t port;
        char *host;

        if (!split_endpoint(item, &name, &host, &port))
            return why(reterr, ERR_INVALID,
                       "Invalid value %.*s for configuration listeners: "
                       "each entry must have the form NAME://host:port",
                       STR_ARG(item));
        if (find(c, name)) {
            mem_free(host);
            return why(reterr, ERR_INVALID,
                       "Each listener must have a different name, listeners: %s",
                       config_text(c, "listeners"));
        }
        l = add(c, name);
        l->host = host;
        l->port = port;
        l->bound = true;
    }
    return check_ports(c, reterr);
}

static err_t read_advertised(struct config *c, struct why *reterr)
{
    const char *at = config_get(c, "advertised.listeners");
    struct str item, name;

    while (config_next_item(&at, &item)) {
        struct config_listener *l;
        uint16_t port;
        char *host;

        if (!split_endpoint(item, &name, &host, &port))
            return why(reterr, ERR_INVALID,
                       "Invalid value %.*s for configuration advertised.listeners: "
                       "each entry must have the form NAME://host:port",
                       STR_ARG(item));
        l = find(c, name);
        if (l && l->advertised_host) {
            mem_free(host);
            return why(reterr, ERR_INVALID,
                       "Each listener must have a different name, listeners: %s",
                       config_text(c, "advertised.listeners"));
        }
        if (!l) /* a broker may advertise the controllers' listener that it does not bind */
            l = add(c, name);
        l->advertised_host = host;
        l->advertised_port = port;
    }
    return ERR_OK;
}

/* controller.quorum.voters says where a controller that listens on all addresses is found. */
static bool advertise_as_voter(const struct config *c, struct config_listener *l)
{
    for (unsigned i = 0; i < c->voters_n; i++)
        if (c->voters[i].id == c->node_id && strcmp(l->name, c->controller_listener) == 0) {
            l->advertised_host = mem_strdup(c->voters[i].host);
            l->advertised_port = c->voters[i].port;
            return true;
        }
    return false;
}

/* Without advertised.listeners a listener is known by the address that it is bound to. */
static void advertise_bound(struct config *c)
{
    for (unsigned i = 0; i < c->listeners_n; i++) {
        struct config_listener *l = &c->listeners[i];
        bool all = l->host && (!*l->host || strcmp(l->host, "0.0.0.0") == 0);

        if (l->advertised_host || (!l->controller && config_get(c, "advertised.listeners")) ||
            (l->controller && all && advertise_as_voter(c, l)))
            continue;
        l->advertised_host = mem_strdup(l->controller && all ? "" : l->host);
        l->advertised_port = l->port;
    }
}

void config_advertise(struct config *c, const char *host)
{
    for (unsigned i = 0; i < c->listeners_n; i++) {
        struct config_listener *l = &c->listeners[i];

        if (!l->advertised_host || *l->advertised_host)
            continue;
        mem_free(l->advertised_host);
        l->advertised_host = mem_strdup(host);
    }
}

static err_t check_routable(const struct config *c, struct why *reterr)
{
    for (unsigned i = 0; i < c->listeners_n; i++) {
        const struct config_listener *l = &c->listeners[i];

        if (l->advertised_host && strcmp(l->advertised_host, "0.0.0.0") == 0)
            return why(reterr, ERR_INVALID,
                       "advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. "
                       "Use a routable IP address (listener %s).",
                       l->name);
    }
    return ERR_OK;
}

static bool in_list(const char *list, const char *name)
{
    struct str item;

    while (config_next_item(&list, &item))
        if (same_name(item, name))
            return true;
    return false;
}

static bool parse_protocol(struct str text, enum security_protocol *ret)
{
    for (unsigned i = 0; i < ARRAY_LEN(protocol_names); i++)
        if (same_name(text, protocol_names[i])) {
            *ret = (enum security_protocol)i;
            return true;
        }
    return false;
}

/* NAME:PROTOCOL */
static err_t split_entry(struct str item, struct str *ret_name, enum security_protocol *ret,
                         struct why *reterr)
{
    const char *colon = item.n ? memrchr(item.p, ':', item.n) : NULL;

    if (!colon)
        return why(reterr, ERR_INVALID,
                   "Invalid value %.*s for configuration listener.security.protocol.map: "
                   "each entry must have the form NAME:PROTOCOL",
                   STR_ARG(item));
    *ret_name = config_trim(str_make(item.p, (size_t)(colon - item.p)));
    if (!ret_name->n)
        return why(reterr, ERR_INVALID,
                   "Invalid value %.*s for configuration listener.security.protocol.map: "
                   "the listener name is empty",
                   STR_ARG(item));
    if (parse_protocol(config_trim(str_make(colon + 1, item.n - (size_t)(colon + 1 - item.p))),
                       ret))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "Invalid value %.*s for configuration "
               "listener.security.protocol.map: the protocol must be one of PLAINTEXT, SSL, "
               "SASL_PLAINTEXT, SASL_SSL",
               STR_ARG(item));
}

/* Of the same text the last one counts; in another case it is a second entry for one listener. */
static err_t check_others(const char *at, struct str name, struct why *reterr)
{
    enum security_protocol protocol;
    struct str item, other;

    while (config_next_item(&at, &item))
        if (!split_entry(item, &other, &protocol, reterr) && other.n == name.n &&
            strncasecmp(other.p, name.p, name.n) == 0 && !str_eq(other, name))
            return why(reterr, ERR_INVALID,
                       "listener.security.protocol.map: Duplicate key ListenerName(%.*s)",
                       STR_ARG(name));
    return ERR_OK;
}

static err_t check_map(const struct config *c, struct why *reterr)
{
    const char *at = config_text(c, "listener.security.protocol.map");
    enum security_protocol protocol;
    struct str item, name;
    err_t e = ERR_OK;

    while (!e && config_next_item(&at, &item)) {
        e = split_entry(item, &name, &protocol, reterr);
        if (!e && at)
            e = check_others(at, name, reterr);
    }
    return e;
}

/* Whether a listener is named after a protocol that is not plain text. */
static bool names_security(const struct config *c)
{
    const char *at = config_text(c, "controller.listener.names");
    enum security_protocol p;
    struct str item;

    while (config_next_item(&at, &item))
        if (parse_protocol(item, &p) && p != PROTOCOL_PLAINTEXT)
            return true;
    for (unsigned i = 0; i < c->listeners_n; i++)
        if (c->listeners[i].bound && parse_protocol(str_of(c->listeners[i].name), &p) &&
            p != PROTOCOL_PLAINTEXT)
            return true;
    return false;
}

/* The map's entry for `name`. Where nobody gives a map, controllers' listeners are plain text too,
 * unless a listener is not. */
static err_t find_protocol(const struct config *c, const char *name, enum security_protocol *ret,
                           struct why *reterr)
{
    const char *at = config_text(c, "listener.security.protocol.map");
    enum security_protocol p;
    struct str item, entry;
    struct why ignored;
    bool found = false;

    *ret = PROTOCOL_PLAINTEXT;
    while (config_next_item(&at, &item))
        if (!split_entry(item, &entry, &p, &ignored) && same_name(entry, name)) {
            *ret = p;
            found = true;
        }
    if (found)
        return ERR_OK;
    if (in_list(config_get(c, "controller.listener.names"), name) &&
        !config_get(c, "listener.security.protocol.map") && !names_security(c))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "No security protocol defined for listener %s: it has no entry in "
               "listener.security.protocol.map",
               name);
}

static err_t read_protocols(struct config *c, struct why *reterr)
{
    for (unsigned i = 0; i < c->listeners_n; i++) {
        struct config_listener *l = &c->listeners[i];
        err_t e;

        l->controller = in_list(config_get(c, "controller.listener.names"), l->name);
        e = find_protocol(c, l->name, &l->protocol, reterr);
        if (e)
            return e;
    }
    return ERR_OK;
}

static err_t read_names(struct config *c, struct why *reterr)
{
    const char *at = config_get(c, "controller.listener.names");
    const char *name = config_get(c, "inter.broker.listener.name");
    enum security_protocol ignored;
    struct str item;

    if (!config_next_item(&at, &item) || !item.n)
        return why(reterr, ERR_INVALID,
                   "Missing required configuration \"controller.listener.names\" "
                   "which has no default value.");
    c->controller_listener = normal_name(item);
    if (name && config_get(c, "security.inter.broker.protocol"))
        return why(reterr, ERR_INVALID,
                   "Only one of inter.broker.listener.name and "
                   "security.inter.broker.protocol should be set.");
    if (name && find_protocol(c, name, &ignored, reterr))
        return why(reterr, ERR_INVALID,
                   "Listener with name %s defined in inter.broker.listener.name not found in "
                   "listener.security.protocol.map.",
                   name);
    if (c->broker)
        c->inter_broker_listener =
            normal_name(str_of(name ? name : config_text(c, "security.inter.broker.protocol")));
    return ERR_OK;
}

/* Listeners that serve before the node is ready: ours all wait, but a name must be one. */
static err_t check_early(const struct config *c, struct why *reterr)
{
    const char *at = config_get(c, "early.start.listeners");
    struct str item;

    while (config_next_item(&at, &item)) {
        const struct config_listener *l = find(c, item);

        if (!l || !l->bound)
            return why(reterr, ERR_INVALID,
                       "early.start.listeners contains listener %.*s, but this is not contained "
                       "in listeners or controller.listener.names",
                       STR_ARG(item));
    }
    return ERR_OK;
}

err_t config_read_listeners(struct config *c, struct why *reterr)
{
    static err_t (*const steps[])(struct config * c,
                                  struct why * reterr) = { read_bound, read_names, read_advertised,
                                                           read_protocols };
    err_t e = check_map(c, reterr);

    for (unsigned i = 0; i < ARRAY_LEN(steps) && !e; i++)
        e = steps[i](c, reterr);
    if (e)
        return e;
    advertise_bound(c);
    e = check_routable(c, reterr);
    return e ? e : check_early(c, reterr);
}

static struct config_voter *add_voter(struct config_voter **v, unsigned *n)
{
    *v = mem_resize_array(*v, *n + 1, sizeof(**v));
    (*v)[*n] = (struct config_voter){ .id = -1 };
    return &(*v)[(*n)++];
}

/* "PROTOCOL://" may stand in front of an address. */
static struct str without_scheme(struct str address)
{
    const char *mark = address.n ? memmem(address.p, address.n, "://", 3) : NULL;

    return mark ? str_make(mark + 3, address.n - (size_t)(mark + 3 - address.p)) : address;
}

static err_t read_voters(struct config *c, struct why *reterr)
{
    struct str left = config_list(config_text(c, "controller.quorum.voters")), item;

    while (config_cut_item(&left, &item)) {
        const char *mark = item.n ? memchr(item.p, '@', item.n) : NULL;
        struct config_voter *v = add_voter(&c->voters, &c->voters_n);
        OWNED_MEM char *id = mem_strndup(item.p, mark ? (size_t)(mark - item.p) : 0);
        int64_t n;

        if (!mark || !config_parse_int64(id, &n) || n < 0 || n > INT32_MAX ||
            !config_parse_address(
                without_scheme(str_make(mark + 1, item.n - (size_t)(mark + 1 - item.p))), &v->host,
                &v->port))
            return why(reterr, ERR_INVALID,
                       "Invalid value %.*s for configuration controller.quorum.voters: "
                       "each entry must have the form id@host:port",
                       STR_ARG(item));
        if (strcmp(v->host, "0.0.0.0") == 0)
            return why(reterr, ERR_INVALID,
                       "controller.quorum.voters: Host string (%s) is not routeable", v->host);
        v->id = (int32_t)n;
    }
    return ERR_OK;
}

err_t config_read_quorum(struct config *c, struct why *reterr)
{
    const char *at = config_text(c, "controller.quorum.bootstrap.servers");
    err_t e = read_voters(c, reterr);
    struct str item;

    while (!e && config_next_item(&at, &item)) {
        struct config_voter *v = add_voter(&c->bootstrap, &c->bootstrap_n);

        if (!config_parse_address(without_scheme(item), &v->host, &v->port))
            e = why(reterr, ERR_INVALID,
                    "Invalid value %.*s for configuration controller.quorum.bootstrap.servers: "
                    "each entry must have the form host:port",
                    STR_ARG(item));
    }
    if (!e && !c->voters_n && !c->bootstrap_n)
        e = why(reterr, ERR_INVALID,
                "controller.quorum.voters or controller.quorum.bootstrap.servers must be set");
    return e;
}

static bool is_voter(const struct config *c)
{
    for (unsigned i = 0; i < c->voters_n; i++)
        if (c->voters[i].id == c->node_id)
            return true;
    return false;
}

static err_t check_broker(const struct config *c, struct why *reterr)
{
    const struct config_listener *inter = config_listener(c, c->inter_broker_listener);

    for (unsigned i = 0; i < c->listeners_n; i++)
        if (!c->listeners[i].bound && !c->listeners[i].controller)
            return why(reterr, ERR_INVALID,
                       "advertised.listeners contains listener %s, which is not defined in listeners",
                       c->listeners[i].name);
    if (!inter || !inter->bound || !inter->advertised_host || inter->controller)
        return why(reterr, ERR_INVALID,
                   "inter.broker.listener.name %s must be a listener name defined in listeners and "
                   "advertised.listeners, and must not be in controller.listener.names",
                   c->inter_broker_listener);
    return ERR_OK;
}

static err_t check_controller(const struct config *c, struct why *reterr)
{
    const char *at = config_get(c, "controller.listener.names");
    struct str item;

    if (c->voters_n && !is_voter(c))
        return why(reterr, ERR_INVALID,
                   "If process.roles contains the 'controller' role, the node id %d must be "
                   "included in the set of voters controller.quorum.voters",
                   c->node_id);
    while (config_next_item(&at, &item)) {
        const struct config_listener *l = find(c, item);

        if (!l || !l->bound)
            return why(reterr, ERR_INVALID,
                       "controller.listener.names must only contain values appearing in the "
                       "'listeners' configuration when running the KRaft controller role: %.*s",
                       STR_ARG(item));
    }
    return ERR_OK;
}

/* A node that is a controller alone has no other listeners. */
static err_t check_only_controller(const struct config *c, struct why *reterr)
{
    const char *inter = config_get(c, "inter.broker.listener.name");

    for (unsigned i = 0; i < c->listeners_n; i++)
        if (c->listeners[i].bound && !c->listeners[i].controller)
            return why(reterr, ERR_INVALID,
                       "The listeners config must only contain KRaft controller listeners from "
                       "controller.listener.names when process.roles=controller, but it contains %s",
                       c->listeners[i].name);
    if (inter && in_list(config_get(c, "controller.listener.names"), inter))
        return why(reterr, ERR_INVALID,
                   "controller.listener.names must not contain an explicitly set "
                   "inter.broker.listener.name configuration value when process.roles=controller");
    return ERR_OK;
}

static err_t check_only_broker(const struct config *c, struct why *reterr)
{
    const char *at = config_get(c, "controller.listener.names");
    enum security_protocol ignored;
    struct str item;
    err_t e = ERR_OK;

    if (is_voter(c))
        return why(reterr, ERR_INVALID,
                   "If process.roles contains just the 'broker' role, the node id %d must not be "
                   "included in the set of voters controller.quorum.voters",
                   c->node_id);
    for (unsigned i = 0; i < c->listeners_n; i++)
        if (c->listeners[i].bound && c->listeners[i].controller)
            return why(reterr, ERR_INVALID,
                       "controller.listener.names must not contain a value appearing in the "
                       "'listeners' configuration when running KRaft with just the broker role: %s",
                       c->listeners[i].name);
    if (config_bool(c, "controller.quorum.auto.join.enable"))
        return why(reterr, ERR_INVALID,
                   "controller.quorum.auto.join.enable is only supported when process.roles "
                   "contains the 'controller' role.");
    while (!e && config_next_item(&at, &item)) {
        OWNED_MEM char *name = mem_strndup(item.p, item.n);

        e = find_protocol(c, name, &ignored, reterr);
    }
    return e;
}

err_t config_check_roles(const struct config *c, struct why *reterr)
{
    err_t e = ERR_OK;

    if (!c->controller)
        e = check_only_broker(c, reterr);
    else if (!c->broker)
        e = check_only_controller(c, reterr);
    if (!e && c->controller)
        e = check_controller(c, reterr);
    return e || !c->broker ? e : check_broker(c, reterr);
}

err_t config_read_outgoing(struct config *c, struct why *reterr)
{
    err_t e = find_protocol(c, c->controller_listener, &c->controller_protocol, reterr);

    if (!e && c->broker && find(c, str_of(c->inter_broker_listener)))
        e = find_protocol(c, c->inter_broker_listener, &c->inter_broker_protocol, reterr);
    return e;
}
