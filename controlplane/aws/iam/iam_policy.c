/* Managed policies: made, read, listed, deleted. */
#include "controlplane/aws/iam/iam_members.h"

#include "common/json.h"
#include "common/log.h"

enum { SIZE_MOST = 6144, DESCRIPTION_MOST = 1000, ARN_MOST = 2048 };

static bool is_of_aws(const char *arn)
{
    return strncmp(arn, "arn:aws:iam::aws:", 17) == 0;
}

const json_t *iam_policy_named(struct call *c, bool own)
{
    const char *arn = entity_text(c, "PolicyArn", ARN_MOST, true);
    const json_t *policy = arn ? access_policy(c->store, c->config->account_id, arn) : NULL;

    if (arn && strncmp(arn, "arn:", 4) != 0)
        entity_refuse(c, 400, "InvalidInput", "ARN %.200s is not valid.", arn);
    else if (arn && own && is_of_aws(arn))
        entity_refuse(c, 403, "AccessDenied",
                      "Cannot perform the operation on %s, because it is an AWS managed policy.", arn);
    else if (arn && !policy)
        entity_missing(c, "Policy %s was not found.", arn);
    return call_refused(c) ? NULL : policy;
}

/* --- telling --- */

static unsigned count(struct call *c, const char *arn, bool boundary)
{
    static const char *const kinds[] = { "user", "group", "role" };
    unsigned n = 0;
    const char *name;
    json_t *one;

    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++)
        json_object_foreach (store_identities(c->store, kinds[i]), name, one) {
            const char *set = json_get_text(one, "boundary");

            n += boundary ? set && strcmp(set, arn) == 0
                          : members_list_has(json_object_get(one, "attached"), arn);
        }
    return n;
}

static const char *arn_of(struct call *c, const json_t *policy)
{
    const char *name = json_get_text(policy, "name");

    return access_managed(name) == policy
               ? arena_printf(c->arena, "arn:aws:iam::aws:policy%s%s", json_get_text(policy, "path"), name)
               : entity_arn(c, &entity_policy, policy);
}

static json_t *told(struct call *c, const json_t *policy, bool whole)
{
    const char *arn = arn_of(c, policy);
    const json_t *tags = json_object_get(policy, "tags");
    json_t *o = json_pack("{s:O, s:O*, s:s, s:O, s:O, s:i, s:i, s:b, s:o, s:o}", "PolicyName",
                          json_object_get(policy, "name"), "PolicyId", json_object_get(policy, "id"), "Arn",
                          arn, "Path", json_object_get(policy, "path"), "DefaultVersionId",
                          json_object_get(policy, "default"), "AttachmentCount", (int)count(c, arn, false),
                          "PermissionsBoundaryUsageCount", (int)count(c, arn, true), "IsAttachable", 1,
                          "CreateDate", entity_time(json_get_int(policy, "created")), "UpdateDate",
                          entity_time(json_get_int(policy, "updated")));

    if (whole)
        json_object_set(o, "Description", json_object_get(policy, "description"));
    if (whole && json_object_size(tags))
        json_object_set_new(o, "Tags", tags_list(entity_policy.tags, tags));
    return o;
}

void iam_get_policy(struct call *c, const struct entity_kind *k)
{
    const json_t *policy = iam_policy_named(c, false);

    (void)k;
    if (policy)
        c->answer = json_pack("{s:o}", "Policy", told(c, policy, true));
}

/* --- listing --- */

struct policy_filter {
    const char *path; /* a prefix; NULL: any */
    json_t *arns;     /* the policies to list, as keys; NULL: all */
};

/* Returns a new object whose keys are the ARNs of the permissions boundaries, or of the attached policies. */
static json_t *find_used(struct call *c, bool as_boundary)
{
    static const char *const kinds[] = { "user", "group", "role" };
    json_t *arns = json_object(), *one, *arn;
    const char *name;
    size_t at;

    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++)
        json_object_foreach (store_identities(c->store, kinds[i]), name, one) {
            if (as_boundary && json_get_text(one, "boundary"))
                json_object_set_new(arns, json_get_text(one, "boundary"), json_true());
            json_array_foreach (as_boundary ? NULL : json_object_get(one, "attached"), at, arn)
                json_object_set_new(arns, json_string_value(arn), json_true());
        }
    return arns;
}

