#include "controlplane/fleet/network/listeners.h"

#include <arpa/inet.h>

#include "api/agent/messages.h"
#include "api/config/config_managed.h"
#include "common/buf.h"
#include "common/neighbor.h"
#include "common/text.h"
#include "controlplane/store/elastic.h"
#include "controlplane/store/temporary.h"

enum { REPLICATION_PORT = 9093 };

/* The principal of nodes and agents: no certificate of a client's is called so, for names of
 * certificates have a '='. */
#define NODES CONFIG_MANAGED_PRINCIPAL

enum config_exposure listeners_get_exposure(enum config_exposure exposure, const struct seat *seat)
{
    return seat->ports && text_has_prefix(seat->host, "127.") ? exposure : CONFIG_EXPOSE_OFF;
}

static void set(json_t *o, const char *key, const char *value)
{
    json_object_set_new(o, key, json_string(value));
}

/* "listener.name.NAME.KEY", NAME in small letters. */
static void set_of(json_t *o, const char *listener, const char *key, const char *value)
{
    OWNED_MEM char *name = mem_printf("listener.name.%s.%s", listener, key);

    for (char *p = name + strlen("listener.name."); *p && *p != '.'; p++)
        *p = (char)(*p >= 'A' && *p <= 'Z' ? *p + 'a' - 'A' : *p);
    set(o, name, value);
}

static void set_pem(json_t *o, const char *listener, const char *what, const char *file)
{
    OWNED_MEM char *type = mem_printf("ssl.%s.type", what);
    OWNED_MEM char *location = mem_printf("ssl.%s.location", what);
    OWNED_MEM char *path = mem_printf(WANTED_FILES_HERE "/%s", file);

    set_of(o, listener, type, "PEM");
    set_of(o, listener, location, path);
}

/* Where nodes of the cluster alone are let in, and may do everything. */
static void admit_nodes(json_t *o, const char *listener)
{
    set_pem(o, listener, "keystore", WANTED_OWN_PEM);
    set_pem(o, listener, "truststore", WANTED_CLUSTER_PEM);
    set_of(o, listener, "ssl.client.auth", "required");
    set_of(o, listener, "ssl.principal.mapping.rules", "RULE:^.*$/" NODES "/");
}

