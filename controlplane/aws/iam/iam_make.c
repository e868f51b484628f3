/* Users, groups, roles and instance profiles: made, read, renamed, deleted. */
#include "controlplane/aws/iam/iam_members.h"

#include "common/json.h"
#include "common/log.h"
#include "controlplane/store/trust/access_binding.h"

enum { SESSION_LEAST = 3600, SESSION_MOST = 43200, TRUST_MOST = 2048, DESCRIPTION_MOST = 1000 };

/* Whether a resource policy can name this kind of entity. */
static bool is_principal(const struct entity_kind *k)
{
    return k == &entity_user || k == &entity_role;
}

static void drop_stale_grants(struct call *c, const struct entity_kind *k, const json_t *document)
{
    access_drop_stale_grants(c->store, c->config->account_id, k->key, document, entity_id(c, k->prefix, 17));
}

/* --- making --- */

static void take_role(struct call *c, json_t *role)
{
    const char *trust = entity_document(c, "AssumeRolePolicyDocument", IAM_TRUST_POLICY),
               *description = entity_text(c, "Description", DESCRIPTION_MOST, false);

    if (trust && entity_size(trust) > TRUST_MOST)
        entity_full(c, "Cannot exceed quota for ACLSizePerRole: %d", TRUST_MOST);
    json_object_set_new(role, "trust", json_string(trust ? trust : ""));
    if (description && *description)
        json_object_set_new(role, "description", json_string(description));
    json_object_set_new(role, "session",
                        json_integer(entity_number(c, "MaxSessionDuration", SESSION_LEAST,
                                                   SESSION_MOST, SESSION_LEAST)));
}

static void take_boundary(struct call *c, json_t *document)
{
    const char *arn = entity_text(c, "PermissionsBoundary", 2048, false);

    if (!arn)
        return;
    if (!access_policy(c->store, c->config->account_id, arn))
        entity_missing(c, "Scope ARN: %s does not exist or is not attachable.", arn);
    json_object_set_new(document, "boundary", json_string(arn));
}

/* Takes `document` over. */
static void store_new(struct call *c, const struct entity_kind *k, json_t *document)
{
    store_begin(c->store);
    if (is_principal(k))
        drop_stale_grants(c, k, document);
    store_put_identity(c->store, k->key, entity_key(c, document), document);
    call_commit(c);
}

void iam_create(struct call *c, const struct entity_kind *k)
{
    const char *name = entity_name(c, entity_member(c, k, "Name"), k->name_most, true);
    json_auto_t *document =
        json_pack("{s:s, s:s, s:s, s:I}", "name", name ? name : "", "path", entity_path(c, "Path", "/"), "id",
                  entity_id(c, k->prefix, 17), "created", (json_int_t)c->now_ms);

    if (k->tags)
        json_object_set_new(document, "tags", tags_add(c, k->tags, NULL));
    if (k == &entity_role)
        take_role(c, document);
    if (k == &entity_role || k == &entity_user)
        take_boundary(c, document);
    entity_check_free(c, k, name);
    entity_check_quota(c, k);
    if (call_refused(c))
        return;
    store_new(c, k, json_incref(document));
    c->answer = json_pack("{s:o}", k->element, entity_told(c, k, document, true));
    log_event(LOG_INFO, "identity_created", "arn=%s", entity_arn(c, k, document));
}

/* --- reading --- */

void iam_get(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);

    if (document)
        c->answer = json_pack("{s:o}", k->element, entity_told(c, k, document, true));
}

void iam_list(struct call *c, const struct entity_kind *k)
{
    const char *prefix = entity_text(c, "PathPrefix", 512, false), **names;
    json_t *list = json_array();
    struct page page;
    size_t n;

    c->answer = json_pack("{s:o}", k->list, list);
    if (!entity_page(c, &page))
        return;
    names = entity_names(c, k->key, &n);
    for (size_t i = 0; i < n; i++) {
        const json_t *one = access_find(c->store, k->key, names[i]);

        if ((!prefix || strncmp(json_get_text(one, "path"), prefix, strlen(prefix)) == 0) &&
            page_take(&page, names[i]))
            json_array_append_new(list, entity_told(c, k, one, false));
    }
    entity_page_end(c, &page);
}

/* --- renaming --- */

