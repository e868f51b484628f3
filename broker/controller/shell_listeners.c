/* Where others reach this controller: one listener, and more while the cluster goes from one to the next. */
#include "broker/controller/shell_internal.h"

#include "broker/config/config_revocation.h"
#include "broker/config/config_sasl.h"
#include "broker/net/conn_limits.h"
#include "broker/net/sasl_listener.h"
#include "broker/security/authorizer.h"
#include "common/invariant.h"
#include "common/tls/tls.h"

/* ---- one life ---- */

static struct own_listener *own(struct controller *c, const char *name)
{
    for (unsigned i = 0; i < c->own_n; i++)
        if (strcmp(c->own[i].o.name, name) == 0)
            return &c->own[i];
    return NULL;
}

static void greet(struct request *r)
{
    struct own_listener *l = own(r->ctx, r->listener_name);

    INVARIANT(l && l->sasl);
    sasl_listener_greet(l->sasl, r);
}

/* Unit tests have no configuration. */
static const struct config_listener *configured(const struct controller *c, const struct own_listener *l)
{
    return c->o.node ? config_listener(c->o.node, l->o.name) : NULL;
}

/* Its users of SCRAM are those of this controller's image. */
static err_t ask_who(struct controller *c, struct own_listener *own, struct listener_options *o,
                     struct why *reterr)
{
    const struct config_listener *l = configured(c, own);
    struct sasl_listener_options s = { .loop = c->loop,
                                       .config = c->o.node,
                                       .listener = own->o.name,
                                       .find = scram_users_find,
                                       .refresh = scram_users_refresh,
                                       .find_ctx = &c->scram_users,
                                       .versions = controller_handle };
    err_t e;

    if (!l || !config_asks_who(l))
        return ERR_OK;
    c->scram_users.image = &c->image;
    if (!c->scram_users.tokens)
        c->scram_users.tokens = token_keys_new(config_get(c->o.node, "delegation.token.secret.key"));
    o->greet = greet;
    o->greet_bytes_max = (size_t)config_sasl_int(c->o.node, l->name, NULL, "sasl.server.max.receive.size");
    e = sasl_listener_new(&s, &own->sasl, reterr);
    if (!e)
        o->logins = sasl_listener_reviewer(own->sasl);
    return e;
}

static err_t open_one(struct controller *c, struct own_listener *own, struct why *reterr)
{
    struct listener_options l = {
        .loop = c->loop,
        .name = own->o.name,
        .host = own->o.host,
        .port = own->o.port,
        .controller = true,
        .privileged = true,
        .is_management = c->o.node && config_is_managed(c->o.node),
        .request_bytes_max = c->o.request_bytes_max,
        .idle_ms_max = 600000,
        .connections_max = c->o.connections_max,
        .limits = c->conn_limits,
        .handle = controller_handle,
        .ctx = c,
        .counters = c->counters,
        .tls = own->o.tls,
        .reviews_certificates = c->o.node && config_closes_revoked(c->o.node),
        .principal_rules = own->o.principal_rules,
    };
    err_t e = ask_who(c, own, &l, reterr);

    if (!e)
        e = listener_new(&l, &own->listener, reterr);
    if (e)
        return e;
    own->o.port = listener_port(own->listener); /* of every later life too */
    own->port = own->o.advertised_port ? own->o.advertised_port : own->o.port;
    return ERR_OK;
}

err_t own_listeners_open(struct controller *c, struct why *reterr)
{
    err_t e = ERR_OK;

    c->conn_limits = conn_limits_new(c->loop);
    for (unsigned i = 0; i < c->own_n && !e; i++)
        e = open_one(c, &c->own[i], reterr);
    c->port = c->own[0].port;
    if (!e && c->o.node) {
        struct config_levels l = config_levels(c->o.node, c->image);

        conn_limits_apply(c->conn_limits, &l);
    }
    return e;
}

void own_listeners_close(struct controller *c)
{
    for (unsigned i = 0; i < c->own_n; i++) {
        c->own[i].listener = listener_free(c->own[i].listener);
        c->own[i].sasl = sasl_listener_free(c->own[i].sasl);
    }
    c->conn_limits = conn_limits_free(c->conn_limits);
    c->scram_users.tokens = token_keys_free(c->scram_users.tokens);
}

bool own_listeners_serve(const struct controller *c)
{
    return c->own[0].listener;
}

/* ---- certificates ---- */

static void confirm_round(struct controller *c, uint64_t round)
{
    err_t e = authorizer_refresh(c->o.authorizer);

    for (unsigned i = 0; i < c->own_n && !e; i++)
        if (c->own[i].listener)
            e = listener_confirm(c->own[i].listener, round);
    if (e != ERR_AGAIN)
        atomic_store(e ? &c->round_failed : &c->round_confirmed, round);
}

