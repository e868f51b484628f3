#include "controlplane/aws/iam/iam_members.h"

#include <strings.h>

static const struct tag_names tag_names = { "Key", "Value", "InvalidInput", 50 };

const char *iam_member_choice(struct call *c, const char *member, const char *const *choices)
{
    const json_t *value = json_object_get(c->body, member);
    OWNED_BUF listed = { 0 };

    if (!value)
        return "";
    for (size_t i = 0; choices[i]; i++) {
        if (str_is(str_of(json_string_value(value)), choices[i]))
            return choices[i];
        buf_printf(&listed, "%s%s", i ? ", " : "", choices[i]);
    }
    entity_invalid(c, "%s must be one of these values: %s.", member, buf_text(&listed));
    return "";
}

bool iam_member_flag(struct call *c, const char *member)
{
    static const char *const choices[] = { "true", "false", NULL };

    return strcmp(iam_member_choice(c, member, choices), "true") == 0;
}

const char *iam_member_usage(struct call *c)
{
    static const char *const choices[] = { "PermissionsPolicy", "PermissionsBoundary", NULL };

    return iam_member_choice(c, "PolicyUsageFilter", choices);
}

static bool ignores_tag_case(const struct entity_kind *k)
{
    return k == &entity_user || k == &entity_role;
}

/* Deletes the tags whose keys differ from `key` only in case. Returns their number. */
static unsigned delete_other_spellings(json_t *tags, const char *key)
{
    unsigned n = 0;
    const char *name;
    json_t *value;
    void *next;

    json_object_foreach_safe (tags, next, name, value)
        if (strcasecmp(name, key) == 0 && strcmp(name, key) != 0) {
            json_object_del(tags, name);
            n++;
        }
    return n;
}

json_t *iam_tags_added(struct call *c, const struct entity_kind *k, const json_t *old)
{
    json_t *given, *kept, *ret, *value;
    const char *key;

    if (!ignores_tag_case(k))
        return tags_added(c, &tag_names, old);
    given = tags_added(c, &tag_names, NULL);
    if (call_refused(c))
        return given;
    kept = old ? json_deep_copy(old) : json_object();
    ret = json_copy(given);
    json_object_foreach (given, key, value) {
        if (!call_refused(c) && delete_other_spellings(ret, key))
            entity_refuse(c, 400, "InvalidInput", "Duplicate tag keys found. Tag keys are case-insensitive.");
        (void)delete_other_spellings(kept, key);
    }
    json_decref(ret);
    ret = tags_added(c, &tag_names, kept);
    json_decref(kept);
    json_decref(given);
    return ret;
}

json_t *iam_tags_removed(struct call *c, const struct entity_kind *k, const json_t *old)
{
    json_t *tags = tags_removed(c, old), *key;
    size_t i;

    json_array_foreach (json_object_get(c->body, "TagKeys"), i, key)
        if (ignores_tag_case(k) && json_is_string(key))
            (void)delete_other_spellings(tags, json_string_value(key));
    return tags;
}