/* Keys and memberships name users and groups: they go along. */
static void rename_in_keys(struct call *c, const char *old, const char *name)
{
    const char **ids;
    size_t n;

    ids = entity_names(c, "access-key", &n);
    for (size_t i = 0; i < n; i++) {
        const json_t *key = access_key(c->store, ids[i]);

        if (strcmp(json_get_text(key, "user"), old) == 0)
            store_put_identity(c->store, "access-key", ids[i],
                               document_with(key, json_pack("{s:s}", "user", name)));
    }
}

static void rename_in_users(struct call *c, const char *old, const char *name)
{
    const char **users;
    size_t n;

    users = entity_names(c, "user", &n);
    for (size_t i = 0; i < n; i++) {
        const json_t *user = access_find(c->store, "user", users[i]),
                     *groups = json_object_get(user, "groups");
        json_t *others;

        if (!members_list_has(groups, old))
            continue;
        others = entity_list_without(groups, old);
        json_array_append_new(others, json_string(name));
        store_put_identity(c->store, "user", users[i],
                           document_with(user, json_pack("{s:o}", "groups", others)));
    }
}

static void move(struct call *c, const struct entity_kind *k, const json_t *was, const char *name,
                 const char *path)
{
    OWNED_MEM char *old = access_name(json_get_text(was, "name"));
    OWNED_MEM char *key = access_name(name);
    json_t *document = document_with(was, json_pack("{s:s, s:s}", "name", name, "path", path));

    store_begin(c->store);
    if (k == &entity_user && !json_equal(was, document)) {
        drop_stale_grants(c, k, document);
        access_rebind(c->store, c->config->account_id, was, document);
    }
    if (strcmp(old, key) != 0) {
        store_remove_identity(c->store, k->key, old);
        if (k == &entity_user)
            rename_in_keys(c, old, key);
        else
            rename_in_users(c, old, key);
    }
    store_put_identity(c->store, k->key, key, document);
    call_commit(c);
}

void iam_update(struct call *c, const struct entity_kind *k)
{
    const json_t *was = entity_named(c, k);
    const char *member = arena_printf(c->arena, "New%sName", k->element),
               *name = entity_name(c, member, k->name_most, false),
               *path = entity_path(c, "NewPath", was ? json_get_text(was, "path") : "/");

    if (name && was && access_find(c->store, k->key, name) != was)
        entity_check_free(c, k, name);
    if (!call_refused(c))
        move(c, k, was, name ? name : json_get_text(was, "name"), path);
}

/* --- deleting --- */

/* Whether a document of `kind` has the name in its list `member`. */
static bool is_in_any(struct call *c, const char *kind, const char *member, const char *name)
{
    OWNED_MEM char *key = access_name(name);
    json_t *one;
    const char *other;

    json_object_foreach (store_identities(c->store, kind), other, one)
        if (members_list_has(json_object_get(one, member), key))
            return true;
    return false;
}

static void check_unused(struct call *c, const struct entity_kind *k, const json_t *document)
{
    const char *name = json_get_text(document, "name");

    if (json_array_size(json_object_get(document, "roles")) ||
        (k == &entity_role && is_in_any(c, "instance-profile", "roles", name)))
        entity_conflict(c, "Cannot delete entity, must remove roles from instance profile first.");
    else if (json_array_size(json_object_get(document, "attached")))
        entity_conflict(c, "Cannot delete entity, must detach all policies first.");
    else if (json_object_size(json_object_get(document, "inline")))
        entity_conflict(c, "Cannot delete entity, must delete policies first.");
    else if (k == &entity_user && iam_count_keys(c, entity_key(c, document)))
        entity_conflict(c, "Cannot delete entity, must delete access keys first.");
    else if (json_array_size(json_object_get(document, "groups")) ||
             (k == &entity_group && is_in_any(c, "user", "groups", name)))
        entity_conflict(c, "Cannot delete entity, must remove users from group first.");
}

void iam_delete(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    json_auto_t *removed = json_deep_copy(document);

    if (document)
        check_unused(c, k, document);
    if (call_refused(c))
        return;
    log_event(LOG_INFO, "identity_deleted", "arn=%s", entity_arn(c, k, document));
    store_begin(c->store);
    store_remove_identity(c->store, k->key, entity_key(c, removed));
    if (is_principal(k))
        access_unbind(c->store, c->config->account_id, k->key, removed);
    call_commit(c);
}
