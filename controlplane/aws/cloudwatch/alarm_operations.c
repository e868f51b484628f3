/* The operations that change alarms and their tags. */
#include "common/json.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarm_describe.h"
#include "controlplane/aws/cloudwatch/alarms.h"
#include "controlplane/aws/cloudwatch/cloudwatch.h"
#include "controlplane/call/allow.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/documents.h"
#include "controlplane/call/tags.h"

static const struct tag_rules tag_rules = { "Tags", "Key", "Value", 50, .invalid = "InvalidParameterValue" };

static void record_configuration(struct call *c, json_t *definition, const char *type,
                                 const char *member, const char *verb)
{
    const char *name = json_get_text(definition, "AlarmName");

    alarm_record(c->store, name, "ConfigurationUpdate", c->now_ms,
                 json_pack("{s:s, s:s, s:s, s:O}", "version", "1.0", "type", type, "principal",
                           c->caller->arn, member, definition),
                 arena_printf(c->arena, "Alarm \"%s\" %s", name, verb));
}

static size_t count_alarms(struct call *c)
{
    return json_object_size(store_documents(c->store, DOCUMENT_ALARM));
}

static void create_alarm(struct call *c, const char *arn, json_t *definition)
{
    json_auto_t *tags = tags_add(c, &tag_rules, NULL);

    if (count_alarms(c) >= ALARMS_MAX)
        target_refuse(c, "LimitExceeded", "The limit of %d alarms has been reached.", ALARMS_MAX);
    if (!call_refused(c)) {
        store_begin(c->store);
        store_put_document(
        c->store, DOCUMENT_ALARM, arn,
            json_pack("{s:s, s:O, s:O, s:I, s:s, s:s, s:I}", "arn", arn, "definition", definition,
                      "tags", tags, "updated_ms", (json_int_t)c->now_ms, "state",
                      alarm_state_names[ALARM_INSUFFICIENT_DATA], "reason",
                      "Unchecked: Initial alarm creation", "state_ms", (json_int_t)c->now_ms));
        record_configuration(c, definition, "Create", "createdAlarm", "created");
        call_commit(c);
    }
}

/* In a transaction. As in CloudWatch, an update changes neither the state nor the tags. */
static void update_alarm(struct call *c, const char *arn, json_t *definition)
{
    store_put_document(
        c->store, DOCUMENT_ALARM, arn,
        document_with(document_find(c, arn), json_pack("{s:O, s:I}", "definition", definition,
                                                       "updated_ms", (json_int_t)c->now_ms)));
    record_configuration(c, definition, "Update", "updatedAlarm", "updated");
    alarms_forget(c->alarms, arn);
}

static void put_metric_alarm(struct call *c)
{
    const char *arn = alarm_format_arn(c, allow_member(c, "AlarmName"));
    json_t *definition = json_pack("{s:b}", "ActionsEnabled", true), *query;
    OWNED(metric_plan) plan = NULL;
    struct alarm_rule rule;
    struct why reason;
    size_t i;

    json_object_update(definition, c->body);
    json_object_del(definition, "Tags");
    json_array_foreach (json_object_get(definition, "Metrics"), i, query)
        json_object_update_missing_new(query, json_pack("{s:b}", "ReturnData", true));
    if (alarm_compile(definition, c->config->account_id, &rule, &plan, &reason)) {
        target_refuse(c, "ValidationError", "%s", reason.text);
    } else if (document_find(c, arn)) {
        store_begin(c->store);
        update_alarm(c, arn, definition);
        call_commit(c);
    } else {
        create_alarm(c, arn, definition);
    }
    json_decref(definition);
}

/* As in CloudWatch, names that do not exist are skipped. */
static void change_named_alarms(struct call *c,
                                void (*change)(struct call *c, const char *arn, json_t *definition))
{
    json_t *name;
    size_t i;

    store_begin(c->store);
    json_array_foreach (json_object_get(c->body, "AlarmNames"), i, name) {
        const char *arn = alarm_format_arn(c, json_string_value(name));
        json_auto_t *definition = json_deep_copy(json_object_get(document_find(c, arn), "definition"));

        if (definition)
            change(c, arn, definition);
    }
    call_commit(c);
}

