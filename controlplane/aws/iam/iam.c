/* The table of supported IAM actions. */
#include "controlplane/aws/iam/iam.h"

#include "common/json.h"
#include "controlplane/call/caller.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/security/book_catalog.h"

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

struct action {
    iam_fn handle;
    const struct entity_kind *kind;
};

static void run_action(struct call *c)
{
    const struct action *a = c->operation->context;

    if (json_has_text(c->body, "Tags", "")) /* an empty list */
        json_object_del(c->body, "Tags");
    if (handing_refuses(c->fleet, str_of(c->operation->name)))
        entity_full(c,
                    "The users, roles, groups, policies and access keys of this installation have reached "
                    "their size limit of %d MiB. Delete some of them, or remove tags.",
                    BOOK_CATALOG_BYTES_MAX >> 20);
    else
        a->handle(c, a->kind);
}

#define RUN(handler, kind) run_action, .context = &(const struct action){ handler, kind }

const struct aws_operation iam_operations[] = {
    CHANGES("CreateUser", RUN(iam_create, &entity_user)),
    CHANGES("CreateGroup", RUN(iam_create, &entity_group)),
    CHANGES("CreateRole", RUN(iam_create, &entity_role)),
    CHANGES("CreateInstanceProfile", RUN(iam_create, &entity_profile)),
    CHANGES("CreatePolicy", RUN(iam_create_policy, &entity_policy)),
    READS("GetUser", RUN(get_user, &entity_user)),
    READS("GetGroup", RUN(iam_get_group, &entity_group)),
    READS("GetRole", RUN(iam_get, &entity_role)),
    READS("GetInstanceProfile", RUN(iam_get, &entity_profile)),
    READS("ListUsers", RUN(iam_list, &entity_user)),
    READS("ListGroups", RUN(iam_list, &entity_group)),
    READS("ListRoles", RUN(iam_list, &entity_role)),
    READS("ListInstanceProfiles", RUN(iam_list, &entity_profile)),
    READS("ListPolicies", RUN(iam_list_policies, &entity_policy)),
    CHANGES("UpdateUser", RUN(iam_update, &entity_user)),
    CHANGES("UpdateGroup", RUN(iam_update, &entity_group)),
    CHANGES("UpdateRole", RUN(iam_update_role, &entity_role)),
    CHANGES("UpdateRoleDescription", RUN(iam_update_description, &entity_role)),
    CHANGES("UpdateAssumeRolePolicy", RUN(iam_update_trust, &entity_role)),
    CHANGES("DeleteUser", RUN(iam_delete, &entity_user)),
    CHANGES("DeleteGroup", RUN(iam_delete, &entity_group)),
    CHANGES("DeleteRole", RUN(iam_delete, &entity_role)),
    CHANGES("DeleteInstanceProfile", RUN(iam_delete, &entity_profile)),
    CHANGES("AddUserToGroup", RUN(iam_add_user, &entity_group)),
    CHANGES("RemoveUserFromGroup", RUN(iam_remove_user, &entity_group)),
    READS("ListGroupsForUser", RUN(iam_list_groups_of_user, &entity_user)),
    CHANGES("AddRoleToInstanceProfile", RUN(iam_add_role, &entity_profile)),
    CHANGES("RemoveRoleFromInstanceProfile", RUN(iam_remove_role, &entity_profile)),
    READS("ListInstanceProfilesForRole", RUN(iam_list_profiles_of_role, &entity_role)),
    CHANGES("PutUserPolicy", RUN(iam_put_inline, &entity_user)),
    CHANGES("PutGroupPolicy", RUN(iam_put_inline, &entity_group)),
    CHANGES("PutRolePolicy", RUN(iam_put_inline, &entity_role)),
    READS("GetUserPolicy", RUN(iam_get_inline, &entity_user)),
    READS("GetGroupPolicy", RUN(iam_get_inline, &entity_group)),
    READS("GetRolePolicy", RUN(iam_get_inline, &entity_role)),
    CHANGES("DeleteUserPolicy", RUN(iam_delete_inline, &entity_user)),
    CHANGES("DeleteGroupPolicy", RUN(iam_delete_inline, &entity_group)),
    CHANGES("DeleteRolePolicy", RUN(iam_delete_inline, &entity_role)),
    READS("ListUserPolicies", RUN(iam_list_inline, &entity_user)),
    READS("ListGroupPolicies", RUN(iam_list_inline, &entity_group)),
    READS("ListRolePolicies", RUN(iam_list_inline, &entity_role)),
    CHANGES("AttachUserPolicy", RUN(iam_attach, &entity_user)),
    CHANGES("AttachGroupPolicy", RUN(iam_attach, &entity_group)),
    CHANGES("AttachRolePolicy", RUN(iam_attach, &entity_role)),
    CHANGES("DetachUserPolicy", RUN(iam_detach, &entity_user)),
    CHANGES("DetachGroupPolicy", RUN(iam_detach, &entity_group)),
    CHANGES("DetachRolePolicy", RUN(iam_detach, &entity_role)),
    READS("ListAttachedUserPolicies", RUN(iam_list_attached, &entity_user)),
    READS("ListAttachedGroupPolicies", RUN(iam_list_attached, &entity_group)),
    READS("ListAttachedRolePolicies", RUN(iam_list_attached, &entity_role)),
    CHANGES("PutUserPermissionsBoundary", RUN(iam_put_boundary, &entity_user)),
    CHANGES("PutRolePermissionsBoundary", RUN(iam_put_boundary, &entity_role)),
    CHANGES("DeleteUserPermissionsBoundary", RUN(iam_delete_boundary, &entity_user)),
    CHANGES("DeleteRolePermissionsBoundary", RUN(iam_delete_boundary, &entity_role)),
    READS("ListEntitiesForPolicy", RUN(iam_list_entities, &entity_policy)),
    CHANGES("TagUser", RUN(iam_tag, &entity_user)),
    CHANGES("TagRole", RUN(iam_tag, &entity_role)),
    CHANGES("TagInstanceProfile", RUN(iam_tag, &entity_profile)),
    CHANGES("TagPolicy", RUN(iam_tag, &entity_policy)),
    CHANGES("UntagUser", RUN(iam_untag, &entity_user)),
    CHANGES("UntagRole", RUN(iam_untag, &entity_role)),
    CHANGES("UntagInstanceProfile", RUN(iam_untag, &entity_profile)),
    CHANGES("UntagPolicy", RUN(iam_untag, &entity_policy)),
    READS("ListUserTags", RUN(iam_list_tags, &entity_user)),
    READS("ListRoleTags", RUN(iam_list_tags, &entity_role)),
    READS("ListInstanceProfileTags", RUN(iam_list_tags, &entity_profile)),
    READS("ListPolicyTags", RUN(iam_list_tags, &entity_policy)),
    READS("GetPolicy", RUN(iam_get_policy, &entity_policy)),
    CHANGES("DeletePolicy", RUN(iam_delete_policy, &entity_policy)),
    CHANGES("CreatePolicyVersion", RUN(iam_create_version, &entity_policy)),
    READS("GetPolicyVersion", RUN(iam_get_version, &entity_policy)),
    READS("ListPolicyVersions", RUN(iam_list_versions, &entity_policy)),
    CHANGES("DeletePolicyVersion", RUN(iam_delete_version, &entity_policy)),
    CHANGES("SetDefaultPolicyVersion", RUN(iam_set_default, &entity_policy)),
    CHANGES("CreateAccessKey", RUN(iam_create_key, &entity_user)),
    READS("ListAccessKeys", RUN(iam_list_keys, &entity_user)),
    CHANGES("UpdateAccessKey", RUN(iam_update_key, &entity_user)),
    CHANGES("DeleteAccessKey", RUN(iam_delete_key, &entity_user)),
    READS("GetAccessKeyLastUsed", RUN(iam_key_last_used, &entity_user)),
    READS("ListSSHPublicKeys", RUN(list_ssh_keys, &entity_user)),
    READS("ListSigningCertificates", RUN(list_certificates, &entity_user)),
    READS("ListMFADevices", RUN(list_devices, &entity_user)),
    READS("ListVirtualMFADevices", RUN(list_virtual_devices, NULL)),
    READS("ListServiceSpecificCredentials", RUN(list_service_credentials, &entity_user)),
    READS("ListAccountAliases", RUN(list_account_aliases, NULL)),
    READS("GetLoginProfile", RUN(no_login_profile, &entity_user)),
    CHANGES("DeleteLoginProfile", RUN(no_login_profile, &entity_user)),
    { .name = NULL },
};