static void authorize(json_t *o)
{
    set(o, "authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    set(o, "allow.everyone.if.no.acl.found", "true");
    set(o, "super.users", "User:" NODES);
}

struct lists {
    const struct process *p;
    const struct seat *seat;
    enum config_exposure exposure;
    const char *name; /* for clients */
    struct buf listeners, advertised, protocols;
};

static void put_address(struct buf *to, const char *name, const char *host, int port)
{
    buf_printf(to, "%s%s://", to->n ? "," : "", name);
    seats_put_address(host, port, to);
}

/* Clients call it `host`. */
static void listen_as(struct lists *l, const char *name, const char *protocol, const char *host,
                      int port)
{
    int real = seats_port(l->seat, port);

    put_address(&l->listeners, name, l->exposure ? "0.0.0.0" : l->seat->host, real);
    put_address(&l->advertised, name, host, real);
    buf_printf(&l->protocols, ",%s:%s", name, protocol);
}

static void listen_at(struct lists *l, const char *name, const char *protocol, int port)
{
    listen_as(l, name, protocol, l->name, port);
}

/* Other nodes call it by the address that stays (seats.h). */
static void listen_inside(struct lists *l, const char *name, const char *protocol, int port)
{
    put_address(&l->listeners, name, l->seat->host, seats_port(l->seat, port));
    put_address(&l->advertised, name, l->p->address, port);
    buf_printf(&l->protocols, ",%s:%s", name, protocol);
}

static bool has_tls_listener(const struct security *s)
{
    return s->tls && (s->open || s->certificates);
}

static void put_clients(struct lists *l, const struct security *s, json_t *o)
{
    if (has_tls_listener(s)) {
        listen_at(l, "CLIENT_SECURE", "SSL", LISTENERS_TLS_PORT);
        set_pem(o, "CLIENT_SECURE", "keystore", WANTED_SERVER_PEM);
        set_of(o, "CLIENT_SECURE", "ssl.client.auth",
               !s->certificates ? "none"
               : s->open        ? "requested"
                                : "required");
    }
    if (s->certificates)
        set_pem(o, "CLIENT_SECURE", "truststore", WANTED_CLIENTS_PEM);
    if (s->scram) {
        listen_at(l, "CLIENT_SASL_SCRAM", "SASL_SSL", LISTENERS_SCRAM_PORT);
        set_pem(o, "CLIENT_SASL_SCRAM", "keystore", WANTED_SERVER_PEM);
        set_of(o, "CLIENT_SASL_SCRAM", "sasl.enabled.mechanisms", "SCRAM-SHA-512");
    }
    if (s->iam) {
        listen_at(l, "CLIENT_IAM", "SASL_SSL", LISTENERS_IAM_PORT);
        set_pem(o, "CLIENT_IAM", "keystore", WANTED_SERVER_PEM);
        set_of(o, "CLIENT_IAM", "sasl.enabled.mechanisms", "AWS_MSK_IAM,OAUTHBEARER");
    }
}

/* --- clients from outside --- */

static const struct {
    const char *listener, *word, *protocol, *mechanisms;
} outer_ways[LISTENERS_OUTER_WAYS] = {
    [LISTENERS_VPC_TLS] = { "VPC_TLS", "tls", "SSL", NULL },
    [LISTENERS_VPC_SCRAM] = { "VPC_SASL_SCRAM", "scram", "SASL_SSL", "SCRAM-SHA-512" },
    [LISTENERS_VPC_IAM] = { "VPC_IAM", "iam", "SASL_SSL", "AWS_MSK_IAM,OAUTHBEARER" },
    [LISTENERS_PUBLIC_TLS] = { "PUBLIC_TLS", NULL, "SSL", NULL },
    [LISTENERS_PUBLIC_SCRAM] = { "PUBLIC_SASL_SCRAM", NULL, "SASL_SSL", "SCRAM-SHA-512" },
    [LISTENERS_PUBLIC_IAM] = { "PUBLIC_IAM", NULL, "SASL_SSL", "AWS_MSK_IAM,OAUTHBEARER" },
};

const char *listeners_outer_name(enum listeners_outer way)
{
    return outer_ways[way].listener;
}

bool listeners_outer_has(const struct cluster_spec *spec, enum listeners_outer way)
{
    const struct security *s = &spec->security;
    const bool has[LISTENERS_OUTER_WAYS] = {
        spec->vpc.certificates && s->certificates, spec->vpc.scram && s->scram, spec->vpc.iam && s->iam,
        spec->is_public && s->certificates,        spec->is_public && s->scram, spec->is_public && s->iam,
    };

    return has[way];
}

/* A port of its own for each: one gateway can stand before all brokers. */
int listeners_outer_port(const struct process *p, enum listeners_outer way)
{
    return way < LISTENERS_VPC_WAYS
               ? LISTENERS_VPC_PORT + (p->node_id - 1) * LISTENERS_VPC_WAYS + (int)way
               : LISTENERS_PUBLIC_PORT + 2 * ((int)way - LISTENERS_PUBLIC_TLS);
}

/* The first characters of the uuid tell it from a cluster of that name that is gone. */
void listeners_host(const struct process *p, const struct seat *seat, const char *domain, struct buf *ret)
{
    if (domain)
        buf_printf(ret, "b-%d.%.40s.%.6s.%s", p->node_id, p->cluster->name, p->cluster->uuid, domain);
    else
        buf_put_text(ret, seat->advertised);
}

void listeners_outer_host(const struct process *p, const struct seat *seat, enum listeners_outer way,
                          const char *domain, struct buf *ret)
{
    if (domain && !outer_ways[way].word)
        buf_printf(ret, "b-%d-public.%.40s.%.6s.%s", p->node_id, p->cluster->name, p->cluster->uuid,
                   domain);
    else if (domain)
        buf_printf(ret, "b-%d.%s.%.40s.%.6s.%s", p->node_id, outer_ways[way].word, p->cluster->name,
                   p->cluster->uuid, domain);
    else
        buf_put_text(ret, seat->advertised);
}

/* Those that are to run, and whose node is known. Neither a node drain nor automatic scaling
 * changes the list. */
static bool is_told(struct store *s, const struct process *p, struct seat *ret)
{
    return p->kind == PROCESS_BROKER && !process_is_temporary(p) && !broker_is_removable(p) &&
           (p->wanted == WANTED_RUN || cluster_has_temporary(p->cluster)) && seats_find(s, p, ret);
}

static void put_endpoint(struct buf *name, int port, struct buf *ret)
{
    if (ret->n)
        buf_put_text(ret, ",");
    seats_put_address(buf_text(name), port, ret);
}

void listeners_outer_bootstrap(struct store *s, const struct cluster *c, enum listeners_outer way,
                               const char *domain, struct buf *ret)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        OWNED_BUF name = { 0 };
        struct seat t;

        if (!is_told(s, p, &t))
            continue;
        listeners_outer_host(p, &t, way, domain, &name);
        put_endpoint(&name, seats_port(&t, listeners_outer_port(p, way)), ret);
    }
}

