#include "agent/supervise/wanted_file.h"

#include <string.h>

#include "common/fs.h"
#include "common/log.h"
#include "common/mem.h"

/* An older agent does not maintain the journal of identities. After a rollback, it must replace such files
 * with any that klammd offers, so it is shown the lowest revision. */
static json_t *encode_stored(const struct wanted_process *w)
{
    json_t *o = wanted_encode(w);

    if (w->shares_identities) {
        json_object_set_new(o, "sharedFilesRevision", json_integer(w->files_revision));
        json_object_set_new(o, "filesRevision", json_integer(1));
    }
    if (w->objects) { /* an older agent refuses this kind, instead of starting it without its store */
        json_object_set_new(o, "objectStoreKind", json_string(w->kind));
        json_object_set_new(o, "kind", json_string("needs-a-newer-agent"));
    }
    return o;
}

/* What it says already is not written again: an agent that starts on a full disk looks after all it
 * has. */
err_t wanted_file_keep(const char *dir, const struct wanted_process *w, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/wanted.json", dir);
    json_t *o = encode_stored(w);
    char *text = json_dumps(o, JSON_INDENT(1));
    err_t e = fs_mkdirs(fs_posix(), dir, 0700);

    if (!e && !fs_has_content(fs_posix(), path, slice_make(text, strlen(text))))
        e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600);
    json_decref(o);
    mem_free(text);
    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static void load_one(const char *dir, void (*found)(void *ctx, struct wanted_process *w), void *ctx)
{
    OWNED_MEM char *path = mem_printf("%s/wanted.json", dir);
    OWNED_BUF text = { 0 };
    struct wanted_process w;
    struct why reason;
    json_t *o;
    err_t e;

    e = fs_read_all(fs_posix(), path, WANTED_BYTES_MAX, &text);
    if (e && e != ERR_NOT_FOUND)
        log_event(LOG_ERROR, "wanted_unreadable", "path=%s reason=\"%s\"", path, fs_error_text(e));
    if (e)
        return; /* made, but never wanted; and klammd says it again */
    o = json_loadb((char *)text.p, text.n, 0, NULL);
    if (json_object_get(o, "sharedFilesRevision"))
        json_object_set(o, "filesRevision", json_object_get(o, "sharedFilesRevision"));
    if (json_object_get(o, "objectStoreKind"))
        json_object_set(o, "kind", json_object_get(o, "objectStoreKind"));
    if (wanted_decode(o, &w, &reason))
        log_event(LOG_ERROR, "wanted_unreadable", "path=%s reason=\"%s\"", path, reason.text);
    else
        found(ctx, &w);
    json_decref(o);
}

err_t wanted_file_load_all(const char *data_dir, void (*found)(void *ctx, struct wanted_process *w),
                           void *ctx, struct why *reterr)
{
    OWNED_MEM char *root = mem_printf("%s/processes", data_dir);
    OWNED_MEM char *clusters = NULL;
    err_t e = fs_mkdirs(fs_posix(), root, 0700);

    if (!e)
        e = fs_list(root, &clusters);
    for (const char *c = clusters; !e && *c; c += strlen(c) + 1) {
        OWNED_MEM char *cluster = mem_printf("%s/%s", root, c);
        OWNED_MEM char *names = NULL;

        e = fs_list(cluster, &names);
        if (!e && !*names) /* its last process was removed, and then the agent died */
            e = fs_remove_tree(fs_posix(), cluster);
        for (const char *n = names; !e && *n; n += strlen(n) + 1) {
            OWNED_MEM char *dir = mem_printf("%s/%s", cluster, n);

            load_one(dir, found, ctx);
        }
    }
    return e ? why(reterr, e, "%s: %s", root, err_text(e)) : ERR_OK;
}
