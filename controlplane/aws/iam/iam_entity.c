/* What all calls of IAM share: names, limits, ARNs, lists, and how a thing is told. */
#include "controlplane/aws/iam/iam.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#include "api/aws/sigv4.h"
#include "common/json.h"
#include "controlplane/call/new_policy.h"

enum { PATH_MAX_CHARACTERS = 512, DOCUMENT_MAX = 131072, PAGE_MOST = 1000, PAGE_USUAL = 100 };

#define TAG_RULES "Tags", "Key", "Value", 50, "InvalidInput", .malformed = "SerializationException"

static const struct tag_rules resource_tags = { TAG_RULES };
/* As on AWS. Otherwise, an old value could remain in effect for aws:PrincipalTag, which ignores case. */
static const struct tag_rules principal_tags = { TAG_RULES, .ignores_case = true };

/* Quotas of an account as it is made (IAM User Guide, "IAM and AWS STS quotas"). */
const struct entity_kind entity_user = { "user", "User", "Users", "AIDA", "UsersPerAccount",
                                         5000,   64,     2048,    &principal_tags };
const struct entity_kind entity_group = { "group", "Group", "Groups", "AGPA", "GroupsPerAccount",
                                          300,     128,     5120,     NULL };
const struct entity_kind entity_role = { "role", "Role", "Roles", "AROA", "RolesPerAccount",
                                         1000,   64,     10240,   &principal_tags };
const struct entity_kind entity_profile = { "instance-profile",
                                            "InstanceProfile",
                                            "InstanceProfiles",
                                            "AIPA",
                                            "InstanceProfilesPerAccount",
                                            1000,
                                            128,
                                            0,
                                            &resource_tags };
const struct entity_kind entity_policy = {
    "policy", "Policy", "Policies", "ANPA", "PoliciesPerAccount", 1500, 128, 0, &resource_tags
};

/* --- what came in --- */

/* "userName" for UserName, as IAM's sentences have it. */
static const char *spoken(struct call *c, const char *member)
{
    return arena_printf(c->arena, "%c%s", tolower((unsigned char)*member), member + 1);
}

const char *entity_text(struct call *c, const char *member, unsigned most, bool required)
{
    const json_t *o = json_object_get(c->body, member);
    const char *text = json_string_value(o);

    if (o && !text)
        entity_invalid(c, "%s must be a string.", spoken(c, member));
    else if (!text && required)
        entity_invalid(c,
                       "1 validation error detected: Value at '%s' failed to satisfy constraint: "
                       "Member must not be null",
                       spoken(c, member));
    else if (text && members_count_characters(text) > most)
        entity_invalid(c,
                       "1 validation error detected: Value '%.80s' at '%s' failed to satisfy "
                       "constraint: Member must have length less than or equal to %u",
                       text, spoken(c, member), most);
    else
        return text;
    return NULL;
}

const char *entity_name(struct call *c, const char *member, unsigned most, bool required)
{
    const char *name = entity_text(c, member, most, required);

    if (name && !*name)
        entity_invalid(c,
                       "1 validation error detected: Value at '%s' failed to satisfy constraint: "
                       "Member must have length greater than or equal to 1",
                       spoken(c, member));
    for (const char *p = name; p && *p; p++)
        if (!isalnum((unsigned char)*p) && !strchr("+=,.@_-", *p)) {
            entity_invalid(c,
                           "The specified value for %s is invalid. It must contain only "
                           "alphanumeric characters and/or the following: +=,.@_-",
                           spoken(c, member));
            return NULL;
        }
    return name;
}

const char *entity_path(struct call *c, const char *member, const char *otherwise)
{
    const char *path = entity_text(c, member, PATH_MAX_CHARACTERS, false);
    size_t n = path ? strlen(path) : 0;
    bool good = n && path[0] == '/' && path[n - 1] == '/' && n != 2;

    for (size_t i = 0; i < n; i++)
        good &= path[i] > ' ' && path[i] < 0x7f;
    if (path && !good)
        entity_invalid(c,
                       "The specified value for %s is invalid. It must begin and end with / and "
                       "contain only alphanumeric characters and/or / characters.",
                       spoken(c, member));
    return path && good ? path : otherwise;
}

