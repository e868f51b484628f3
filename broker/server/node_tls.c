#include "broker/server/node_tls.h"

#include "broker/config/config_tls.h"
#include "broker/config/principal_rules.h"
#include "common/log.h"
#include "common/tls/tls.h"

enum { LOOK_MS = 10000 };

struct node_tls {
    struct broker *b;
    struct loop_timer look;
    uint64_t *marks; /* of each listener of the configuration: what its context was made of */
    uint64_t to_brokers, to_controllers; /* the same of who is dialled */
    void (*set_controller)(void *ctx, const char *listener, SSL_CTX *c);
    void *ctx;
};

static void warn(const char *text)
{
    log_event(LOG_WARN, "tls_certificate", "%s", text);
}

static struct config_levels levels(const struct broker *b)
{
    return config_levels(b->config, b->image);
}

err_t node_tls_listener(const struct broker *b, const struct config_listener *l, SSL_CTX **ret,
                        struct why *reterr)
{
    struct config_levels all = levels(b);

    *ret = NULL;
    if (!config_has_tls(l->protocol))
        return ERR_OK;
    b->tls->marks[l - b->config->listeners] = config_tls_mark(&all, l->name);
    return config_tls_server(&all, l, warn, ret, reterr);
}

/* ---- who is dialled ---- */

/* Others' listeners of this name have our own listener's properties, as in Kafka. */
static err_t secure(const struct broker *b, struct kf_security *s, const char *listener, struct why *reterr)
{
    struct config_levels all = levels(b);
    SSL_CTX *c = NULL;
    bool check_host;
    err_t e = config_tls_client(&all, listener, &c, &check_host, reterr);

    if (!e)
        kf_security_set_tls(s, c, check_host);
    tls_context_free(c);
    return e;
}

/* Only what has changed since `mark`. */
static err_t renew_security(const struct broker *b, struct kf_security *s, const char *listener,
                            enum security_protocol p, uint64_t *mark, struct why *reterr)
{
    struct config_levels all = levels(b);
    uint64_t now;

    if (!listener || !config_has_tls(p))
        return ERR_OK;
    now = config_tls_mark(&all, listener);
    if (now == *mark)
        return ERR_OK;
    *mark = now;
    return secure(b, s, listener, reterr);
}

static err_t renew_outgoing(struct broker *b, struct why *reterr)
{
    const struct config *c = b->config;
    struct node_tls *t = b->tls;
    err_t e = renew_security(b, b->to_controllers, c->controller_listener, c->controller_protocol,
                             &t->to_controllers, reterr);

    return e ? e : renew_security(b, b->to_brokers, c->inter_broker_listener, c->inter_broker_protocol,
                                  &t->to_brokers, reterr);
}

/* ---- listeners ---- */

static void hand_over(const struct broker *b, const struct config_listener *l, SSL_CTX *c)
{
    if (l->controller && b->tls->set_controller)
        b->tls->set_controller(b->tls->ctx, l->name, c);
    for (unsigned i = 0; i < b->listeners_n; i++)
        if (strcmp(b->listener_names[i], l->name) == 0)
            listener_set_tls(b->listeners[i], c);
}

static void renew_listener(struct broker *b, const struct config_listener *l)
{
    struct config_levels all = levels(b);
    struct why reason;
    SSL_CTX *c = NULL;

    if (!l->bound || !config_has_tls(l->protocol) ||
        config_tls_mark(&all, l->name) == b->tls->marks[l - b->config->listeners])
        return;
    if (node_tls_listener(b, l, &c, &reason)) {
        log_event(LOG_ERROR, "certificate_not_exchanged",
                  "reason=\"%s\" next=\"the previous certificate remains in use\"", reason.text);
        return;
    }
    hand_over(b, l, c);
    tls_context_free(c);
    log_event(LOG_INFO, "certificate_exchanged", "listener=%s", l->name);
}

void node_tls_renew(struct broker *b)
{
    struct why reason;

    if (!b->tls)
        return;
    for (unsigned i = 0; i < b->config->listeners_n; i++)
        renew_listener(b, &b->config->listeners[i]);
    if (renew_outgoing(b, &reason))
        log_event(LOG_ERROR, "certificate_not_exchanged",
                  "reason=\"%s\" next=\"the previous certificate remains in use\"", reason.text);
}

static void look(struct loop_timer *t)
{
    struct node_tls *all = container_of(t, struct node_tls, look);

    node_tls_renew(all->b);
    loop_timer_in(all->b->loop, t, LOOK_MS);
}

void node_tls_on_controller(struct broker *b, void (*set)(void *ctx, const char *listener, SSL_CTX *c),
                            void *ctx)
{
    b->tls->set_controller = set;
    b->tls->ctx = ctx;
}

/* ---- begin and end ---- */

static bool uses_tls(const struct config *c)
{
    bool any = config_has_tls(c->controller_protocol);

    for (unsigned i = 0; i < c->listeners_n; i++)
        any |= config_has_tls(c->listeners[i].protocol);
    return any;
}

/* Each listener has its own, or the common ones. */
static err_t read_principal_rules(struct broker *b, struct why *reterr)
{
    const struct config *c = b->config;
    struct config_levels all = levels(b);
    struct why reason;

    b->principal_rules = mem_zero((c->listeners_n + 1) * sizeof(*b->principal_rules));
    for (unsigned i = 0; i < c->listeners_n; i++) {
        const char *text = config_tls_value(&all, c->listeners[i].name, "ssl.principal.mapping.rules");
        err_t e = principal_rules_new(str_of(text), &b->principal_rules[i], &reason);

        if (e)
            return why(reterr, e, "ssl.principal.mapping.rules: %s", reason.text);
    }
    return ERR_OK;
}

const struct principal_rules *node_tls_principals(const struct broker *b, const struct config_listener *l)
{
    return b->principal_rules[l - b->config->listeners];
}

err_t node_tls_start(struct broker *b, struct why *reterr)
{
    const struct config *c = b->config;
    err_t e = read_principal_rules(b, reterr);

    if (e)
        return e;
    b->tls = mem_new(struct node_tls);
    *b->tls = (struct node_tls){ .b = b, .look = { .fire = look },
                                 .marks = mem_zero((c->listeners_n + 1) * sizeof(*b->tls->marks)) };
    b->to_brokers = kf_security_new();
    b->to_controllers = kf_security_new();
    if (uses_tls(c))
        loop_timer_in(b->loop, &b->tls->look, LOOK_MS);
    return renew_outgoing(b, reterr);
}

void node_tls_stop(struct broker *b)
{
    if (b->tls) {
        loop_timer_clear(b->loop, &b->tls->look);
        mem_free(b->tls->marks);
        mem_free(b->tls);
        b->tls = NULL;
    }
    b->to_brokers = kf_security_free(b->to_brokers);
    b->to_controllers = kf_security_free(b->to_controllers);
    for (unsigned i = 0; b->principal_rules && i < b->config->listeners_n; i++)
        principal_rules_free(b->principal_rules[i]);
    mem_free(b->principal_rules);
    b->principal_rules = NULL;
}
