#include "broker/runtime/revoked_nodes.h"

#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/log.h"
#include "common/tls/tls_revoked.h"

enum { FILE_BYTES_MAX = 16 << 20 };

void revoked_nodes_init(struct revoked_nodes *r, const char *directory)
{
    *r = (struct revoked_nodes){ .path = directory ? mem_printf("%s/files/revoked-nodes", directory) : NULL };
}

void revoked_nodes_done(struct revoked_nodes *r)
{
    buf_done(&r->keys);
    mem_free(r->path);
}

static err_t read_keys(const char *path, struct buf *ret, struct why *reterr)
{
    struct why reason = { "" };
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, FILE_BYTES_MAX, &text);

    if (e == ERR_NOT_FOUND)
        return ERR_OK;
    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    e = tls_revoked_parse_keys(str_make((const char *)text.p, text.n), ret, &reason);
    return e ? why(reterr, e, "%s: %s", path, reason.text) : ERR_OK;
}

err_t revoked_nodes_refresh(struct revoked_nodes *r, struct why *reterr)
{
    OWNED_BUF keys = { 0 };
    err_t e;

    if (!r->path)
        return ERR_OK;
    /* fs_changed does not report a file that was removed. */
    if (!fs_changed(r->path, &r->seen) && !r->error && (!r->keys.n || fs_exists(r->path)))
        return ERR_OK;
    e = read_keys(r->path, &keys, reterr);
    if (e && !r->error)
        log_event(LOG_ERROR, "revoked_nodes_refused", "reason=\"%s\" kept=\"the previously loaded keys\"",
                  reterr->text);
    r->error = e;
    if (e || slice_eq(buf_slice(&keys), buf_slice(&r->keys)))
        return e;
    buf_done(&r->keys);
    r->keys = keys;
    keys = (struct buf){ 0 };
    r->edition++;
    return ERR_OK;
}
