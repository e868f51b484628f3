#include "agent/supervise/handed.h"

#include <string.h>

#include "api/agent/messages.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/tls/tls.h"
#include "common/tls/tls_revoked.h"

static err_t write_one(const char *dir, const char *name, struct slice text, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    err_t e = fs_has_content(fs_posix(), path, text) ? ERR_OK : fs_put(path, text, 0640);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

err_t handed_write(const char *dir, const json_t *files, struct why *reterr)
{
    OWNED_MEM char *here = mem_printf("%s/files", dir);
    const char *name;
    json_t *text;
    err_t e;

    if (!json_object_size(files))
        return ERR_OK;
    if (!fs_exists(dir))
        return why(reterr, ERR_NOT_FOUND, "%s: the directory has not been created", dir);
    e = fs_mkdirs(fs_posix(), here, 0700);
    if (e)
        return why(reterr, e, "%s: %s", here, err_text(e));
    json_object_foreach ((json_t *)(uintptr_t)files, name, text) {
        struct slice content = { (const uint8_t *)json_string_value(text), json_string_length(text) };

        e = write_one(here, name, content, reterr);
        if (e)
            return e;
    }
    return ERR_OK;
}

err_t handed_security(const json_t *files, struct kf_security *s, struct why *reterr)
{
    struct str own = json_get_str(files, WANTED_OWN_PEM), cluster = json_get_str(files, WANTED_CLUSTER_PEM);
    OWNED(tls_store) key = NULL;
    OWNED(tls_store) trusted = NULL;
    struct tls_options o = { .peer = TLS_PEER_REQUIRED };
    OWNED_BUF revoked = { 0 };
    SSL_CTX *c;
    err_t e;

    if (!own.n || !cluster.n)
        return ERR_OK;
    e = tls_store_from_pem(own, &own, NULL, &key, reterr);
    if (!e)
        e = tls_store_from_pem(cluster, NULL, NULL, &trusted, reterr);
    if (!e)
        e = tls_revoked_parse_keys(json_get_str(files, "revoked-nodes"), &revoked, reterr);
    o.own = key;
    o.trusted = trusted;
    if (!e)
        e = tls_context_new(&o, &c, reterr);
    if (e)
        return e;
    tls_revoked_enforce(c, buf_slice(&revoked));
    kf_security_set_tls(s, c, true);
    tls_context_free(c);
    return ERR_OK;
}