static void list_one(struct call *c, const struct policy_filter *filter, struct page *page, const char *key,
                     const json_t *policy)
{
    if (filter->path && strncmp(json_get_text(policy, "path"), filter->path, strlen(filter->path)) != 0)
        return;
    if (filter->arns && !json_object_get(filter->arns, arn_of(c, policy)))
        return;
    if (page_take(page, key))
        json_array_append_new(json_object_get(c->answer, "Policies"), told(c, policy, false));
}

void iam_list_policies(struct call *c, const struct entity_kind *k)
{
    static const char *const scopes[] = { "All", "AWS", "Local", NULL };
    const char *scope = iam_member_choice(c, "Scope", scopes), *usage = iam_member_usage(c), **names, *name;
    bool as_boundary = strcmp(usage, "PermissionsBoundary") == 0,
         only_attached = iam_member_flag(c, "OnlyAttached");
    struct policy_filter filter = { .path = entity_text(c, "PathPrefix", 512, false) };
    struct page page;
    size_t n;

    if (!entity_page(c, &page))
        return;
    if (*usage || only_attached)
        filter.arns = find_used(c, as_boundary);
    c->answer = json_pack("{s:[]}", "Policies");
    for (unsigned i = 0; (name = access_managed_name(i)) && strcmp(scope, "Local") != 0;
         i++) /* keys of AWS's own stand before all others: names have no blanks */
        list_one(c, &filter, &page, arena_printf(c->arena, " %s", name), access_managed(name));
    names = entity_names(c, k->key, &n);
    for (size_t i = 0; i < n && strcmp(scope, "AWS") != 0; i++)
        list_one(c, &filter, &page, names[i], access_find(c->store, k->key, names[i]));
    entity_page_end(c, &page);
    json_decref(filter.arns);
}

/* --- making and deleting --- */

void iam_check_policy_size(struct call *c, const char *text)
{
    if (text && entity_size(text) > SIZE_MOST)
        entity_full(c, "Cannot exceed quota for PolicySize: %d", SIZE_MOST);
}

void iam_create_policy(struct call *c, const struct entity_kind *k)
{
    const char *name = entity_name(c, "PolicyName", k->name_most, true),
               *text = entity_document(c, "PolicyDocument", IAM_IDENTITY_POLICY),
               *description = entity_text(c, "Description", DESCRIPTION_MOST, false),
               *path = entity_path(c, "Path", "/");
    json_t *tags = tags_add(c, k->tags, NULL), *policy;
    json_int_t now = c->now_ms / 1000 * 1000;

    iam_check_policy_size(c, text);
    entity_check_free(c, k, name);
    entity_check_quota(c, k);
    if (call_refused(c)) {
        json_decref(tags);
        return;
    }
    policy = json_pack("{s:s, s:s, s:s, s:s*, s:I, s:I, s:o, s:s, s:i, s:{s:{s:s, s:I}}}", "name",
                       name, "path", path, "id", entity_id(c, k->prefix, 17), "description",
                       description, "created", now, "updated", now, "tags", tags, "default", "v1",
                       "next", 2, "versions", "v1", "text", text, "created", now);
    entity_put(c, k, policy);
    c->answer = json_pack("{s:o}", "Policy", told(c, policy, true));
    log_event(LOG_INFO, "identity_created", "arn=%s", arn_of(c, policy));
}

void iam_delete_policy(struct call *c, const struct entity_kind *k)
{
    const json_t *policy = iam_policy_named(c, true);
    const char *arn = policy ? arn_of(c, policy) : NULL;
    OWNED_MEM char *key = policy ? access_name(json_get_text(policy, "name")) : NULL;

    if (!policy)
        return;
    if (count(c, arn, false) || count(c, arn, true))
        entity_conflict(c, "Cannot delete a policy attached to entities.");
    else if (json_object_size(json_object_get(policy, "versions")) > 1)
        entity_conflict(c, "This policy has more than one version. Before you delete a policy, you "
                           "must delete the policy's versions. The default version is deleted with "
                           "the policy.");
    if (call_refused(c))
        return;
    log_event(LOG_INFO, "identity_deleted", "arn=%s", arn);
    store_begin(c->store);
    store_remove_identity(c->store, k->key, key);
    call_commit(c);
}
