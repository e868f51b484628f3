#include "broker/tools/health.h"

#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/config/config_tls.h"
#include "broker/tools/connection.h"
#include "common/log.h"
#include "common/tls/tls.h"

enum { TIMEOUT_MS = 3000 };

/* Prefers a listener without TLS, which is cheaper to check. */
static const struct config_listener *choose_listener(const struct config *c)
{
    const struct config_listener *chosen = NULL;

    for (unsigned i = 0; i < c->listeners_n; i++) {
        const struct config_listener *l = &c->listeners[i];

        if (l->bound && l->port && l->controller != c->broker &&
            (!chosen || config_has_tls(chosen->protocol)))
            chosen = l;
    }
    return chosen;
}

static int accept_certificate(X509_STORE_CTX *store, void *has_responded)
{
    (void)store;
    *(bool *)has_responded = true;
    return 1;
}

/* A listener need not trust its own certificate, so it is enough that it presents one. The check offers that
 * certificate in return only to keep failed handshakes out of the log. It sends no secret. */
static err_t configure_tls(const struct config *c, const char *listener, struct kf_security *security,
                           bool *has_responded, struct why *reterr)
{
    struct image *empty = image_new();
    struct config_levels levels = config_levels(c, empty);
    SSL_CTX *context = NULL;
    bool checks_host;
    err_t e = config_tls_client(&levels, listener, &context, &checks_host, NULL);

    image_free(empty);
    if (e)
        e = tls_context_new(&(struct tls_options){ 0 }, &context, reterr);
    if (e)
        return e;
    SSL_CTX_set_cert_verify_callback(context, accept_certificate, has_responded);
    kf_security_set_tls(security, context, false);
    tls_context_free(context);
    return ERR_OK;
}

static const char *find_local_host(const char *bound)
{
    if (!*bound || strcmp(bound, "0.0.0.0") == 0)
        return "127.0.0.1";
    return strcmp(bound, "::") == 0 ? "localhost" : bound;
}

static err_t probe_node(const struct config *c, struct why *reterr)
{
    const struct config_listener *l = choose_listener(c);
    struct kf_security *security;
    struct kf_client *client = NULL;
    bool has_responded = false;
    err_t e = ERR_OK;

    if (!l)
        return why(reterr, ERR_UNSUPPORTED, "no listener has a fixed port");
    (void)signal(SIGPIPE, SIG_IGN);
    security = kf_security_new();
    if (config_has_tls(l->protocol))
        e = configure_tls(c, l->name, security, &has_responded, reterr);
    if (!e)
        e = kf_client_new_secure(find_local_host(l->host), l->port, security, TIMEOUT_MS, &client, reterr);
    kf_client_free(client);
    kf_security_free(security);
    return has_responded && e != ERR_TIMEOUT ? ERR_OK : e;
}

int tool_check_health(const struct config *c)
{
    struct why reason = { "" };

    if (probe_node(c, &reason)) {
        printf("node %d did not respond: %s\n", c->node_id, reason.text);
        return 1;
    }
    printf("node %d is serving\n", c->node_id);
    return 0;
}

int tool_await_start(const struct config *c)
{
    pid_t parent = getppid();

    while (probe_node(c, NULL))
        if (!tool_pause(INT64_MAX) || getppid() != parent)
            return 1;
    if (c->broker) {
        OWNED_MEM char *started = mem_printf("[KafkaServer id=%d] started", c->node_id);

        log_event(LOG_INFO, "node_ready", "text=\"%s\"", "Transitioning from RECOVERY to RUNNING");
        log_event(LOG_INFO, "node_ready", "text=\"%s\"", started);
    }
    log_event(LOG_INFO, "node_ready", "text=\"%s\"", "Kafka Server started");
    return 0;
}
