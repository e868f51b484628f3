#include "broker/runtime/node_tls.h"

#include "broker/config/config_revocation.h"
#include "broker/config/config_tls.h"
#include "broker/config/principal_rules.h"
#include "broker/runtime/revoked_nodes.h"
#include "broker/runtime/tls_expiry.h"
#include "common/log.h"
#include "common/tls/tls.h"
#include "common/tls/tls_revoked.h"

enum { LOOK_MS = 10000, ENFORCING_LOOK_MS = 1000, RETRY_MS = 1000 };

/* What a context was last made of. */
struct made {
    uint64_t mark;
    bool failed;
    int64_t retry_ms; /* if `failed`: when to try the same files again, since the cause may have passed */
};

struct node_tls {
    struct broker *b;
    struct loop_timer look;
    int64_t expiry_due_ms;
    bool enforces; /* config_closes_revoked */
    struct revoked_nodes revoked;
    struct made *listeners; /* for each listener of the configuration */
    struct made to_brokers, to_controllers;
    void (*set_controller)(void *ctx, const char *listener, SSL_CTX *c);
    void *ctx;
};

static void warn(const char *text)
{
    log_event(LOG_WARN, "tls_certificate", "%s", text);
}

static void warn_ignored(const char *text)
{
    log_event(LOG_WARN, "property_ignored", "%s", text);
}

static struct config_levels levels(const struct broker *b)
{
    return config_levels(b->config, b->image);
}

static uint64_t compute_mark(const struct broker *b, const char *listener)
{
    struct config_levels all = levels(b);

    return config_tls_mark(&all, listener) + 2 * b->tls->revoked.edition; /* stays odd, so never 0 */
}

/* Whether to make the context now. `ret_retry`: the last attempt failed with the same input. */
static bool begin_attempt(const struct broker *b, struct made *m, const char *listener, bool *ret_retry)
{
    uint64_t mark = compute_mark(b, listener);
    int64_t now_ms = loop_now_ms(b->loop);

    *ret_retry = mark == m->mark;
    if (*ret_retry && (!m->failed || now_ms < m->retry_ms))
        return false;
    *m = (struct made){ .mark = mark, .retry_ms = now_ms + RETRY_MS };
    return true;
}

static void log_failure(const struct why *reason)
{
    log_event(LOG_ERROR, "certificate_not_exchanged",
              "reason=\"%s\" next=\"the previous certificate remains in use\"", reason->text);
}

static void enforce(const struct node_tls *t, SSL_CTX *c)
{
    if (t->enforces)
        tls_revoked_enforce(c, buf_slice(&t->revoked.keys));
}

err_t node_tls_listener(const struct broker *b, const struct config_listener *l, SSL_CTX **ret,
                        struct why *reterr)
{
    struct config_levels all = levels(b);
    err_t e;

    *ret = NULL;
    if (!config_has_tls(l->protocol))
        return ERR_OK;
    b->tls->listeners[l - b->config->listeners].mark = compute_mark(b, l->name);
    e = config_tls_server(&all, l, warn, ret, reterr);
    if (e)
        return e;
    config_tls_warn_obsolete(&all, l->name, warn_ignored);
    enforce(b->tls, *ret);
    return ERR_OK;
}

/* ---- who is dialled ---- */

/* Others' listeners of this name have our own listener's properties, as in Kafka. */
static err_t secure(const struct broker *b, struct kf_security *s, const char *listener, struct why *reterr)
{
    struct config_levels all = levels(b);
    SSL_CTX *c = NULL;
    bool check_host;
    err_t e = config_tls_client(&all, listener, &c, &check_host, reterr);

    if (!e) {
        enforce(b->tls, c);
        kf_security_set_tls(s, c, check_host);
    }
    tls_context_free(c);
    return e;
}

/* Only if its properties or files have changed. Returns an error once for each change that fails. */
static err_t renew_security(const struct broker *b, struct kf_security *s, const char *listener,
                            enum security_protocol p, struct made *m, struct why *reterr)
{
    bool retry;
    err_t e;

    if (!listener || !config_has_tls(p) || !begin_attempt(b, m, listener, &retry))
        return ERR_OK;
    e = secure(b, s, listener, reterr);
    m->failed = e != ERR_OK;
    return retry ? ERR_OK : e;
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

static bool is_shut(const struct broker *b, const struct config_listener *l)
{
    for (unsigned i = 0; i < b->listeners_n; i++)
        if (strcmp(b->listener_names[i], l->name) == 0)
            return listener_is_shut(b->listeners[i]);
    return false;
}

/* Returns false while the listener's context is older than its properties or files. */
static bool renew_listener(struct broker *b, const struct config_listener *l)
{
    struct made *m = &b->tls->listeners[l - b->config->listeners];
    struct why reason;
    SSL_CTX *c = NULL;
    bool retry;

    /* A listener that was never started, or is shut, has no use for a context. */
    if (!m->mark || is_shut(b, l))
        return true;
    if (!begin_attempt(b, m, l->name, &retry))
        return !m->failed;
    m->failed = node_tls_listener(b, l, &c, &reason) != ERR_OK;
    if (m->failed && !retry)
        log_failure(&reason);
    if (m->failed)
        return false;
    hand_over(b, l, c);
    tls_context_free(c);
    log_event(LOG_INFO, "certificate_exchanged", "listener=%s", l->name);
    return true;
}

bool node_tls_renew(struct broker *b)
{
    struct node_tls *t = b->tls;
    struct why reason;
    bool current;

    if (!t)
        return true;
    current = revoked_nodes_refresh(&t->revoked, &reason) == ERR_OK;
    for (unsigned i = 0; i < b->config->listeners_n; i++)
        current &= renew_listener(b, &b->config->listeners[i]);
    while (renew_outgoing(b, &reason)) /* it stops at its first new failure */
        log_failure(&reason);
    return current && !t->to_brokers.failed && !t->to_controllers.failed;
}

static void schedule_look(struct node_tls *t)
{
    loop_timer_in(t->b->loop, &t->look, t->enforces ? ENFORCING_LOOK_MS : LOOK_MS);
}

static void look(struct loop_timer *t)
{
    struct node_tls *all = container_of(t, struct node_tls, look);

    (void)node_tls_renew(all->b);
    tls_expiry_check(all->b, &all->expiry_due_ms);
    schedule_look(all);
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
    *b->tls = (struct node_tls){ .b = b, .look = { .fire = look }, .enforces = config_closes_revoked(c) };
    b->tls->listeners = mem_zero((c->listeners_n + 1) * sizeof(*b->tls->listeners));
    b->to_brokers = kf_security_new();
    b->to_controllers = kf_security_new();
    if (b->tls->enforces) {
        kf_security_enforce_revocations(b->to_brokers);
        kf_security_enforce_revocations(b->to_controllers);
    }
    if (uses_tls(c))
        schedule_look(b->tls);
    tls_expiry_check(b, &b->tls->expiry_due_ms);
    revoked_nodes_init(&b->tls->revoked, config_text(c, "klamm.managed.directory"));
    e = revoked_nodes_refresh(&b->tls->revoked, reterr);
    return e ? e : renew_outgoing(b, reterr);
}

void node_tls_stop(struct broker *b)
{
    if (b->tls) {
        loop_timer_clear(b->loop, &b->tls->look);
        revoked_nodes_done(&b->tls->revoked);
        mem_free(b->tls->listeners);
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
