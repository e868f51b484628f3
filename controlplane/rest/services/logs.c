/* CloudWatch Logs. */
#include "controlplane/aws/logs/logs.h"
#include "controlplane/call/allow.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/protocols.h"
#include "controlplane/rest/services/logs_models.h"

static const struct aws_operation operations[] = {
    CHANGES("CreateLogGroup", logs_create_group),
    CHANGES("DeleteLogGroup", logs_delete_group),
    READS("DescribeLogGroups", logs_describe_groups),
    CHANGES("PutRetentionPolicy", logs_put_retention),
    CHANGES("DeleteRetentionPolicy", logs_delete_retention),
    CHANGES("PutLogGroupDeletionProtection", logs_put_deletion_protection),
    CHANGES("TagResource", logs_tag),
    CHANGES("UntagResource", logs_untag),
    READS("ListTagsForResource", logs_list_tags),
    CHANGES("TagLogGroup", logs_tag),
    CHANGES("UntagLogGroup", logs_untag),
    READS("ListTagsLogGroup", logs_list_tags),
    READS("DescribeLogStreams", logs_describe_streams),
    READS("GetLogEvents", logs_get_events),
    READS("FilterLogEvents", logs_filter_events),
    { .name = NULL },
};

/* As in AWS, the operations that take a resourceArn are checked against the plain ARN of the group. The
 * others are checked against "GROUP:log-stream:" and a stream name, if any, which "GROUP:*" matches. */
static void find_new_group(struct call *c, const char *name, struct resource *r)
{
    const char *group = logs_group_arn(c, name ? name : "*"), *stream = allow_member(c, "logStreamName");

    r->arn = allow_member(c, "resourceArn")
                 ? group
                 : arena_printf(c->arena, "%s:log-stream:%s", group, stream ? stream : "");
}

static void find_group(struct call *c, const char *name, struct resource *r)
{
    find_new_group(c, name, r);
    r->tags = json_object_get(document_find(c, logs_group_arn(c, name ? name : "*")), "tags");
}

#define GROUP FIND(find_group, DERIVED(logs_group_name))
#define NEW_GROUP FIND(find_new_group, DERIVED(logs_group_name))

static const struct permission permissions[] = {
    ROW("CreateLogGroup", NEW_GROUP, TAGS(MAP, MEMBER("tags"))),
    ROW("CreateLogGroup", ACTION("logs:TagResource"), NEW_GROUP, TAGS(MAP, MEMBER("tags")),
        IF(MEMBER("tags"))),
    ROW("DeleteLogGroup", GROUP),
    /* AWS checks this against a group with an empty name, which "log-group:*" matches. */
    ROW("DescribeLogGroups", FIND(find_group, CONSTANT(""))),
    ROW("PutRetentionPolicy", GROUP),
    ROW("DeleteRetentionPolicy", GROUP),
    ROW("PutLogGroupDeletionProtection", GROUP),
    ROW("TagResource", GROUP, TAGS(MAP, MEMBER("tags"))),
    ROW("UntagResource", GROUP, TAGS(KEYS, MEMBER("tagKeys[]"))),
    ROW("ListTagsForResource", GROUP),
    ROW("TagLogGroup", GROUP, TAGS(MAP, MEMBER("tags"))),
    ROW("UntagLogGroup", GROUP, TAGS(KEYS, MEMBER("tags[]"))),
    ROW("ListTagsLogGroup", GROUP),
    ROW("DescribeLogStreams", GROUP),
    ROW("GetLogEvents", GROUP),
    ROW("FilterLogEvents", GROUP),
    { .operation = NULL },
};

const struct aws_service logs_service = {
    .id = 9, .signing_name = "logs", .title = "CloudWatch Logs", .affects_access = AWS_ACCESS_NEVER,
    .protocol = &target_protocol, .target_prefix = "Logs_20140328.", .message_member = "message",
    .operations = operations, .permissions = permissions, .models = logs_models,
};
