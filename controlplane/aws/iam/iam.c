/* The table of supported IAM actions. */
#include "controlplane/aws/iam/iam.h"

#include "common/json.h"
#include "controlplane/call/caller.h"

/* --- what klamm's users have none of --- */

static void none(struct call *c, const char *member)
{
    c->answer = json_pack("{s:[], s:b}", member, "IsTruncated", 0);
}

static void list_ssh_keys(struct call *c, const struct entity_kind *k)
{
    if (entity_named(c, k))
        none(c, "SSHPublicKeys");
}

static void list_certificates(struct call *c, const struct entity_kind *k)
{
    if (entity_named(c, k))
        none(c, "Certificates");
}

static void list_devices(struct call *c, const struct entity_kind *k)
{
    if (!json_get_text(c->body, "UserName") || entity_named(c, k))
        none(c, "MFADevices");
}

static void list_virtual_devices(struct call *c, const struct entity_kind *k)
{
    (void)k;
    none(c, "VirtualMFADevices");
}

static void list_service_credentials(struct call *c, const struct entity_kind *k)
{
    if (!json_get_text(c->body, "UserName") || entity_named(c, k))
        none(c, "ServiceSpecificCredentials");
}

static void list_account_aliases(struct call *c, const struct entity_kind *k)
{
    (void)k;
    none(c, "AccountAliases");
}

static void no_login_profile(struct call *c, const struct entity_kind *k)
{
    const json_t *user = entity_named(c, k);

    if (user)
        entity_missing(c, "Login Profile for User %s cannot be found.", json_get_text(user, "name"));
}

/* --- users whom no document describes --- */

/* Who calls, when no name is given. The keys of klammd.yaml are users of the key's own name. */
static void get_user(struct call *c, const struct entity_kind *k)
{
    const char *name = json_get_text(c->body, "UserName");
    const char *key = name ? name : arena_text(c->arena, c->access_key);

    if (!name && c->caller->user) {
        c->answer = json_pack("{s:o}", "User", entity_told(c, k, c->caller->user, true));
    } else if (config_secret(c->config, str_of(key))) {
        c->answer =
            json_pack("{s:{s:s, s:s, s:s, s:s}}", "User", "Path", "/", "UserName", key, "Arn",
                      arena_printf(c->arena, "arn:aws:iam::%s:user/%s", c->config->account_id, key),
                      "UserId", key);
    } else if (!name) {
        entity_invalid(c, "Must specify userName when calling with non-User credentials");
    } else {
        iam_get(c, k);
    }
}

/* --- the table --- */

