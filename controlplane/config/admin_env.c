#include "controlplane/config/admin_env.h"

#include "common/fs.h"

#define SAFE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:+"

char *admin_env_name(const char *config_path)
{
    return config_path_from(config_path, "admin.env");
}

char *admin_env_format_endpoint(const struct config *c)
{
    const char *host = c->rest.host;

    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
        host = "127.0.0.1";
    if (strchr(host, ':'))
        return mem_printf("https://[%s]:%u", host, c->rest.port);
    return mem_printf("https://%s:%u", host, c->rest.port);
}

static void put_variable(struct buf *to, const char *name, const char *value)
{
    bool is_safe = !value[strspn(value, SAFE_CHARACTERS)];

    buf_printf(to, " %s=%s", name, is_safe ? "" : "'");
    for (; *value; value++)
        if (*value == '\'')
            buf_put_text(to, "'\\''");
        else
            buf_put_u8(to, (uint8_t)*value);
    buf_put_text(to, is_safe ? "" : "'");
}

err_t admin_env_write(const char *config_path, const struct config *c, struct why *reterr)
{
    OWNED_MEM char *path = admin_env_name(config_path);
    OWNED_MEM char *endpoint = admin_env_format_endpoint(c);
    OWNED_MEM char *bundle = mem_printf("%s/pki/ca.crt", c->data_dir);
    OWNED_BUF text = { 0 };
    err_t e;

    buf_printf(
        &text,
        "# Administrator credentials for klamm and the AWS tools. In a root shell, run: . %.*s\nexport",
        (int)strcspn(path, "\n"), path);
    put_variable(&text, "KLAMM_ENDPOINT", endpoint);
    put_variable(&text, "AWS_ENDPOINT_URL", endpoint);
    buf_put_text(&text, "\nexport");
    put_variable(&text, "AWS_CA_BUNDLE", bundle);
    put_variable(&text, "AWS_REGION", c->region);
    put_variable(&text, "AWS_DEFAULT_REGION", c->region);
    buf_put_text(&text, "\nexport");
    put_variable(&text, "AWS_ACCESS_KEY_ID", c->keys[0].id);
    put_variable(&text, "AWS_SECRET_ACCESS_KEY", c->keys[0].secret);
    buf_put_text(&text, "\nunset AWS_PROFILE AWS_SESSION_TOKEN\n");
    e = fs_replace(fs_posix(), path, buf_slice(&text), 0600);
    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}
