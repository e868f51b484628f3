#include "controlplane/aws/iam/iam_members.h"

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