static void put_outer_way(struct lists *l, enum listeners_outer way, const char *domain, json_t *o)
{
    const char *name = outer_ways[way].listener;
    OWNED_BUF host = { 0 };

    listeners_outer_host(l->p, l->seat, way, domain, &host);
    listen_as(l, name, outer_ways[way].protocol, buf_text(&host), listeners_outer_port(l->p, way));
    set_pem(o, name, "keystore", WANTED_SERVER_PEM);
    if (outer_ways[way].mechanisms) {
        set_of(o, name, "sasl.enabled.mechanisms", outer_ways[way].mechanisms);
    } else {
        set_pem(o, name, "truststore", WANTED_CLIENTS_PEM);
        set_of(o, name, "ssl.client.auth", "required");
    }
}

static void put_outer(struct lists *l, const struct cluster_spec *spec, const char *domain, json_t *o)
{
    OWNED_BUF names = { 0 };

    for (int way = 0; way < LISTENERS_OUTER_WAYS; way++) {
        if (!listeners_outer_has(spec, way))
            continue;
        put_outer_way(l, way, domain, o);
        if (way < LISTENERS_VPC_WAYS)
            buf_printf(&names, "%s%s", names.n ? "," : "", outer_ways[way].listener);
    }
    if (!names.n)
        return;
    set(o, "klamm.networks.listeners", buf_text(&names));
    set(o, "klamm.networks.file", WANTED_FILES_HERE "/" WANTED_NETWORKS);
}

/* --- all of them --- */

static void put_broker(struct lists *l, const struct cluster_spec *spec, const struct security *s,
                       const struct listener_domains *domains, json_t *o)
{
    OWNED_BUF name = { 0 };
    const char *own = "PLAINTEXT";

    listeners_host(l->p, l->seat, domains->own, &name);
    l->name = buf_text(&name);
    if (!spec->has_listeners_apart) {
        listen_at(l, own, "PLAINTEXT", LISTENERS_PLAINTEXT_PORT);
    } else {
        own = s->nodes ? "REPLICATION_SECURE" : "REPLICATION";
        listen_inside(l, own, s->nodes ? "SSL" : "PLAINTEXT",
                      s->nodes ? LISTENERS_NODES_PORT : REPLICATION_PORT);
        if (s->plaintext)
            listen_at(l, "CLIENT", "PLAINTEXT", LISTENERS_PLAINTEXT_PORT);
    }
    if (s->nodes)
        admit_nodes(o, own);
    put_clients(l, s, o);
    put_outer(l, spec, domains->outer, o);
    if (l->exposure == CONFIG_EXPOSE_DIRECT)
        set(o, "klamm.advertise.direct", "true");
    set(o, "inter.broker.listener.name", own);
    set(o, "klamm.shut.listeners.file", WANTED_FILES_HERE "/" WANTED_SHUT);
    if (s->scram)
        set(o, "klamm.scram.file", WANTED_FILES_HERE "/" WANTED_SCRAM);
    if (s->iam)
        set(o, "klamm.iam.file", WANTED_FILES_HERE "/" WANTED_IAM);
    set(o, "advertised.listeners", buf_text(&l->advertised));
}

/* The ways that clients have: while an update is under way also those from before. */
static void ways_of(const struct cluster_spec *spec, struct security *ret)
{
    struct security old;

    *ret = spec->security;
    if (!spec->listeners_before)
        return;
    security_of(spec->listeners_before, &old);
    if (has_tls_listener(&old) && !has_tls_listener(ret)) {
        ret->open = old.open;
        ret->certificates = old.certificates;
        ret->authorities = old.authorities;
    }
    ret->tls |= old.tls;
    ret->plaintext |= old.plaintext;
    ret->scram |= old.scram;
    ret->iam |= old.iam;
}

