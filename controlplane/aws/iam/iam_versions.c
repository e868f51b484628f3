/* Versions of a managed policy: at most five, of which one holds. */
#include "common/json.h"
#include "controlplane/aws/iam/iam_members.h"

enum { VERSIONS_MOST = 5 };

static json_t *versions_of(const json_t *policy)
{
    return json_object_get(policy, "versions");
}

static json_t *told(const json_t *policy, const char *id, bool whole)
{
    const json_t *version = json_object_get(versions_of(policy), id);
    json_t *o = json_pack("{s:s, s:b, s:o}", "VersionId", id, "IsDefaultVersion",
                          strcmp(id, json_get_text(policy, "default")) == 0, "CreateDate",
                          entity_time(json_integer_value(json_object_get(version, "created"))));

    if (whole)
        json_object_set_new(o, "Document", entity_escaped(json_get_text(version, "text")));
    return o;
}

/* The id that VersionId names; NULL: refused. */
static const char *named(struct call *c, const json_t *policy)
{
    const char *id = entity_text(c, "VersionId", 64, true);

    if (policy && id && !json_object_get(versions_of(policy), id))
        entity_missing(c, "Policy %s version %s does not exist or is not attachable.",
                       json_get_text(c->body, "PolicyArn"), id);
    return call_refused(c) ? NULL : id;
}

void iam_create_version(struct call *c, const struct entity_kind *k)
{
    const json_t *policy = iam_policy_named(c, true);
    const char *text = entity_document(c, "PolicyDocument", IAM_IDENTITY_POLICY), *id;
    bool as_default = iam_member_flag(c, "SetAsDefault");
    json_int_t next = json_get_int(policy, "next"), now = c->now_ms / 1000 * 1000;
    json_t *changed;

    iam_check_policy_size(c, text);
    if (json_object_size(versions_of(policy)) >= VERSIONS_MOST)
        entity_full(c,
                    "A managed policy can have up to %d versions. Before you create a new version, "
                    "you must delete an existing version.",
                    VERSIONS_MOST);
    if (call_refused(c))
        return;
    id = arena_printf(c->arena, "v%lld", (long long)next);
    changed = document_with(policy, json_pack("{s:I, s:I}", "next", next + 1, "updated", now));
    json_object_set_new(versions_of(changed), id,
                        json_pack("{s:s, s:I}", "text", text, "created", now));
    if (as_default)
        json_object_set_new(changed, "default", json_string(id));
    entity_put(c, k, changed);
    c->answer = json_pack("{s:o}", "PolicyVersion", told(changed, id, false));
}

void iam_get_version(struct call *c, const struct entity_kind *k)
{
    const json_t *policy = iam_policy_named(c, false);
    const char *id = named(c, policy);

    (void)k;
    if (id)
        c->answer = json_pack("{s:o}", "PolicyVersion", told(policy, id, true));
}

/* The newest first. */
void iam_list_versions(struct call *c, const struct entity_kind *k)
{
    const json_t *policy = iam_policy_named(c, false);
    json_t *list = json_array(), *version;
    const char *id;

    (void)k;
    c->answer = json_pack("{s:o, s:b}", "Versions", list, "IsTruncated", false);
    json_object_foreach (versions_of(policy), id, version)
        json_array_insert_new(list, 0, told(policy, id, false));
}

void iam_delete_version(struct call *c, const struct entity_kind *k)
{
    const json_t *policy = iam_policy_named(c, true);
    const char *id = named(c, policy);
    json_t *changed;

    if (id && strcmp(id, json_get_text(policy, "default")) == 0)
        entity_conflict(c, "Cannot delete the default version of a policy.");
    if (call_refused(c))
        return;
    changed = json_deep_copy(policy);
    json_object_del(versions_of(changed), id);
    entity_put(c, k, changed);
}

void iam_set_default(struct call *c, const struct entity_kind *k)
{
    const json_t *policy = iam_policy_named(c, true);
    const char *id = named(c, policy);

    if (id)
        entity_change(
            c, k, policy,
            json_pack("{s:s, s:I}", "default", id, "updated", (json_int_t)c->now_ms / 1000 * 1000));
}