/* On the controller's thread. */
static void take_tls(struct loop_task *t)
{
    struct controller *c = container_of(t, struct controller, take_tls);
    uint64_t round;

    atomic_store(&c->tls_comes, false);
    round = atomic_load(&c->round_wanted); /* first, so that the contexts of this round are taken below */
    for (unsigned i = 0; i < c->own_n; i++) {
        struct own_listener *l = &c->own[i];
        SSL_CTX *next = atomic_exchange(&l->next_tls, NULL);

        if (!next)
            continue;
        tls_context_free(l->o.tls);
        l->o.tls = next;
        if (l->listener)
            listener_set_tls(l->listener, next);
    }
    if (round != atomic_load(&c->round_confirmed))
        confirm_round(c, round);
}

err_t controller_confirm(struct controller *c, uint64_t round)
{
    if (atomic_load(&c->round_confirmed) == round)
        return ERR_OK;
    atomic_store(&c->round_wanted, round);
    if (!atomic_exchange(&c->tls_comes, true))
        loop_post(c->loop, &c->take_tls);
    return atomic_load(&c->round_failed) == round ? ERR_INVALID : ERR_AGAIN;
}

void controller_set_tls(struct controller *c, const char *listener, SSL_CTX *t)
{
    struct own_listener *l = own(c, listener);

    INVARIANT(l);
    tls_context_free(atomic_exchange(&l->next_tls, tls_context_ref(t)));
    if (!atomic_exchange(&c->tls_comes, true))
        loop_post(c->loop, &c->take_tls);
}

/* ---- as others are told ---- */

int16_t own_listener_protocol(const struct controller *c, const struct own_listener *l)
{
    const struct config_listener *known = configured(c, l);

    if (known)
        return (int16_t)known->protocol;
    return l->o.tls ? PROTOCOL_SSL : PROTOCOL_PLAINTEXT;
}

bool own_listeners_are(const struct controller *c, const struct voter *v)
{
    bool same = v->endpoints_n == c->own_n;

    for (unsigned i = 0; same && i < c->own_n; i++) {
        const struct voter_endpoint *e = voter_at(v, c->own[i].o.name);

        same = e && e->port == c->own[i].port && strcmp(e->host, c->own[i].o.advertised_host) == 0;
    }
    return same;
}

void own_listeners_tell(const struct controller *c, struct voters *ret)
{
    for (unsigned i = 0; i < c->own_n; i++)
        voters_add_endpoint(ret, c->o.node_id, str_of(c->own[i].o.name),
                            str_of(c->own[i].o.advertised_host), c->own[i].port);
}

static const char *registered_at(const struct controller *c, int32_t id, const char *listener,
                                 uint16_t *ret_port)
{
    const struct controller_registration *r = image_controller(c->image, id);

    for (int32_t i = 0; r && i < r->endpoints_n; i++)
        if (strcmp(r->endpoints[i].name, listener) == 0) {
            *ret_port = r->endpoints[i].port;
            return r->endpoints[i].host;
        }
    return NULL;
}

const char *controller_leader_at(const struct controller *c, const char *listener, uint16_t *ret_port)
{
    int32_t leader = c->raft.durable.leader;
    const struct voter_endpoint *v = voter_at(voters_find(&c->voters, leader), listener);

    *ret_port = 0;
    if (strcmp(listener, c->listener_name) == 0)
        return controller_leader_endpoint(c, ret_port);
    for (unsigned i = 0; leader == c->o.node_id && i < c->own_n; i++)
        if (strcmp(c->own[i].o.name, listener) == 0) {
            *ret_port = c->own[i].port;
            return c->own[i].o.advertised_host;
        }
    if (!v)
        return registered_at(c, leader, listener, ret_port);
    *ret_port = v->port;
    return v->host;
}

/* ---- begin and end ---- */

static void add(struct controller *c, const struct controller_listener *o)
{
    struct own_listener *l = &c->own[c->own_n++];
    const char *told = o->advertised_host ? o->advertised_host : o->host[0] ? o->host : "127.0.0.1";

    l->o = (struct controller_listener){ mem_strdup(o->name), mem_strdup(o->host), o->port,
                                         mem_strdup(told), o->advertised_port,
                                         tls_context_ref(o->tls), o->principal_rules };
}

void own_listeners_init(struct controller *c, const struct controller_options *o)
{
    struct controller_listener first = { o->listener_name,   o->host,           o->port,
                                         o->advertised_host, o->advertised_port, o->tls,
                                         o->principal_rules };

    INVARIANT(o->others_n < CONTROLLER_LISTENERS_MAX);
    c->take_tls.run = take_tls;
    add(c, &first);
    for (unsigned i = 0; i < o->others_n; i++)
        add(c, &o->others[i]);
}

void own_listeners_done(struct controller *c)
{
    for (unsigned i = 0; i < c->own_n; i++) {
        struct own_listener *l = &c->own[i];

        mem_free((void *)(uintptr_t)l->o.name);
        mem_free((void *)(uintptr_t)l->o.host);
        mem_free((void *)(uintptr_t)l->o.advertised_host);
        tls_context_free(l->o.tls);
        tls_context_free(atomic_load(&l->next_tls));
    }
}