void listeners_put_shut(const struct cluster_spec *spec, struct buf *ret)
{
    struct security s;

    ways_of(spec, &s);
    if (!s.plaintext)
        buf_put_text(ret, "CLIENT\n");
    if (!has_tls_listener(&s))
        buf_put_text(ret, "CLIENT_SECURE\n");
    if (!s.scram)
        buf_put_text(ret, "CLIENT_SASL_SCRAM\n");
    if (!s.iam)
        buf_put_text(ret, "CLIENT_IAM\n");
    for (int way = 0; way < LISTENERS_OUTER_WAYS; way++)
        if (!listeners_outer_has(spec, way))
            buf_printf(ret, "%s\n", outer_ways[way].listener);
}

bool listeners_open_more(const struct cluster_spec *spec, const json_t *next)
{
    struct security a = spec->security, b;
    bool of_tls;

    security_of(next, &b);
    of_tls = has_tls_listener(&b) &&
             (!has_tls_listener(&a) || a.open != b.open || a.certificates != b.certificates);
    return of_tls || (b.plaintext && !a.plaintext) || (b.scram && !a.scram) || (b.iam && !a.iam);
}

static void put_controller(struct lists *l, json_t *o)
{
    put_address(&l->listeners, "CONTROLLER", l->seat->host, seats_port(l->seat, LISTENERS_CONTROLLER_PORT));
    if (!l->seat->ports)
        return;
    put_address(&l->advertised, "CONTROLLER", l->p->address, LISTENERS_CONTROLLER_PORT);
    set(o, "advertised.listeners", buf_text(&l->advertised));
}

void listeners_put(const struct cluster_spec *spec, const struct process *p, const struct seat *seat,
                   const struct listener_domains *domains, json_t *o)
{
    struct lists l = { .p = p, .seat = seat, .exposure = listeners_get_exposure(domains->exposure, seat) };
    OWNED_MEM char *protocols = NULL;
    struct security s;

    ways_of(spec, &s);
    if (!spec->has_listeners_apart && !s.tls)
        return; /* as agents have them by themselves */
    if (p->kind == PROCESS_BROKER)
        put_broker(&l, spec, &s, domains, o);
    else
        put_controller(&l, o);
    set(o, "listeners", buf_text(&l.listeners));
    protocols =
        mem_printf("CONTROLLER:%s%s", s.nodes ? "SSL" : "PLAINTEXT", buf_text(&l.protocols));
    set(o, "listener.security.protocol.map", protocols);
    if (seat->ports)
        set(o, "klamm.routes.file", WANTED_FILES_HERE "/" WANTED_ROUTES);
    if (s.nodes && p->kind == PROCESS_CONTROLLER) /* before IAM is turned on, too */
        set(o, "klamm.iam.file", WANTED_FILES_HERE "/" WANTED_IAM);
    if (s.nodes) {
        admit_nodes(o, "CONTROLLER");
        authorize(o);
    }
    buf_done(&l.listeners);
    buf_done(&l.advertised);
    buf_done(&l.protocols);
}

uint16_t listeners_port(const struct process *p)
{
    if (p->kind == PROCESS_CONTROLLER)
        return LISTENERS_CONTROLLER_PORT;
    if (!cluster_get_spec(p->cluster)->has_listeners_apart)
        return LISTENERS_PLAINTEXT_PORT;
    return cluster_get_spec(p->cluster)->security.nodes ? LISTENERS_NODES_PORT : REPLICATION_PORT;
}

void listeners_bootstrap(struct store *s, const struct cluster *c, uint16_t port, const struct config *config,
                         const char *source_ip, struct buf *ret)
{
    char text[INET_ADDRSTRLEN];
    in_addr_t peer, direct = 0;

    if (config->exposure == CONFIG_EXPOSE_DIRECT && source_ip && inet_pton(AF_INET, source_ip, &peer) == 1)
        direct = neighbor_find_local_address(peer);
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        OWNED_BUF name = { 0 };
        struct seat t;

        if (!is_told(s, p, &t))
            continue;
        if (direct && listeners_get_exposure(config->exposure, &t))
            buf_put_text(&name, inet_ntop(AF_INET, &direct, text, sizeof(text)));
        else
            listeners_host(p, &t, config->domain, &name);
        put_endpoint(&name, seats_port(&t, port), ret);
    }
}
