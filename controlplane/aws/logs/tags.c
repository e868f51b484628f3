/* The tags of log groups. */
#include "controlplane/aws/logs/logs.h"
#include "controlplane/call/tags.h"

static const struct tag_rules tag_rules = {
    .member = "tags", .max = 50, .invalid = "InvalidParameterException", .malformed = "SerializationException"
};

json_t *logs_merge_tags(struct call *c, const json_t *old)
{
    struct tag_rules rules = tag_rules;

    if (json_object_get(c->body, "resourceArn")) /* only TagResource has this error */
        rules.too_many = "TooManyTagsException";
    return tags_add(c, &rules, old);
}

void logs_tag(struct call *c)
{
    const json_t *group = logs_find_group(c);
    json_auto_t *tags = group ? logs_merge_tags(c, json_object_get(group, "tags")) : NULL;

    if (!call_refused(c) && !json_object_size(json_object_get(c->body, "tags")))
        logs_invalid(c, "tags must contain at least one tag.");
    if (!call_refused(c))
        logs_update_group(c, group, json_pack("{s:O}", "tags", tags));
}

void logs_untag(struct call *c)
{
    const char *member = json_object_get(c->body, "resourceArn") ? "tagKeys" : "tags";
    const json_t *keys = logs_list(c, member, 0, tag_rules.max), *group;

    if (!keys && !call_refused(c))
        logs_invalid(c, "%s is required.", member);
    group = logs_find_group(c);
    if (group)
        logs_update_group(
            c, group,
            json_pack("{s:o}", "tags", tags_remove_keys(&tag_rules, json_object_get(group, "tags"), keys)));
}

void logs_list_tags(struct call *c)
{
    const json_t *group = logs_find_group(c);

    if (group)
        c->answer = json_pack("{s:O}", "tags", json_object_get(group, "tags"));
}