json_int_t entity_number(struct call *c, const char *member, json_int_t min, json_int_t max,
                         json_int_t otherwise)
{
    const char *text = entity_text(c, member, 20, false);
    char *end;
    json_int_t n = text ? strtoll(text, &end, 10) : otherwise;

    if (!text || (*text && !*end && n >= min && n <= max))
        return n;
    entity_invalid(c,
                   "1 validation error detected: Value '%s' at '%s' failed to satisfy constraint: "
                   "Member must have value between %lld and %lld",
                   text, spoken(c, member), (long long)min, (long long)max);
    return otherwise;
}

const char *entity_document(struct call *c, const char *member, enum iam_policy_kind kind)
{
    const char *text = entity_text(c, member, DOCUMENT_MAX, true);
    struct why reason = { "" };

    if (!text)
        return NULL;
    text = new_policy_accept(c, text, kind, &reason);
    if (!text)
        entity_refuse(c, 400, "MalformedPolicyDocument", "%s", reason.text);
    return call_refused(c) ? NULL : text;
}

unsigned entity_size(const char *policy)
{
    unsigned n = 0;

    for (; *policy; policy++)
        n += !isspace((unsigned char)*policy) && ((unsigned char)*policy & 0xc0) != 0x80;
    return n;
}

/* --- finding --- */

const char *entity_member(struct call *c, const struct entity_kind *k, const char *suffix)
{
    return arena_printf(c->arena, "%s%s", k->element, suffix);
}

const json_t *entity_named(struct call *c, const struct entity_kind *k)
{
    const char *name = entity_name(c, entity_member(c, k, "Name"), 128, true);
    const json_t *found = name ? access_find(c->store, k->key, name) : NULL;

    if (name && !found && k == &entity_profile)
        entity_missing(c, "Instance Profile %s cannot be found.", name);
    else if (name && !found)
        entity_missing(c, "The %s with name %s cannot be found.", k->key, name);
    return call_refused(c) ? NULL : found;
}

/* The keys of klammd.yaml are told as users of their own names. */
static bool is_administrator(struct call *c, const char *name)
{
    for (unsigned i = 0; i < c->config->keys_n; i++)
        if (strcasecmp(c->config->keys[i].id, name) == 0)
            return true;
    return false;
}

void entity_check_free(struct call *c, const struct entity_kind *k, const char *name)
{
    static const char exists[] = "EntityAlreadyExists";

    if (!name ||
        (!access_find(c->store, k->key, name) && (k != &entity_user || !is_administrator(c, name))))
        return;
    if (k == &entity_profile)
        entity_refuse(c, 409, exists, "Instance Profile %s already exists.", name);
    else if (k == &entity_policy)
        entity_refuse(c, 409, exists,
                      "A policy called %s already exists. Duplicate names are not allowed.", name);
    else
        entity_refuse(c, 409, exists, "%s with name %s already exists.", k->element, name);
}

void entity_check_quota(struct call *c, const struct entity_kind *k)
{
    if (json_object_size(store_identities(c->store, k->key)) >= k->most)
        entity_full(c, "Cannot exceed quota for %s: %u", k->quota, k->most);
}

const char *entity_arn(struct call *c, const struct entity_kind *k, const json_t *document)
{
    OWNED_MEM char *arn = access_arn(c->config->account_id, k->key, document);

    return arena_printf(c->arena, "%s", arn);
}

const json_t *entity_find_role(struct call *c, const char *arn)
{
    const char *name = strrchr(arn, '/');
    const json_t *role = name ? access_find(c->store, "role", name + 1) : NULL;

    return role && strcmp(entity_arn(c, &entity_role, role), arn) == 0 ? role : NULL;
}

/* --- keeping --- */

