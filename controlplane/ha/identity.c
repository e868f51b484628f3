#include "controlplane/ha/identity.h"

#include <stdio.h>

#include "common/fs.h"
#include "common/version.h"
#include "controlplane/config/names.h"
#include "controlplane/store/migrate.h"

#define ID_FILE "%s/member"
#define ID_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define REMOVED_MARK " removed"

/* Returns whether the klammd is marked as removed. */
static bool read_id(const struct config *config, char ret[ETCD_NAME_MAX + 1])
{
    OWNED_MEM char *path = mem_printf(ID_FILE, config->data_dir);
    OWNED_BUF text = { 0 };
    int n = fs_read_all(fs_posix(), path, 256, &text) ? 0 : (int)strspn(buf_text(&text), ID_CHARACTERS);

    (void)snprintf(ret, ETCD_NAME_MAX + 1, "%.*s", n ? n : ETCD_NAME_MAX,
                   n ? buf_text(&text) : config->etcd.name);
    return strstr(buf_text(&text), REMOVED_MARK);
}

static err_t write_id(const struct config *config, const char *id, const char *mark, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf(ID_FILE, config->data_dir);
    OWNED_MEM char *text = mem_printf("%s%s\n", id, mark);
    err_t e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600);

    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

err_t identity_create(const struct config *config, bool is_new, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf(ID_FILE, config->data_dir);
    OWNED_MEM char *random = mem_printf("%llx", (unsigned long long)journal_make_id());
    err_t e = fs_exists(path) ? ERR_OK : write_id(config, is_new ? random : config->etcd.name, "", reterr);

    return e == ERR_NO_SPACE && !is_new ? ERR_OK : e; /* its name serves as well without the file */
}

err_t identity_mark_removed(const struct config *config, struct why *reterr)
{
    char id[ETCD_NAME_MAX + 1];

    (void)read_id(config, id);
    return write_id(config, id, REMOVED_MARK, reterr);
}

bool identity_is_removed(const struct config *config)
{
    char id[ETCD_NAME_MAX + 1];

    return read_id(config, id);
}

void identity_forget(const struct config *config)
{
    OWNED_MEM char *path = mem_printf(ID_FILE, config->data_dir);

    (void)fs_unlink(fs_posix(), path);
}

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
    (void)read_id(config, ret->id);
    digest_config(config, j, ret->config);
    e = print_url(config, &config->rest, ret->rest_url, reterr);
    return e ? e : print_url(config, &config->agents, ret->agents_url, reterr);
}
