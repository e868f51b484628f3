#include "broker/tools/connection.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "api/kafka/errors.h"
#include "broker/config/config_jaas.h"
#include "broker/config/config_providers.h"
#include "broker/config/config_tls.h"
#include "common/clock.h"
#include "common/tls/tls.h"

enum { PAUSE_US = 50000, ATTEMPT_MS = 10000 };

static const char *get_property(const struct properties *p, const char *name, const char *fallback)
{
    const char *value = properties_get(p, name);

    return value ? value : fallback;
}

static err_t configure_tls(struct kf_security *s, const struct properties *p, struct why *reterr)
{
    OWNED(tls_store) own = NULL;
    OWNED(tls_store) trusted = NULL;
    SSL_CTX *context = NULL;
    err_t e = config_tls_stores_of_options(p, &own, &trusted, reterr);
    struct tls_options o = { .own = own, .trusted = trusted,
                             .protocols = properties_get(p, "ssl.enabled.protocols"),
                             .ciphers = properties_get(p, "ssl.cipher.suites") };

    if (!e)
        e = tls_context_new(&o, &context, reterr);
    if (!e)
        kf_security_set_tls(s, context, *get_property(p, "ssl.endpoint.identification.algorithm", "https"));
    tls_context_free(context);
    return e;
}

static err_t configure_sasl(struct kf_security *s, const struct properties *p, struct why *reterr)
{
    const char *mechanism = get_property(p, "sasl.mechanism", "GSSAPI");
    const char *text = properties_get(p, "sasl.jaas.config");
    OWNED(jaas) stated = NULL;
    OWNED(jaas_file) file = NULL;
    err_t e = text ? jaas_parse(text, &stated, reterr) : config_jaas_read(&file, reterr);
    const struct jaas_module *section = file ? jaas_file_section(file, "KafkaClient") : NULL;
    const struct jaas *entry = section ? section->jaas : stated;
    const char *user = entry ? properties_get(entry->options, "username") : NULL;
    const char *password = entry ? properties_get(entry->options, "password") : NULL;
    struct sasl_login *login;

    if (e)
        return e;
    if (!sasl_client_knows(mechanism))
        return why(reterr, ERR_UNSUPPORTED,
                   "sasl.mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, not %s", mechanism);
    if (!user || !password)
        return why(reterr, ERR_INVALID,
                   "sasl.jaas.config, or KafkaClient in the JAAS file, must have a username and a password");
    login = sasl_login_new(mechanism, user, password);
    kf_security_set_login(s, login);
    sasl_login_free(login);
    return ERR_OK;
}

static err_t apply_config(struct tool_connection *c, const struct properties *p, struct why *reterr)
{
    const char *protocol = get_property(p, "security.protocol", "PLAINTEXT");
    bool has_sasl = strncasecmp(protocol, "SASL_", strlen("SASL_")) == 0;
    const char *transport = has_sasl ? protocol + strlen("SASL_") : protocol;
    int64_t ms = 0;
    err_t e = ERR_OK;

    if (!config_parse_int64(get_property(p, "default.api.timeout.ms", "60000"), &ms) || ms < 1 ||
        ms > INT32_MAX)
        return why(reterr, ERR_INVALID, "default.api.timeout.ms must be a positive 32-bit integer");
    c->timeout_ms = (int32_t)ms;
    if (strcasecmp(transport, "SSL") == 0)
        e = configure_tls(c->security, p, reterr);
    else if (strcasecmp(transport, "PLAINTEXT") != 0)
        e = why(reterr, ERR_INVALID, "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    return e || !has_sasl ? e : configure_sasl(c->security, p, reterr);
}

static err_t read_config(struct tool_connection *c, struct why *reterr)
{
    OWNED(properties) p = c->config_path ? NULL : properties_new();
    OWNED(properties) originals = properties_new();
    err_t e = c->config_path ? properties_read(c->config_path, &p, reterr) : ERR_OK;

    if (!e)
        e = config_providers_resolve(p, originals, false, reterr);
    if (e)
        return e;
    for (size_t i = 0; i < properties_n(p); i++) /* Kafka's clients trim the values too */
        properties_set(p, properties_key(p, i),
                       arena_text(&c->arena, config_trim(str_of(properties_value(p, i)))));
    return apply_config(c, p, reterr);
}

/* ERR_AGAIN if no server has responded. */
static err_t try_servers(struct tool_connection *c, struct why *reterr)
{
    int64_t attempt_ms = c->timeout_ms < ATTEMPT_MS ? c->timeout_ms : ATTEMPT_MS;
    struct str item;

    for (const char *at = c->servers; config_next_item(&at, &item);) {
        const char *url = arena_text(&c->arena, item), *scheme_end = strstr(url, "://");
        OWNED_MEM char *host = NULL;
        uint16_t port;
        err_t e;

        if (!config_parse_address(str_of(scheme_end ? scheme_end + strlen("://") : url), &host, &port))
            return why(reterr, ERR_INVALID, "Invalid url in bootstrap.servers: %s", url);
        e = kf_client_new_secure(*host ? host : "localhost", port, c->security, attempt_ms, &c->client,
                                 reterr);
        if (!e)
            kf_client_set_timeout(c->client, c->timeout_ms);
        if (!e || e == ERR_UNAUTHENTICATED)
            return e;
    }
    return ERR_AGAIN;
}

err_t tool_connect(struct tool_connection *c, struct why *reterr)
{
    struct why reason = { "" };
    int64_t deadline_ms;
    err_t e;

    if (!c->servers || !*c->servers)
        return why(reterr, ERR_INVALID, "--bootstrap-server must be specified");
    (void)signal(SIGPIPE, SIG_IGN);
    c->security = kf_security_new();
    e = read_config(c, reterr);
    if (e)
        return e;
    deadline_ms = clock_mono_ms() + c->timeout_ms;
    e = try_servers(c, &reason);
    if (e == ERR_AGAIN)
        fprintf(stderr, "Waiting for a broker: %s\n", reason.text);
    while (e == ERR_AGAIN && tool_pause(deadline_ms))
        e = try_servers(c, &reason);
    if (e == ERR_AGAIN)
        return why(reterr, ERR_TIMEOUT, "Timed out waiting for a node assignment. %s", reason.text);
    return e ? why(reterr, e, "%s", reason.text) : ERR_OK;
}

void tool_disconnect(struct tool_connection *c)
{
    kf_client_free(c->client);
    kf_security_free(c->security);
    arena_done(&c->arena);
}

err_t tool_call(struct tool_connection *c, int16_t api_key, const void *request, void *ret_response,
                struct why *reterr)
{
    struct why reason = { "" };
    err_t e = kf_client_call(c->client, api_key, -1, request, &c->arena, ret_response, &reason);

    if (e)
        (void)why(reterr, e, "%s%s", *reason.text ? reason.text : err_text(e),
                  e == ERR_CLOSED && !c->config_path ? "; a SASL listener needs --command-config" : "");
    return e;
}

err_t tool_check_code(int16_t code, struct str message, struct why *reterr)
{
    if (!message.n)
        message = str_of(kf_error_name(code));
    return code ? why(reterr, ERR_INVALID, "%.*s", STR_ARG(message)) : ERR_OK;
}

bool tool_pause(int64_t deadline_ms)
{
    usleep(PAUSE_US);
    return clock_mono_ms() < deadline_ms;
}
