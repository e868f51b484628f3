#include "controlplane/ha/identity.h"

#include <stdio.h>

#include "common/version.h"
#include "controlplane/config/names.h"
#include "controlplane/store/migrate.h"

static err_t print_url(const struct config *config, const struct address *a, char ret[CONTROL_URL_BYTES],
                       struct why *reterr)
{
    char **own = names_of_listener(a);
    const char *host = config->etcd.address ? config->etcd.address : own[0];
    bool is_ambiguous = !host || (!config->etcd.address && own[1]), is_ipv6 = host && strchr(host, ':');

    if (!is_ambiguous)
        (void)snprintf(ret, CONTROL_URL_BYTES, "https://%s%s%s:%u", is_ipv6 ? "[" : "", host,
                       is_ipv6 ? "]" : "", a->port);
    names_free(own);
    if (is_ambiguous)
        return why(
            reterr, ERR_INVALID,
            "etcd.address: is required, because klammd listens on %s and this machine has several addresses",
            a->host);
    return ERR_OK;
}

static void digest_config(const struct config *config, const struct journal *j,
                          char ret[CONTROL_DIGEST_BYTES])
{
    OWNED_BUF text = { 0 };

    buf_put_text(&text, config->shared_settings);
    for (unsigned i = 0; i < config->keys_n; i++)
        buf_printf(&text, "\n%s", config->keys[i].secret);
    journal_digest(j, str_of(buf_text(&text)), ret);
    explicit_bzero(text.p, text.n);
}

err_t identity_describe(const struct config *config, const struct journal *j, struct control_member *ret,
                        struct why *reterr)
{
    err_t e;

    *ret = (struct control_member){ .schema = store_schema_version() };
    (void)snprintf(ret->name, sizeof(ret->name), "%s", config->etcd.name);
    (void)snprintf(ret->version, sizeof(ret->version), "%s", version_text());
    digest_config(config, j, ret->config);
    e = print_url(config, &config->rest, ret->rest_url, reterr);
    return e ? e : print_url(config, &config->agents, ret->agents_url, reterr);
}
