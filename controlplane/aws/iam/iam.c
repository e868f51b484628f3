/* The actions of IAM, and what each is asked of before it runs. */
#include "controlplane/aws/iam/iam.h"

#include "controlplane/call/allow.h"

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
    if (!text_of(c->body, "UserName") || entity_named(c, k))
        none(c, "MFADevices");
}

static void list_virtual_devices(struct call *c, const struct entity_kind *k)
{
    (void)k;
    none(c, "VirtualMFADevices");
}

static void list_service_credentials(struct call *c, const struct entity_kind *k)
{
    if (!text_of(c->body, "UserName") || entity_named(c, k))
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
        entity_missing(c, "Login Profile for User %s cannot be found.", text_of(user, "name"));
}

/* --- users whom no document describes --- */

/* Who calls, when no name is given. The keys of klammd.yaml are users of the key's own name. */
static void get_user(struct call *c, const struct entity_kind *k)
{
    const char *name = text_of(c->body, "UserName");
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

/* What an action is asked of. */
enum asked { NEW, NAMED, ALL, POLICY, CALLER, NOTHING };

static const struct action {
    const char *name;
    iam_fn handle;
    const struct entity_kind *kind;
    enum asked asked;
} actions[] = {
    { "CreateUser", iam_create, &entity_user, NEW },
    { "CreateGroup", iam_create, &entity_group, NEW },
    { "CreateRole", iam_create, &entity_role, NEW },
    { "CreateInstanceProfile", iam_create, &entity_profile, NEW },
    { "CreatePolicy", iam_create_policy, &entity_policy, NEW },
    { "GetUser", get_user, &entity_user, CALLER },
    { "GetGroup", iam_get_group, &entity_group, NAMED },
    { "GetRole", iam_get, &entity_role, NAMED },
    { "GetInstanceProfile", iam_get, &entity_profile, NAMED },
    { "ListUsers", iam_list, &entity_user, ALL },
    { "ListGroups", iam_list, &entity_group, ALL },
    { "ListRoles", iam_list, &entity_role, ALL },
    { "ListInstanceProfiles", iam_list, &entity_profile, ALL },
    { "ListPolicies", iam_list_policies, &entity_policy, ALL },
    { "UpdateUser", iam_update, &entity_user, NAMED },
    { "UpdateGroup", iam_update, &entity_group, NAMED },
    { "UpdateRole", iam_update_role, &entity_role, NAMED },
    { "UpdateRoleDescription", iam_update_description, &entity_role, NAMED },
    { "UpdateAssumeRolePolicy", iam_update_trust, &entity_role, NAMED },
    { "DeleteUser", iam_delete, &entity_user, NAMED },
    { "DeleteGroup", iam_delete, &entity_group, NAMED },
    { "DeleteRole", iam_delete, &entity_role, NAMED },
    { "DeleteInstanceProfile", iam_delete, &entity_profile, NAMED },
    { "AddUserToGroup", iam_add_user, &entity_group, NAMED },
    { "RemoveUserFromGroup", iam_remove_user, &entity_group, NAMED },
    { "ListGroupsForUser", iam_list_groups_of_user, &entity_user, NAMED },
    { "AddRoleToInstanceProfile", iam_add_role, &entity_profile, NAMED },
    { "RemoveRoleFromInstanceProfile", iam_remove_role, &entity_profile, NAMED },
    { "ListInstanceProfilesForRole", iam_list_profiles_of_role, &entity_role, NAMED },
    { "PutUserPolicy", iam_put_inline, &entity_user, NAMED },
    { "PutGroupPolicy", iam_put_inline, &entity_group, NAMED },
    { "PutRolePolicy", iam_put_inline, &entity_role, NAMED },
    { "GetUserPolicy", iam_get_inline, &entity_user, NAMED },
    { "GetGroupPolicy", iam_get_inline, &entity_group, NAMED },
    { "GetRolePolicy", iam_get_inline, &entity_role, NAMED },
    { "DeleteUserPolicy", iam_delete_inline, &entity_user, NAMED },
    { "DeleteGroupPolicy", iam_delete_inline, &entity_group, NAMED },
    { "DeleteRolePolicy", iam_delete_inline, &entity_role, NAMED },
    { "ListUserPolicies", iam_list_inline, &entity_user, NAMED },
    { "ListGroupPolicies", iam_list_inline, &entity_group, NAMED },
    { "ListRolePolicies", iam_list_inline, &entity_role, NAMED },
    { "AttachUserPolicy", iam_attach, &entity_user, NAMED },
    { "AttachGroupPolicy", iam_attach, &entity_group, NAMED },
    { "AttachRolePolicy", iam_attach, &entity_role, NAMED },
    { "DetachUserPolicy", iam_detach, &entity_user, NAMED },
    { "DetachGroupPolicy", iam_detach, &entity_group, NAMED },
    { "DetachRolePolicy", iam_detach, &entity_role, NAMED },
    { "ListAttachedUserPolicies", iam_list_attached, &entity_user, NAMED },
    { "ListAttachedGroupPolicies", iam_list_attached, &entity_group, NAMED },
    { "ListAttachedRolePolicies", iam_list_attached, &entity_role, NAMED },
    { "PutUserPermissionsBoundary", iam_put_boundary, &entity_user, NAMED },
    { "PutRolePermissionsBoundary", iam_put_boundary, &entity_role, NAMED },
    { "DeleteUserPermissionsBoundary", iam_delete_boundary, &entity_user, NAMED },
    { "DeleteRolePermissionsBoundary", iam_delete_boundary, &entity_role, NAMED },
    { "ListEntitiesForPolicy", iam_list_entities, &entity_policy, POLICY },
    { "TagUser", iam_tag, &entity_user, NAMED },
    { "TagRole", iam_tag, &entity_role, NAMED },
    { "TagInstanceProfile", iam_tag, &entity_profile, NAMED },
    { "TagPolicy", iam_tag, &entity_policy, POLICY },
    { "UntagUser", iam_untag, &entity_user, NAMED },
    { "UntagRole", iam_untag, &entity_role, NAMED },
    { "UntagInstanceProfile", iam_untag, &entity_profile, NAMED },
    { "UntagPolicy", iam_untag, &entity_policy, POLICY },
    { "ListUserTags", iam_list_tags, &entity_user, NAMED },
    { "ListRoleTags", iam_list_tags, &entity_role, NAMED },
    { "ListInstanceProfileTags", iam_list_tags, &entity_profile, NAMED },
    { "ListPolicyTags", iam_list_tags, &entity_policy, POLICY },
    { "GetPolicy", iam_get_policy, &entity_policy, POLICY },
    { "DeletePolicy", iam_delete_policy, &entity_policy, POLICY },
    { "CreatePolicyVersion", iam_create_version, &entity_policy, POLICY },
    { "GetPolicyVersion", iam_get_version, &entity_policy, POLICY },
    { "ListPolicyVersions", iam_list_versions, &entity_policy, POLICY },
    { "DeletePolicyVersion", iam_delete_version, &entity_policy, POLICY },
    { "SetDefaultPolicyVersion", iam_set_default, &entity_policy, POLICY },
    { "CreateAccessKey", iam_create_key, &entity_user, CALLER },
    { "ListAccessKeys", iam_list_keys, &entity_user, CALLER },
    { "UpdateAccessKey", iam_update_key, &entity_user, CALLER },
    { "DeleteAccessKey", iam_delete_key, &entity_user, CALLER },
    { "GetAccessKeyLastUsed", iam_key_last_used, &entity_user, NOTHING },
    { "ListSSHPublicKeys", list_ssh_keys, &entity_user, NAMED },
    { "ListSigningCertificates", list_certificates, &entity_user, NAMED },
    { "ListMFADevices", list_devices, &entity_user, CALLER },
    { "ListVirtualMFADevices", list_virtual_devices, NULL, NOTHING },
    { "ListServiceSpecificCredentials", list_service_credentials, &entity_user, CALLER },
    { "ListAccountAliases", list_account_aliases, NULL, NOTHING },
    { "GetLoginProfile", no_login_profile, &entity_user, NAMED },
    { "DeleteLoginProfile", no_login_profile, &entity_user, NAMED },
};

/* --- whether the caller may --- */

static const char *arn(struct call *c, const struct entity_kind *k, const char *path,
                       const char *name)
{
    return arena_printf(c->arena, "arn:aws:iam::%s:%s%s%s", c->config->account_id, k->key, path,
                        name ? name : "");
}

/* The one that is there, by the name and path that it has; else what it would be. */
static void ask_named(struct call *c, const struct action *a, struct deed *d)
{
    const char *name = text_of(c->body, entity_member(c, a->kind, "Name"));
    const json_t *found = name ? access_find(c->store, a->kind->key, name) : NULL;

    if (!name && a->asked == CALLER)
        found = c->caller->user;
    d->tags = json_object_get(found, "tags");
    d->resource = found ? entity_arn(c, a->kind, found) : arn(c, a->kind, "/", name);
    if (found)
        name = text_of(found, "name");
    if (a->kind != &entity_profile)
        d->spoken = arena_printf(c->arena, "%s %s", a->kind->key, name ? name : "");
    else
        d->spoken = arena_printf(c->arena, "instance profile %s", name ? name : "");
}

static void ask_policy(struct call *c, struct deed *d)
{
    const char *named = text_of(c->body, "PolicyArn");

    d->resource = named ? named : "*";
    d->spoken = arena_printf(c->arena, "policy %s", d->resource);
    d->tags = json_object_get(access_policy(c->store, c->config->account_id, d->resource), "tags");
}

/* A key of the context that tells which policy is attached, or set as a boundary. */
static void add_key(struct call *c, struct deed *d, const char *name, const char *member)
{
    struct str *value = arena_new(c->arena, struct str);

    *value = str_of(text_of(c->body, member));
    if (!value->n)
        return;
    if (!d->more)
        d->more = arena_array(c->arena, 2, sizeof(*d->more));
    d->more[d->more_n++] = (struct iam_key){ str_of(name), value, 1 };
}

/* Who gives a role to a machine must be allowed to pass it on. */
static bool may_pass(struct call *c)
{
    const char *name = text_of(c->body, "RoleName");
    const json_t *role = name ? access_find(c->store, "role", name) : NULL;
    struct str service = str_of("ec2.amazonaws.com");
    struct iam_key key = { str_of("iam:PassedToService"), &service, 1 };

    return allow(c, &(struct deed){ .action = "iam:PassRole",
                                    .resource = role ? entity_arn(c, &entity_role, role)
                                                     : arn(c, &entity_role, "/", name),
                                    .more = &key,
                                    .more_n = 1 });
}

static bool may(struct call *c, const struct action *a)
{
    const char *path = text_of(c->body, "Path");
    struct deed d = { .action = arena_printf(c->arena, "iam:%s", a->name), .resource = "*" };

    if (a->asked == NEW)
        d.resource =
            arn(c, a->kind, path ? path : "/", text_of(c->body, entity_member(c, a->kind, "Name")));
    else if (a->asked == ALL)
        d.resource = arn(c, a->kind, "/", NULL);
    else if (a->asked == POLICY)
        ask_policy(c, &d);
    else if (a->asked != NOTHING)
        ask_named(c, a, &d);
    add_key(c, &d, "iam:PolicyARN", "PolicyArn");
    add_key(c, &d, "iam:PermissionsBoundary", "PermissionsBoundary");
    return allow(c, &d) && (a->handle != iam_add_role || may_pass(c));
}

void iam_dispatch(struct call *c)
{
    const char *name = text_of(c->body, "Action");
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
    if (may(c, a))
        a->handle(c, a->kind);
}
