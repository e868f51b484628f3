#include "controlplane/fleet/revocations/grants.h"

#include <stdio.h>
#include <string.h>

#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/security/admission.h"
#include "controlplane/store/event.h"
#include "controlplane/store/scram_users.h"

struct walk {
    void (*visit)(void *ctx, const struct grant *g);
    void *ctx;
};

static void visit_identities(struct store *s, const struct walk *w)
{
    const char *id;
    json_t *document;

    json_object_foreach (store_identities(s, "access-key"), id, document)
        if (json_is_true(json_object_get(document, "active")))
            w->visit(w->ctx, &(struct grant){ GRANT_ACCESS_KEY, id, id, NULL });
    json_object_foreach (store_identities(s, "user"), id, document)
        w->visit(w->ctx, &(struct grant){ GRANT_USER, json_get_text_or_empty(document, "id"), id, NULL });
    json_object_foreach (store_identities(s, "role"), id, document)
        w->visit(w->ctx, &(struct grant){ GRANT_ROLE, json_get_text_or_empty(document, "id"), id, NULL });
}

static void visit_resources(struct store *s, const struct walk *w)
{
    const char *id;
    json_t *document;

    json_object_foreach (store_documents(s, DOCUMENT_AUTHORITY), id, document)
        if (json_has_text(document, "state", "ACTIVE"))
            w->visit(w->ctx, &(struct grant){ GRANT_AUTHORITY, id, id, NULL });
    json_object_foreach (store_documents(s, DOCUMENT_VPC_CONNECTION), id, document)
        if (!json_get_bool(document, "rejected"))
            w->visit(w->ctx, &(struct grant){ GRANT_VPC_CONNECTION, id, id, NULL });
}

/* A verifier is sealed once, with a random nonce, so the sealed text identifies the password. */
static void visit_scram_users(struct store *s, const struct cluster *c, const struct walk *w)
{
    const char *key;
    json_t *entry;

    json_object_foreach (scram_users_stored(s, c), key, entry)
        if (*json_get_text_or_empty(entry, "sealed"))
            w->visit(w->ctx,
                     &(struct grant){ GRANT_SCRAM_USER, json_get_text_or_empty(entry, "sealed"), key, c });
}

void grants_each(struct store *s, void (*visit)(void *ctx, const struct grant *g), void *ctx)
{
    const struct walk w = { visit, ctx };

    visit_identities(s, &w);
    visit_resources(s, &w);
    list_each (node, store_clusters(s))
        visit_scram_users(s, list_item(node, struct cluster, node), &w);
}

static json_t *with_member(json_t *documents, const char *id, const char *member, json_t *value)
{
    json_t *copy = json_deep_copy(json_object_get(documents, id));

    json_object_set_new(copy, member, value);
    return copy;
}

static void remove_user(struct store *s, const char *user)
{
    json_t *keys = json_array(), *item;
    const char *id;
    size_t i;

    json_object_foreach (store_identities(s, "access-key"), id, item)
        if (strcmp(json_get_text_or_empty(item, "user"), user) == 0)
            json_array_append_new(keys, json_string(id));
    json_array_foreach (keys, i, item)
        store_remove_identity(s, "access-key", json_string_value(item));
    json_decref(keys);
    store_remove_identity(s, "user", user);
}

static void remove_scram_user(struct store *s, const struct grant *g)
{
    json_t *entries = json_copy(scram_users_stored(s, g->cluster));
    const char *name = json_get_text_or_empty(json_object_get(entries, g->id), "name");

    store_put_event(
        s, g->cluster->arn, "USER_DELETED", json_pack("{s:s}", "username", name),
        "User %s was deleted after a restore, because the password in the backup had been revoked.",
        name);
    json_object_del(entries, g->id);
    store_put_document(s, DOCUMENT_SCRAM_USERS, g->cluster->uuid, entries);
}

void grant_revoke(struct store *s, const struct grant *g)
{
    static const char *const kinds[] = {
        "access-key", "user", "role", "scram-user", "client-ca", "vpc-connection",
    };

    log_event(LOG_WARN, "revoked_after_restore", "kind=%s id=\"%s\"", kinds[g->kind], g->id);
    switch (g->kind) {
    case GRANT_ACCESS_KEY:
        store_put_identity(
            s, "access-key", g->id,
            with_member(store_identities(s, "access-key"), g->id, "active", json_false()));
        break;
    case GRANT_USER:
        remove_user(s, g->id);
        break;
    case GRANT_ROLE:
        store_remove_identity(s, "role", g->id);
        break;
    case GRANT_SCRAM_USER:
        remove_scram_user(s, g);
        break;
    case GRANT_AUTHORITY:
        store_put_document(
            s, DOCUMENT_AUTHORITY, g->id,
            with_member(store_documents(s, DOCUMENT_AUTHORITY), g->id, "state", json_string("DISABLED")));
        break;
    case GRANT_VPC_CONNECTION:
        store_put_document(
            s, DOCUMENT_VPC_CONNECTION, g->id,
            with_member(store_documents(s, DOCUMENT_VPC_CONNECTION), g->id, "rejected", json_true()));
        break;
    }
}
