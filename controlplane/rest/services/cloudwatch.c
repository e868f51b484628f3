/* CloudWatch. After adding an operation, run scripts/cloudwatch_shapes.py. */
#include "controlplane/aws/cloudwatch/cloudwatch.h"
#include "controlplane/aws/cloudwatch/wire.h"
#include "controlplane/call/allow.h"
#include "controlplane/call/documents.h"
#include "controlplane/permissions/rows.h"
#include "controlplane/rest/protocols.h"

/* Without an identifier, the check is against all alarms. */
static void find_alarm_by_arn(struct call *c, const char *arn, struct resource *r)
{
    r->arn = arn ? arn : allow_arn(c, "cloudwatch", "alarm:*");
    r->tags = json_object_get(document_find(c, r->arn), "tags");
}

static void find_alarm(struct call *c, const char *name, struct resource *r)
{
    find_alarm_by_arn(c, name ? allow_arn(c, "cloudwatch", arena_printf(c->arena, "alarm:%s", name)) : NULL,
                      r);
}

#define ALARM(...) FIND(find_alarm, __VA_ARGS__)
#define TAGGED_ALARM FIND(find_alarm_by_arn, MEMBER("ResourceARN"))

static const struct permission permissions[] = {
    ROW("ListMetrics"),
    ROW("GetMetricData"),
    ROW("GetMetricStatistics"),

    ROW("PutMetricAlarm", ALARM(MEMBER("AlarmName")), TAGS(ADDED, MEMBER("Tags[]")),
        KEYS(KEY("cloudwatch:AlarmActions", MEMBER("AlarmActions[]|OKActions[]|InsufficientDataActions[]")))),
    ROW("PutMetricAlarm", ACTION("cloudwatch:TagResource"), ALARM(MEMBER("AlarmName")),
        TAGS(ADDED, MEMBER("Tags[]")), IF(MEMBER("Tags[]"))),
    ROW("DescribeAlarms", ALARM(MEMBER("AlarmNames[]"))),
    ROW("DescribeAlarmsForMetric"),
    ROW("DescribeAlarmHistory", ALARM(MEMBER("AlarmName"))),
    ROW("DeleteAlarms", ALARM(MEMBER("AlarmNames[]"))),
    ROW("EnableAlarmActions", ALARM(MEMBER("AlarmNames[]"))),
    ROW("DisableAlarmActions", ALARM(MEMBER("AlarmNames[]"))),
    ROW("SetAlarmState", ALARM(MEMBER("AlarmName"))),
    ROW("ListTagsForResource", TAGGED_ALARM),
    ROW("TagResource", TAGGED_ALARM, TAGS(ADDED, MEMBER("Tags[]"))),
    ROW("UntagResource", TAGGED_ALARM, TAGS(KEYS, MEMBER("TagKeys[]"))),
    { .operation = NULL },
};

static void set_error_status(struct call *c)
{
    c->status = wire_find_error(c->error_type, c->status).status;
}

const struct aws_service cloudwatch_service = {
    .id = 8, .signing_name = "monitoring", .action_prefix = "cloudwatch", .title = "CloudWatch",
    .protocol = &cloudwatch_protocol, .target_prefix = WIRE_SERVICE ".", .adapt_error = set_error_status,
    .operations = cloudwatch_operations, .permissions = permissions, .affects_access = AWS_ACCESS_NEVER,
    .has_no_receipts = true, /* its changes can be repeated, and its results depend on the wire format */
};
