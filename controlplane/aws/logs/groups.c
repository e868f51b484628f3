/* Creating, listing, configuring and deleting log groups. */
#include "controlplane/aws/logs/logs.h"
#include "controlplane/logs/group.h"
#include "controlplane/logs/service.h"

enum { GROUPS_MAX = 5000, PAGE_GROUPS_MAX = 50 };

void logs_create_group(struct call *c)
{
    const char *name = logs_text(c, "logGroupName", 1, LOG_GROUP_NAME_BYTES_MAX);
    const char *class = logs_text(c, "logGroupClass", 0, 64);
    bool is_protected = target_bool(c, "deletionProtectionEnabled", false);
    json_auto_t *tags = logs_merge_tags(c, NULL);
    size_t groups_n;

    logs_refuse_member(c, "kmsKeyId", "log events are stored without encryption");
    if (class && *class && strcmp(class, "STANDARD") != 0)
        logs_invalid(c, "logGroupClass %s is not supported by klamm. Use STANDARD.", class);
    (void)document_list(c, DOCUMENT_LOG_GROUP, logs_group_arn(c, ""), &groups_n);
    if (!name || !log_group_is_valid_name(name))
        logs_invalid(c, "logGroupName must have 1 to 512 characters from a-z, A-Z, 0-9 and .-_/#");
    else if (strncmp(name, "aws/", 4) == 0)
        logs_invalid(c, "logGroupName must not begin with the reserved prefix aws/.");
    else if (log_group_find(c->store, c->config, name))
        target_refuse(c, "ResourceAlreadyExistsException", "The specified log group already exists");
    else if (groups_n >= GROUPS_MAX)
        target_refuse(c, "LimitExceededException", "There can be at most %d log groups.", GROUPS_MAX);
    if (!call_refused(c))
        logs_update_group(c, NULL,
                          json_pack("{s:s, s:s, s:I, s:O, s:i, s:b}", "name", name, "id", document_uuid(c),
                                    "created_ms", (json_int_t)c->now_ms, "tags", tags, "retention_days", 0,
                                    "protected", is_protected));
}

void logs_delete_group(struct call *c)
{
    const json_t *group = logs_find_group(c);

    if (json_is_true(json_object_get(group, "protected")))
        target_bad(c, "The log group has deletion protection. Disable it before you delete the group.");
    if (call_refused(c))
        return;
    document_remove(c, logs_group_arn(c, logs_group_name(c)));
    c->answer = json_object();
}

void logs_put_retention(struct call *c)
{
    static const int allowed[] = { 1,   3,   5,   7,   14,   30,   60,   90,   120,  150,  180,
                                   365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653 };
    json_int_t days = json_integer_value(json_object_get(c->body, "retentionInDays"));
    OWNED_BUF list = { 0 };
    const json_t *group;
    bool is_allowed = false;

    for (size_t i = 0; i < ARRAY_LEN(allowed); i++) {
        is_allowed |= days == allowed[i];
        buf_printf(&list, "%s%d", i ? ", " : "", allowed[i]);
    }
    if (!is_allowed)
        logs_invalid(c, "retentionInDays must be one of %s.", buf_text(&list));
    group = logs_find_group(c);
    if (group)
        logs_update_group(c, group, json_pack("{s:I}", "retention_days", days));
}

void logs_delete_retention(struct call *c)
{
    const json_t *group = logs_find_group(c);

    if (group)
        logs_update_group(c, group, json_pack("{s:i}", "retention_days", 0));
}

void logs_put_deletion_protection(struct call *c)
{
    const json_t *enabled = json_object_get(c->body, "deletionProtectionEnabled"), *group;

    if (!json_is_boolean(enabled))
        logs_invalid(c, "deletionProtectionEnabled must be true or false.");
    group = logs_find_group(c);
    if (group)
        logs_update_group(c, group, json_pack("{s:b}", "protected", json_is_true(enabled)));
}

struct selection {
    const char *prefix, *substring, *class;
    const json_t *identifiers;
};

static void read_selection(struct call *c, struct selection *ret)
{
    const json_t *accounts = logs_list(c, "accountIdentifiers", 0, 20);

    ret->prefix = logs_text(c, "logGroupNamePrefix", 1, LOG_GROUP_NAME_BYTES_MAX);
    ret->substring = logs_text(c, "logGroupNamePattern", 0, LOG_GROUP_NAME_BYTES_MAX);
    ret->class = logs_text(c, "logGroupClass", 0, 64);
    ret->identifiers = logs_list(c, "logGroupIdentifiers", 1, PAGE_GROUPS_MAX);
    if ((ret->prefix != NULL) + (ret->substring != NULL) + (ret->identifiers != NULL) > 1)
        logs_invalid(c, "Specify only one of logGroupNamePrefix, logGroupNamePattern and "
                        "logGroupIdentifiers.");
    for (size_t i = 0; i < json_array_size(accounts); i++)
        if (strcmp(json_string_value(json_array_get(accounts, i)), c->config->account_id) != 0)
            logs_invalid(c, "accountIdentifiers: other accounts are not supported by klamm.");
}

static bool is_selected(struct call *c, const struct selection *s, const char *name)
{
    bool is_listed = !s->identifiers;

    for (size_t i = 0; i < json_array_size(s->identifiers); i++)
        is_listed |=
            str_is(log_group_name_in(c->config, json_string_value(json_array_get(s->identifiers, i))), name);
    return is_listed && (!s->substring || strstr(name, s->substring)) &&
           (!s->class || strcmp(s->class, "STANDARD") == 0);
}

static json_t *describe_group(struct call *c, const char *arn, const json_t *group)
{
    int64_t bytes = log_service_sink_bytes(c->logs, log_group_id(group));
    json_t *days = json_object_get(group, "retention_days");
    json_t *o = json_pack("{s:O, s:O, s:i, s:s, s:s, s:s, s:O}", "logGroupName",
                          json_object_get(group, "name"), "creationTime",
                          json_object_get(group, "created_ms"), "metricFilterCount", 0, "arn",
                          arena_printf(c->arena, "%s:*", arn), "logGroupArn", arn, "logGroupClass",
                          "STANDARD", "deletionProtectionEnabled", json_object_get(group, "protected"));

    if (bytes >= 0)
        json_object_set_new(o, "storedBytes", json_integer(bytes));
    if (json_integer_value(days))
        json_object_set(o, "retentionInDays", days);
    return o;
}

void logs_describe_groups(struct call *c)
{
    struct page page = { .max = (int)logs_number(c, "limit", 1, PAGE_GROUPS_MAX, PAGE_GROUPS_MAX) };
    const char *token = logs_text(c, "nextToken", 1, 4096), **arns;
    size_t name_at = strlen(logs_group_arn(c, "")), n;
    struct selection selection;
    json_t *groups;

    read_selection(c, &selection);
    if (token && !page_token_parse(c, str_of(token), &page.after))
        logs_invalid(c, "The specified nextToken is invalid.");
    if (call_refused(c))
        return;
    groups = json_array();
    c->answer = json_pack("{s:o}", "logGroups", groups);
    arns = document_list(c, DOCUMENT_LOG_GROUP,
                         logs_group_arn(c, selection.prefix ? selection.prefix : ""), &n);
    for (size_t i = 0; i < n && !page.more; i++)
        if (is_selected(c, &selection, arns[i] + name_at) && page_take(&page, arns[i]))
            json_array_append_new(groups, describe_group(c, arns[i], document_find(c, arns[i])));
    page_end(c, &page);
}