static void delete_alarm(struct call *c, const char *arn, json_t *definition)
{
    record_configuration(c, definition, "Delete", "deletedAlarm", "deleted");
    store_put_document(c->store, DOCUMENT_ALARM, arn, NULL);
    alarms_forget(c->alarms, arn);
}

static void delete_alarms(struct call *c)
{
    change_named_alarms(c, delete_alarm);
}

static void switch_actions(struct call *c, const char *arn, json_t *definition)
{
    json_t *enabled = json_boolean(strcmp(c->action, "EnableAlarmActions") == 0);

    if (json_equal(json_object_get(definition, "ActionsEnabled"), enabled))
        return;
    json_object_set(definition, "ActionsEnabled", enabled);
    update_alarm(c, arn, definition);
}

static void switch_alarm_actions(struct call *c)
{
    change_named_alarms(c, switch_actions);
}

static void set_alarm_state(struct call *c)
{
    const char *arn = alarm_format_arn(c, allow_member(c, "AlarmName")),
               *state = allow_member(c, "StateValue");
    struct alarm_change change = { alarm_find_name(alarm_state_names, ALARM_STATES, state),
                                   allow_member(c, "StateReason"),
                                   allow_member(c, "StateReasonData") };
    const json_t *alarm = document_find(c, arn);
    json_auto_t *data = change.reason_data ? json_loads(change.reason_data, JSON_DECODE_ANY, NULL) : NULL;

    if (!alarm)
        target_refuse(c, "ResourceNotFound", "The alarm %s does not exist.",
                      allow_member(c, "AlarmName"));
    else if (change.reason_data && *change.reason_data && !data)
        target_refuse(c, "InvalidFormat", "StateReasonData must be JSON.");
    else if (strcmp(state, json_get_text(alarm, "state")) != 0)
        alarms_set_state(c->alarms, arn, &change, c->now_ms);
}

/* Returns ResourceARN. Refuses the call unless that is the ARN of an existing alarm. */
static const char *find_tagged_alarm(struct call *c)
{
    const char *arn = allow_member(c, "ResourceARN");

    if (document_kind_of(arn) != DOCUMENT_ALARM)
        target_refuse(c, "InvalidParameterValue", "ResourceARN must be the ARN of an alarm.");
    else if (!document_find(c, arn))
        target_refuse(c, "ResourceNotFoundException", "The resource %s does not exist.", arn);
    return arn;
}

static void tag_resource(struct call *c)
{
    tags_tag_document(c, &tag_rules, find_tagged_alarm(c));
}

static void untag_resource(struct call *c)
{
    tags_untag_document(c, &tag_rules, find_tagged_alarm(c));
}

static void list_tags_for_resource(struct call *c)
{
    const char *arn = find_tagged_alarm(c);

    if (!call_refused(c))
        c->answer = json_pack("{s:o}", "Tags", tags_list(&tag_rules, tags_find(c, arn)));
}

const struct aws_operation cloudwatch_operations[] = {
    READS("ListMetrics", cloudwatch_list_metrics),
    READS("GetMetricData", cloudwatch_get_metric_data),
    READS("GetMetricStatistics", cloudwatch_get_metric_statistics),
    CHANGES("PutMetricAlarm", put_metric_alarm),
    READS("DescribeAlarms", cloudwatch_describe_alarms),
    READS("DescribeAlarmsForMetric", cloudwatch_describe_alarms_for_metric),
    READS("DescribeAlarmHistory", cloudwatch_describe_alarm_history),
    CHANGES("DeleteAlarms", delete_alarms),
    CHANGES("EnableAlarmActions", switch_alarm_actions),
    CHANGES("DisableAlarmActions", switch_alarm_actions),
    CHANGES("SetAlarmState", set_alarm_state),
    READS("ListTagsForResource", list_tags_for_resource),
    CHANGES("TagResource", tag_resource),
    CHANGES("UntagResource", untag_resource),
    { .name = NULL },
};