const char *entity_key(struct call *c, const json_t *document)
{
    OWNED_MEM char *key = document ? access_name(json_get_text(document, "name")) : NULL;

    return key ? arena_printf(c->arena, "%s", key) : NULL;
}

void entity_put(struct call *c, const struct entity_kind *k, json_t *document)
{
    store_begin(c->store);
    store_put_identity(c->store, k->key, entity_key(c, document), document);
    call_commit(c);
}

void entity_change(struct call *c, const struct entity_kind *k, const json_t *document,
                   json_t *members)
{
    entity_put(c, k, document_with(document, members));
}

/* --- telling --- */

json_t *entity_escaped(const char *policy)
{
    OWNED_BUF b = { 0 };

    uri_encode(str_of(policy), false, &b);
    return json_stringn((char *)b.p, b.n);
}

static void tell_role(json_t *told, const json_t *document)
{
    json_object_set_new(told, "AssumeRolePolicyDocument",
                        entity_escaped(json_get_text(document, "trust")));
    json_object_set(told, "Description", json_object_get(document, "description"));
    json_object_set(told, "MaxSessionDuration", json_object_get(document, "session"));
}

static json_t *roles_of(struct call *c, const json_t *profile)
{
    json_t *roles = json_array(), *name;
    size_t i;

    json_array_foreach(json_object_get(profile, "roles"), i, name) json_array_append_new(
        roles, entity_told(c, &entity_role, access_find(c->store, "role", json_string_value(name)),
                           false));
    return roles;
}

json_t *entity_told(struct call *c, const struct entity_kind *k, const json_t *document, bool whole)
{
    const json_t *tags = json_object_get(document, "tags");
    const char *boundary = json_get_text(document, "boundary");
    json_t *told = json_pack(
        "{s:s, s:s, s:s, s:s, s:o}", "Path", json_get_text(document, "path"), entity_member(c, k, "Name"),
        json_get_text(document, "name"), entity_member(c, k, "Id"), json_get_text(document, "id"), "Arn",
        entity_arn(c, k, document), "CreateDate", entity_time(json_get_int(document, "created")));

    if (k == &entity_role)
        tell_role(told, document);
    if (k == &entity_profile)
        json_object_set_new(told, "Roles", roles_of(c, document));
    if (whole && json_object_size(tags))
        json_object_set_new(told, "Tags", tags_list(&resource_tags, tags));
    if (whole && boundary)
        json_object_set_new(told, "PermissionsBoundary",
                            json_pack("{s:s, s:s}", "PermissionsBoundaryType", "Policy",
                                      "PermissionsBoundaryArn", boundary));
    return told;
}

/* --- lists --- */

const char **entity_names(struct call *c, const char *kind, size_t *ret_n)
{
    return document_list_keys(c, store_identities(c->store, kind), "", ret_n);
}

bool entity_page(struct call *c, struct page *ret)
{
    const char *marker = entity_text(c, "Marker", UINT32_MAX, false);

    *ret = (struct page){ .max = (int)entity_number(c, "MaxItems", 1, PAGE_MOST, PAGE_USUAL) };
    if (marker && !page_token_parse(c, str_of(marker), &ret->after))
        entity_invalid(c, "Invalid Marker.");
    return !call_refused(c);
}

void entity_page_end(struct call *c, const struct page *p)
{
    json_object_set_new(c->answer, "IsTruncated", json_boolean(p->more));
    if (p->more)
        json_object_set_new(c->answer, "Marker", page_token_print(p->last));
}

json_t *entity_list_with(const json_t *list, const char *text)
{
    json_t *ret = entity_list_without(list, text);

    json_array_append_new(ret, json_string(text));
    return ret;
}

json_t *entity_list_without(const json_t *list, const char *text)
{
    json_t *ret = json_array(), *item;
    size_t i;

    json_array_foreach(list, i, item) if (strcmp(json_string_value(item), text) != 0)
        json_array_append(ret, item);
    return ret;
}
