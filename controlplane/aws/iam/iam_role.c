/* What roles have beside policies: who may take them on, for how long, and instance profiles. */
#include "common/json.h"
#include "controlplane/aws/iam/iam.h"

enum { SESSION_LEAST = 3600, SESSION_MOST = 43200, TRUST_MOST = 2048, DESCRIPTION_MOST = 1000 };

void iam_update_role(struct call *c, const struct entity_kind *k)
{
    const json_t *role = entity_named(c, k);
    const char *description = entity_text(c, "Description", DESCRIPTION_MOST, false);
    json_int_t session = entity_number(c, "MaxSessionDuration", SESSION_LEAST, SESSION_MOST,
                                       json_integer_value(json_object_get(role, "session")));

    if (call_refused(c))
        return;
    entity_change(c, k, role,
                  json_pack("{s:I, s:s*}", "session", session, "description", description));
    c->answer = json_object();
}

void iam_update_description(struct call *c, const struct entity_kind *k)
{
    const json_t *role = entity_named(c, k);
    const char *description = entity_text(c, "Description", DESCRIPTION_MOST, true);

    if (call_refused(c))
        return;
    entity_change(c, k, role, json_pack("{s:s}", "description", description));
    c->answer = json_pack("{s:o}", "Role", entity_told(c, k, entity_named(c, k), true));
}

void iam_update_trust(struct call *c, const struct entity_kind *k)
{
    const json_t *role = entity_named(c, k);
    const char *trust = entity_document(c, "PolicyDocument", IAM_TRUST_POLICY);

    if (trust && entity_size(trust) > TRUST_MOST)
        entity_full(c, "Cannot exceed quota for ACLSizePerRole: %d", TRUST_MOST);
    if (!call_refused(c))
        entity_change(c, k, role, json_pack("{s:s}", "trust", trust));
}

/* --- instance profiles --- */

static const json_t *roles_of(const json_t *profile)
{
    return json_object_get(profile, "roles");
}

void iam_add_role(struct call *c, const struct entity_kind *k)
{
    const json_t *profile = entity_named(c, k), *role = entity_named(c, &entity_role);

    if (profile && json_array_size(roles_of(profile)))
        entity_full(c, "Cannot exceed quota for InstanceSessionsPerInstanceProfile: 1");
    if (!call_refused(c))
        entity_change(c, k, profile, json_pack("{s:[s]}", "roles", entity_key(c, role)));
}

void iam_remove_role(struct call *c, const struct entity_kind *k)
{
    const json_t *profile = entity_named(c, k), *role = entity_named(c, &entity_role);
    const char *key = entity_key(c, role);

    if (profile && key && !members_list_has(roles_of(profile), key))
        entity_missing(c, "The role with name %s cannot be found.", json_get_text(role, "name"));
    if (!call_refused(c))
        entity_change(c, k, profile, json_pack("{s:[]}", "roles"));
}

void iam_list_profiles_of_role(struct call *c, const struct entity_kind *k)
{
    const json_t *role = entity_named(c, k);
    const char *key = entity_key(c, role), **names;
    json_t *list = json_array();
    size_t n;

    c->answer = json_pack("{s:o, s:b}", "InstanceProfiles", list, "IsTruncated", false);
    names = entity_names(c, "instance-profile", &n);
    for (size_t i = 0; key && i < n; i++) {
        const json_t *profile = access_find(c->store, "instance-profile", names[i]);

        if (members_list_has(roles_of(profile), key))
            json_array_append_new(list, entity_told(c, &entity_profile, profile, false));
    }
}