static const struct action {
    const char *name;
    iam_fn handle;
    const struct entity_kind *kind;
} actions[] = {
    { "CreateUser", iam_create, &entity_user },
    { "CreateGroup", iam_create, &entity_group },
    { "CreateRole", iam_create, &entity_role },
    { "CreateInstanceProfile", iam_create, &entity_profile },
    { "CreatePolicy", iam_create_policy, &entity_policy },
    { "GetUser", get_user, &entity_user },
    { "GetGroup", iam_get_group, &entity_group },
    { "GetRole", iam_get, &entity_role },
    { "GetInstanceProfile", iam_get, &entity_profile },
    { "ListUsers", iam_list, &entity_user },
    { "ListGroups", iam_list, &entity_group },
    { "ListRoles", iam_list, &entity_role },
    { "ListInstanceProfiles", iam_list, &entity_profile },
    { "ListPolicies", iam_list_policies, &entity_policy },
    { "UpdateUser", iam_update, &entity_user },
    { "UpdateGroup", iam_update, &entity_group },
    { "UpdateRole", iam_update_role, &entity_role },
    { "UpdateRoleDescription", iam_update_description, &entity_role },
    { "UpdateAssumeRolePolicy", iam_update_trust, &entity_role },
    { "DeleteUser", iam_delete, &entity_user },
    { "DeleteGroup", iam_delete, &entity_group },
    { "DeleteRole", iam_delete, &entity_role },
    { "DeleteInstanceProfile", iam_delete, &entity_profile },
    { "AddUserToGroup", iam_add_user, &entity_group },
    { "RemoveUserFromGroup", iam_remove_user, &entity_group },
    { "ListGroupsForUser", iam_list_groups_of_user, &entity_user },
    { "AddRoleToInstanceProfile", iam_add_role, &entity_profile },
    { "RemoveRoleFromInstanceProfile", iam_remove_role, &entity_profile },
    { "ListInstanceProfilesForRole", iam_list_profiles_of_role, &entity_role },
    { "PutUserPolicy", iam_put_inline, &entity_user },
    { "PutGroupPolicy", iam_put_inline, &entity_group },
    { "PutRolePolicy", iam_put_inline, &entity_role },
    { "GetUserPolicy", iam_get_inline, &entity_user },
    { "GetGroupPolicy", iam_get_inline, &entity_group },
    { "GetRolePolicy", iam_get_inline, &entity_role },
    { "DeleteUserPolicy", iam_delete_inline, &entity_user },
    { "DeleteGroupPolicy", iam_delete_inline, &entity_group },
    { "DeleteRolePolicy", iam_delete_inline, &entity_role },
    { "ListUserPolicies", iam_list_inline, &entity_user },
    { "ListGroupPolicies", iam_list_inline, &entity_group },
    { "ListRolePolicies", iam_list_inline, &entity_role },
    { "AttachUserPolicy", iam_attach, &entity_user },
    { "AttachGroupPolicy", iam_attach, &entity_group },
    { "AttachRolePolicy", iam_attach, &entity_role },
    { "DetachUserPolicy", iam_detach, &entity_user },
    { "DetachGroupPolicy", iam_detach, &entity_group },
    { "DetachRolePolicy", iam_detach, &entity_role },
    { "ListAttachedUserPolicies", iam_list_attached, &entity_user },
    { "ListAttachedGroupPolicies", iam_list_attached, &entity_group },
    { "ListAttachedRolePolicies", iam_list_attached, &entity_role },
    { "PutUserPermissionsBoundary", iam_put_boundary, &entity_user },
    { "PutRolePermissionsBoundary", iam_put_boundary, &entity_role },
    { "DeleteUserPermissionsBoundary", iam_delete_boundary, &entity_user },
    { "DeleteRolePermissionsBoundary", iam_delete_boundary, &entity_role },
    { "ListEntitiesForPolicy", iam_list_entities, &entity_policy },
    { "TagUser", iam_tag, &entity_user },
    { "TagRole", iam_tag, &entity_role },
    { "TagInstanceProfile", iam_tag, &entity_profile },
    { "TagPolicy", iam_tag, &entity_policy },
    { "UntagUser", iam_untag, &entity_user },
    { "UntagRole", iam_untag, &entity_role },
    { "UntagInstanceProfile", iam_untag, &entity_profile },
    { "UntagPolicy", iam_untag, &entity_policy },
    { "ListUserTags", iam_list_tags, &entity_user },
    { "ListRoleTags", iam_list_tags, &entity_role },
    { "ListInstanceProfileTags", iam_list_tags, &entity_profile },
    { "ListPolicyTags", iam_list_tags, &entity_policy },
    { "GetPolicy", iam_get_policy, &entity_policy },
    { "DeletePolicy", iam_delete_policy, &entity_policy },
    { "CreatePolicyVersion", iam_create_version, &entity_policy },
    { "GetPolicyVersion", iam_get_version, &entity_policy },
    { "ListPolicyVersions", iam_list_versions, &entity_policy },
    { "DeletePolicyVersion", iam_delete_version, &entity_policy },
    { "SetDefaultPolicyVersion", iam_set_default, &entity_policy },
    { "CreateAccessKey", iam_create_key, &entity_user },
    { "ListAccessKeys", iam_list_keys, &entity_user },
    { "UpdateAccessKey", iam_update_key, &entity_user },
    { "DeleteAccessKey", iam_delete_key, &entity_user },
    { "GetAccessKeyLastUsed", iam_key_last_used, &entity_user },
    { "ListSSHPublicKeys", list_ssh_keys, &entity_user },
    { "ListSigningCertificates", list_certificates, &entity_user },
    { "ListMFADevices", list_devices, &entity_user },
    { "ListVirtualMFADevices", list_virtual_devices, NULL },
    { "ListServiceSpecificCredentials", list_service_credentials, &entity_user },
    { "ListAccountAliases", list_account_aliases, NULL },
    { "GetLoginProfile", no_login_profile, &entity_user },
    { "DeleteLoginProfile", no_login_profile, &entity_user },
};

const char *iam_action_name(unsigned i)
{
    return i < ARRAY_LEN(actions) ? actions[i].name : NULL;
}

void iam_dispatch(struct call *c)
{
    const char *name = json_get_text(c->body, "Action");
    const struct action *a = actions;

    while (a < actions + ARRAY_LEN(actions) && strcmp(a->name, name) != 0)
        a++;
    if (a == actions + ARRAY_LEN(actions)) {
        call_refuse(c, 400, "InvalidAction", "", "The action %.80s is not supported by klamm.",
                    name);
        return;
    }
    c->action = a->name;
    if (json_string_length(json_object_get(c->body, "Tags")) == 0 &&
        json_is_string(json_object_get(c->body, "Tags"))) /* an empty list */
        json_object_del(c->body, "Tags");
    a->handle(c, a->kind);
}
