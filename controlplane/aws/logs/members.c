/* The request members that several CloudWatch Logs operations share. */
#include "controlplane/aws/logs/logs.h"
#include "controlplane/logs/group.h"

static const json_t *find_member(const struct call *c, const char *member)
{
    const json_t *value = json_object_get(c->body, member);

    return json_is_null(value) ? NULL : value;
}

const char *logs_text(struct call *c, const char *member, size_t min, size_t max)
{
    const json_t *value = find_member(c, member);
    const char *text = json_string_value(value);

    if (value && !text)
        target_refuse(c, "SerializationException", "%s must be a string.", member);
    else if (text && (members_count_characters(text) < min || members_count_characters(text) > max))
        logs_invalid(c, "%s must have %zu to %zu characters.", member, min, max);
    else
        return text;
    return NULL;
}

int64_t logs_number(struct call *c, const char *member, int64_t min, int64_t max, int64_t otherwise)
{
    const json_t *value = find_member(c, member);
    int64_t n = json_integer_value(value);

    if (json_is_integer(value) && n >= min && n <= max)
        return n;
    if (value)
        logs_invalid(c, "%s must be an integer from %lld to %lld.", member, (long long)min, (long long)max);
    return otherwise;
}

const json_t *logs_list(struct call *c, const char *member, size_t min, size_t max)
{
    const json_t *list = find_member(c, member);
    bool is_valid = json_is_array(list) && json_array_size(list) >= min && json_array_size(list) <= max;

    for (size_t i = 0; is_valid && i < json_array_size(list); i++)
        is_valid = json_is_string(json_array_get(list, i));
    if (list && !is_valid)
        logs_invalid(c, "%s must be a list of %zu to %zu strings.", member, min, max);
    return is_valid ? list : NULL;
}

void logs_refuse_member(struct call *c, const char *member, const char *reason)
{
    const json_t *value = find_member(c, member);

    if (value && !(json_is_array(value) && !json_array_size(value)) && !json_is_false(value) &&
        !(json_is_string(value) && !json_string_length(value)))
        logs_invalid(c, "%s is not supported by klamm: %s.", member, reason);
}

const char *logs_group_name(struct call *c)
{
    const char *name = json_string_value(find_member(c, "logGroupName"));
    const char *identifier = json_string_value(find_member(c, "logGroupIdentifier"));

    if (!identifier)
        identifier = json_string_value(find_member(c, "resourceArn"));
    if (name)
        return arena_printf(c->arena, "%s", name);
    return identifier ? arena_text(c->arena, log_group_name_in(c->config, identifier)) : NULL;
}

const json_t *logs_find_group(struct call *c)
{
    const char *name = logs_group_name(c), *arn = json_string_value(find_member(c, "resourceArn"));
    const json_t *group;

    if (!name)
        logs_invalid(c, "The request does not specify a log group.");
    else if (find_member(c, "logGroupName") && find_member(c, "logGroupIdentifier"))
        logs_invalid(c, "Specify either logGroupName or logGroupIdentifier, but not both.");
    else if (arn && strcmp(arn, logs_group_arn(c, name)) != 0)
        logs_invalid(c, "resourceArn must have the form %s, without the suffix :*.",
                     logs_group_arn(c, "NAME"));
    else if (!log_group_is_valid_name(name))
        logs_invalid(c, "The request must identify a log group of this account and region. A log group name "
                        "has 1 to 512 characters from a-z, A-Z, 0-9 and .-_/#");
    if (!name || call_refused(c))
        return NULL;
    group = log_group_find(c->store, c->config, name);
    if (!group)
        target_refuse(c, "ResourceNotFoundException", "The specified log group does not exist.");
    return group;
}

const char *logs_group_arn(struct call *c, const char *name)
{
    OWNED_MEM char *arn = log_group_arn(c->config, name);

    return arena_printf(c->arena, "%s", arn);
}

void logs_update_group(struct call *c, const json_t *group, json_t *members)
{
    document_put(c, logs_group_arn(c, logs_group_name(c)), document_with(group, members));
    c->answer = json_object();
}
