/* Users, groups, roles, policies and keys of IAM: a document each, under its kind and name. */
#include "common/invariant.h"
#include "controlplane/store/identity_watch.h"
#include "controlplane/store/store_private.h"

json_t *store_identities(struct store *s, const char *kind)
{
    json_t *all = json_object_get(s->identities, kind);

    if (all)
        return all;
    all = json_object();
    json_object_set_new(s->identities, kind, all);
    return all;
}

int64_t store_access_revision(const struct store *s)
{
    return s->access;
}

void store_watch_identities(struct store *s, void (*changed)(void *ctx, const char *kind, const char *name),
                            void *ctx)
{
    s->identity_changed = changed;
    s->identity_watcher = ctx;
}

void store_put_identity(struct store *s, const char *kind, const char *name, json_t *document)
{
    char *text = json_dumps(document, JSON_COMPACT);

    INVARIANT(s->in_transaction);
    if (s->identity_changed)
        s->identity_changed(s->identity_watcher, kind, name);
    store_run(s,
              "INSERT INTO identity VALUES (?,?,?) ON CONFLICT (kind, name) DO UPDATE SET"
              " document = excluded.document",
              "sss", kind, name, text);
    mem_free(text);
    json_object_set_new(store_identities(s, kind), name, document);
    s->access++;
}

void store_remove_identity(struct store *s, const char *kind, const char *name)
{
    INVARIANT(s->in_transaction);
    if (s->identity_changed)
        s->identity_changed(s->identity_watcher, kind, name);
    store_run(s, "DELETE FROM identity WHERE kind = ? AND name = ?", "ss", kind, name);
    json_object_del(store_identities(s, kind), name);
    s->access++;
}
