
#include "common/json.h"
#include "controlplane/aws/pca/pca.h"
#include "controlplane/call/new_policy.h"
#include "controlplane/call/tags.h"
#include "controlplane/spec/policy.h"

enum { PAGE_MAX = 1000 };

/* The page that the body asks for of an object's members, by their names. */
static json_t *page_of(struct call *c, const json_t *all,
                       json_t *(*tell)(const char *key, json_t *value))
{
    size_t n;
    const char **keys = document_list_keys(c, all, "", &n);
    json_t *list = json_array();
    struct page page;

    if (!document_page(c, "MaxResults", PAGE_MAX, "NextToken", "InvalidNextTokenException", &page))
        return list;
    for (size_t i = 0; i < n; i++)
        if (page_take(&page, keys[i]))
            json_array_append_new(list, tell(keys[i], json_object_get(all, keys[i])));
    page_end(c, &page);
    return list;
}

/* --- tags --- */

static const struct tag_rules tag_rules = {
    "Tags", "Key", "Value", 50, "InvalidTagException", "TooManyTagsException", "SerializationException",
    .reserved_message = "Tags starting with 'aws' are categorized as AWS internal tags and cannot be used "
                        "for tagging in ACM Private CA service.",
};

json_t *pca_read_first_tags(struct call *c)
{
    struct tag_rules rules = tag_rules;

    rules.too_many = NULL; /* CreateCertificateAuthority has no such error */
    return tags_add(c, &rules, NULL);
}

static json_t *tell_tag(const char *key, json_t *value)
{
    return json_pack("{s:s, s:O}", "Key", key, "Value", value);
}

void pca_list_tags(struct call *c)
{
    const char *arn = pca_find_kept(c, PCA_ARN);

    if (!arn)
        return;
    c->answer = json_object();
    json_object_set_new(c->answer, "Tags", page_of(c, tags_find(c, arn), tell_tag));
}

void pca_tag(struct call *c)
{
    tags_tag_document(c, &tag_rules, pca_find_kept(c, PCA_ARN));
}

void pca_untag(struct call *c)
{
    const char *arn = pca_find_kept(c, PCA_ARN);
    const json_t *given = json_object_get(c->body, "Tags");

    if (arn)
        tags_store(c, arn, tags_remove_matching(&tag_rules, tags_find(c, arn), given));
}

/* --- policy --- */

void pca_get_policy(struct call *c)
{
    const char *arn = pca_find_kept(c, "ResourceArn");
    json_t *policy = arn ? json_object_get(document_find(c, arn), "policy") : NULL;

    if (arn && !policy)
        target_refuse(c, "ResourceNotFoundException",
                      "Could not find policy for specified resource.");
    if (policy)
        c->answer = json_pack("{s:O}", "Policy", policy);
}

void pca_put_policy(struct call *c)
{
    const char *arn = pca_find_kept(c, "ResourceArn"), *policy = json_get_text_or_empty(c->body, "Policy");
    struct refusal refusal = { 0 };
    struct why reason;

    if (!policy_check(policy, &refusal))
        target_refuse(c, "InvalidPolicyException", "InvalidPolicy: %s", refusal.why.text);
    else if (!(policy = new_policy_accept(c, policy, IAM_RESOURCE_POLICY, &reason)))
        target_refuse(c, "InvalidPolicyException", "InvalidPolicy: %s", reason.text);
    if (!call_refused(c))
        pca_change(c, arn, json_pack("{s:s}", "policy", policy));
}

void pca_delete_policy(struct call *c)
{
    const char *arn = pca_find_kept(c, "ResourceArn");

    if (arn && json_object_get(document_find(c, arn), "policy"))
        document_put(c, arn, document_copy_without(document_find(c, arn), "policy"));
}

/* --- permissions --- */

/* Of the body: who, and for which account; NULL: refused. */
static const char *permission_named(struct call *c)
{
    const char *principal = target_text(c, "Principal", true),
               *account = target_text(c, "SourceAccount", false);

    if (principal && strcmp(principal, "acm.amazonaws.com") != 0)
        target_bad(c, "Principal: the only valid value is acm.amazonaws.com.");
    return call_refused(c) ? NULL
                           : arena_printf(c->arena, "%s %s", principal,
                                          account ? account : c->config->account_id);
}

static void check_actions(struct call *c)
{
    const json_t *actions = json_object_get(c->body, "Actions");

    if (json_array_size(actions) != 3 || !members_list_has(actions, "IssueCertificate") ||
        !members_list_has(actions, "GetCertificate") || !members_list_has(actions, "ListPermissions"))
        target_bad(c,
                   "Permissions must contain all three actions [IssueCertificate, GetCertificate, "
                   "ListPermissions] for ACM to perform renewals.");
}

static void put_permissions(struct call *c, const char *arn, json_t *permissions)
{
    pca_change(c, arn, json_pack("{s:o}", "permissions", permissions));
}

void pca_create_permission(struct call *c)
{
    const char *arn = pca_find_kept(c, PCA_ARN), *name = permission_named(c);
    const json_t *old = arn ? json_object_get(document_find(c, arn), "permissions") : NULL;
    json_t *permissions;

    check_actions(c);
    if (name && json_object_get(old, name))
        target_refuse(c, "PermissionAlreadyExistsException",
                      "The designated permission has already been given to the user.");
    if (call_refused(c))
        return;
    permissions = old ? json_deep_copy(old) : json_object();
    json_object_set_new(permissions, name,
                        json_pack("{s:s, s:o, s:s, s:s, s:O}", PCA_ARN, arn, "CreatedAt",
                                  target_seconds(c->now_ms), "Principal", "acm.amazonaws.com",
                                  "SourceAccount", strchr(name, ' ') + 1, "Actions",
                                  json_object_get(c->body, "Actions")));
    put_permissions(c, arn, permissions);
}

static json_t *tell_permission(const char *key, json_t *value)
{
    (void)key;
    return json_incref(value);
}

void pca_list_permissions(struct call *c)
{
    const char *arn = pca_find_kept(c, PCA_ARN);

    if (!arn)
        return;
    c->answer = json_object();
    json_object_set_new(
        c->answer, "Permissions",
        page_of(c, json_object_get(document_find(c, arn), "permissions"), tell_permission));
}

void pca_delete_permission(struct call *c)
{
    const char *arn = pca_find_kept(c, PCA_ARN), *name = permission_named(c);
    const json_t *old = arn ? json_object_get(document_find(c, arn), "permissions") : NULL;

    if (name && arn && !json_object_get(old, name))
        target_refuse(c, "ResourceNotFoundException",
                      "Could not find a Permission for specified CA.");
    if (!call_refused(c))
        put_permissions(c, arn, document_copy_without(old, name));
}
