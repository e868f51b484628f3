/* Managed policies of users, groups and roles, and the boundaries of users and roles. */
#include "common/json.h"
#include "controlplane/aws/iam/iam_members.h"
#include "controlplane/call/documents.h"

enum { ATTACHED_MOST = 10, ARN_MOST = 2048 };

static const json_t *attached_of(const json_t *document)
{
    return json_object_get(document, "attached");
}

static const char *policy_arn(struct call *c, const char *member)
{
    const char *arn = entity_text(c, member, ARN_MOST, true);

    if (arn && strncmp(arn, "arn:", 4) != 0)
        entity_refuse(c, 400, "InvalidInput", "ARN %.200s is not valid.", arn);
    return call_refused(c) ? NULL : arn;
}

void iam_attach(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    const char *arn = policy_arn(c, "PolicyArn");

    if (arn && !access_policy(c->store, c->config->account_id, arn))
        entity_missing(c, "Policy %s does not exist or is not attachable.", arn);
    if (arn && !members_list_has(attached_of(document), arn) &&
        json_array_size(attached_of(document)) >= ATTACHED_MOST)
        entity_full(c, "Cannot exceed quota for PoliciesPer%s: %d", k->element, ATTACHED_MOST);
    if (!call_refused(c))
        entity_change(c, k, document,
                      json_pack("{s:o}", "attached", entity_list_with(attached_of(document), arn)));
}

void iam_detach(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    const char *arn = policy_arn(c, "PolicyArn");

    if (arn && !members_list_has(attached_of(document), arn))
        entity_missing(c, "Policy %s was not found.", arn);
    if (!call_refused(c))
        entity_change(
            c, k, document,
            json_pack("{s:o}", "attached", entity_list_without(attached_of(document), arn)));
}

void iam_list_attached(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k), *arn;
    const char *prefix = entity_text(c, "PathPrefix", 512, false);
    json_t *list = json_array();
    size_t i;

    c->answer = json_pack("{s:o, s:b}", "AttachedPolicies", list, "IsTruncated", false);
    json_array_foreach(attached_of(document), i, arn)
    {
        const json_t *policy =
            access_policy(c->store, c->config->account_id, json_string_value(arn));

        if (!prefix || strncmp(json_get_text(policy, "path"), prefix, strlen(prefix)) == 0)
            json_array_append_new(list,
                                  json_pack("{s:O, s:O}", "PolicyName",
                                            json_object_get(policy, "name"), "PolicyArn", arn));
    }
}

/* --- boundaries --- */

void iam_put_boundary(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    const char *arn = policy_arn(c, "PermissionsBoundary");

    if (arn && !access_policy(c->store, c->config->account_id, arn))
        entity_missing(c, "Scope ARN: %s does not exist or is not attachable.", arn);
    if (!call_refused(c))
        entity_change(c, k, document, json_pack("{s:s}", "boundary", arn));
}

void iam_delete_boundary(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);

    if (!document)
        return;
    if (!json_get_text(document, "boundary")) {
        entity_missing(c, "The %s with name %s does not have a permissions boundary.", k->key,
                       json_get_text(document, "name"));
        return;
    }
    entity_put(c, k, document_copy_without(document, "boundary"));
}

/* --- the other way round --- */

struct entity_filter {
    const char *kind, *usage; /* "": any */
    const char *path;         /* a prefix; NULL: any */
};

static bool uses(const json_t *document, const char *arn, const char *usage)
{
    const char *boundary = json_get_text(document, "boundary");

    return (strcmp(usage, "PermissionsBoundary") != 0 && members_list_has(attached_of(document), arn)) ||
           (strcmp(usage, "PermissionsPolicy") != 0 && boundary && strcmp(boundary, arn) == 0);
}

static json_t *users_of_policy(struct call *c, const struct entity_kind *k, const char *arn,
                               const struct entity_filter *filter)
{
    const char **names;
    json_t *list = json_array();
    size_t n;

    names = entity_names(c, k->key, &n);
    for (size_t i = 0; i < n && (!*filter->kind || strcmp(filter->kind, k->element) == 0); i++) {
        const json_t *one = access_find(c->store, k->key, names[i]);

        if (uses(one, arn, filter->usage) &&
            (!filter->path || strncmp(json_get_text(one, "path"), filter->path, strlen(filter->path)) == 0))
            json_array_append_new(list,
                                  json_pack("{s:O, s:O}", entity_member(c, k, "Name"),
                                            json_object_get(one, "name"), entity_member(c, k, "Id"),
                                            json_object_get(one, "id")));
    }
    return list;
}

void iam_list_entities(struct call *c, const struct entity_kind *k)
{
    static const char *const kinds[] = {
        "User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy", NULL
    };
    const char *arn = policy_arn(c, "PolicyArn");
    struct entity_filter filter = { iam_member_choice(c, "EntityFilter", kinds), iam_member_usage(c),
                                    entity_text(c, "PathPrefix", 512, false) };

    (void)k;
    if (arn && !access_policy(c->store, c->config->account_id, arn))
        entity_missing(c, "Policy %s was not found.", arn);
    if (!call_refused(c))
        c->answer = json_pack("{s:o, s:o, s:o, s:b}", "PolicyGroups",
                              users_of_policy(c, &entity_group, arn, &filter), "PolicyUsers",
                              users_of_policy(c, &entity_user, arn, &filter), "PolicyRoles",
                              users_of_policy(c, &entity_role, arn, &filter), "IsTruncated", false);
}
