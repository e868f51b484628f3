#include "controlplane/store/trust/access_binding.h"

#include "common/json.h"
#include "common/log.h"
#include "controlplane/store/access.h"

struct mapping {
    access_principal_fn map;
    void *ctx;
    bool changed;
};

/* Replaces the principals that refer to one user or role. */
struct replacement {
    const char *name;
    char *arn;
    char *session_prefix; /* "arn:aws:sts::ACCOUNT:assumed-role/NAME/"; NULL for a user */
    const char *with;
    bool only_grants;
};

/* Several policy elements hold either one item or an array of items. */
static size_t count_items(const json_t *v)
{
    return json_is_array(v) ? json_array_size(v) : v != NULL;
}

static json_t *get_item(json_t *v, size_t i)
{
    return json_is_array(v) ? json_array_get(v, i) : v;
}

static void map_element(struct mapping *m, const json_t *element, bool grants)
{
    json_t *entries = json_object_get(element, "AWS");

    for (size_t i = 0; i < count_items(entries); i++) {
        json_t *entry = get_item(entries, i);
        const char *principal = json_string_value(entry);
        OWNED_MEM char *text = principal ? m->map(m->ctx, principal, grants) : NULL;

        if (text && json_string_set(entry, text) == 0)
            m->changed = true;
    }
}

char *access_map_principals(const char *policy, access_principal_fn map, void *ctx)
{
    json_t *document = json_loads(policy, 0, NULL), *statements = json_object_get(document, "Statement");
    struct mapping m = { .map = map, .ctx = ctx };
    char *ret;

    for (size_t i = 0; i < count_items(statements); i++) {
        const json_t *statement = get_item(statements, i);
        bool deny = str_is(str_of(json_get_text(statement, "Effect")), "Deny");

        map_element(&m, json_object_get(statement, "Principal"), !deny);
        map_element(&m, json_object_get(statement, "NotPrincipal"), deny);
    }
    ret = m.changed ? json_dumps(document, JSON_COMPACT) : NULL;
    json_decref(document);
    return ret;
}

static char *replace_principal(void *ctx, const char *principal, bool grants)
{
    const struct replacement *r = ctx;
    size_t n = r->session_prefix ? strlen(r->session_prefix) : 0;

    if (r->only_grants && !grants)
        return NULL;
    if (strcmp(principal, r->arn) == 0)
        return mem_strdup(r->with);
    if (n && strncmp(principal, r->session_prefix, n) == 0)
        return mem_printf("%s:%s", r->with, principal + n);
    return NULL;
}

/* Returns the new text of the policy of `owner`, or NULL if it does not change. */
static char *rewrite_policy(const char *policy, const char *owner, struct replacement *r)
{
    char *text;

    /* Most policies need no parsing. Only a \u escape can hide the characters of a name. */
    if (!policy || (!strstr(policy, r->name) && !strstr(policy, "\\u")))
        return NULL;
    text = access_map_principals(policy, replace_principal, r);
    if (text)
        log_event(LOG_INFO, "policy_principal_replaced", "resource=%s principal=%s replacement=%s", owner,
                  r->arn, r->with);
    return text;
}

/* Stored documents are never changed in place. */
static json_t *copy_with(const json_t *document, const char *member, const char *text)
{
    json_t *copy = json_deep_copy(document);

    json_object_set_new(copy, member, json_string(text));
    return copy;
}

/* Replacing the value of an existing member does not disturb the iteration over a JSON object. */
static void rewrite_policies(struct store *s, struct replacement *r)
{
    json_t *document;
    const char *key;

    json_object_foreach (store_identities(s, "role"), key, document) {
        OWNED_MEM char *text =
            rewrite_policy(json_get_text(document, "trust"), json_get_text(document, "name"), r);

        if (text)
            store_put_identity(s, "role", key, copy_with(document, "trust", text));
    }
    for (size_t i = 0; i < ARRAY_LEN(access_policy_kinds); i++)
        json_object_foreach (store_documents(s, access_policy_kinds[i]), key, document) {
            OWNED_MEM char *text = rewrite_policy(json_get_text(document, "policy"), key, r);

            if (text)
                store_put_document(s, access_policy_kinds[i], key, copy_with(document, "policy", text));
        }
    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);
        OWNED_MEM char *text = rewrite_policy(c->policy, c->arn, r);

        if (text) {
            store_set_text(&c->policy, text);
            store_put_cluster(s, c);
        }
    }
}

static void replace_entity(struct store *s, const char *account, const char *kind, const json_t *entity,
                           const char *with, bool only_grants)
{
    struct replacement r = { .name = json_get_text(entity, "name"),
                             .arn = access_arn(account, kind, entity),
                             .with = with,
                             .only_grants = only_grants };

    if (strcmp(kind, "role") == 0)
        r.session_prefix = mem_printf("arn:aws:sts::%s:assumed-role/%s/", account, r.name);
    rewrite_policies(s, &r);
    mem_free(r.session_prefix);
    mem_free(r.arn);
}

void access_unbind(struct store *s, const char *account, const char *kind, const json_t *entity)
{
    replace_entity(s, account, kind, entity, json_get_text(entity, "id"), false);
}

void access_rebind(struct store *s, const char *account, const json_t *old_user, const json_t *new_user)
{
    OWNED_MEM char *arn = access_arn(account, "user", new_user);

    replace_entity(s, account, "user", old_user, arn, false);
}

void access_drop_stale_grants(struct store *s, const char *account, const char *kind, const json_t *entity,
                              const char *unused_id)
{
    replace_entity(s, account, kind, entity, unused_id, true);
}
