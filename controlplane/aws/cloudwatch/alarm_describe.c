#include "controlplane/aws/cloudwatch/alarm_describe.h"

#include <math.h>
#include <stdlib.h>

#include "common/json.h"
#include "common/text.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarms.h"
#include "controlplane/call/allow.h"
#include "controlplane/call/documents.h"
#include "controlplane/store/alarm_history.h"

enum { RECORDS_MAX = 100 };

const char *alarm_format_arn(struct call *c, const char *name)
{
    return allow_arn(c, "cloudwatch", arena_printf(c->arena, "alarm:%s", name));
}

static json_t *read_time(const json_t *alarm, const char *member)
{
    return target_seconds(json_integer_value(json_object_get(alarm, member)));
}

static json_t *describe_alarm(struct call *c, const char *arn)
{
    const json_t *alarm = document_find(c, arn);
    const char *failure;
    json_t *o =
        json_pack("{s:s, s:o, s:s, s:s, s:s*, s:o, s:o, s:s*, s:[], s:[], s:[], s:[]}", "AlarmArn", arn,
                  "AlarmConfigurationUpdatedTimestamp", read_time(alarm, "updated_ms"), "StateValue",
                  json_get_text(alarm, "state"), "StateReason", json_get_text(alarm, "reason"),
                  "StateReasonData", json_get_text(alarm, "reason_data"), "StateUpdatedTimestamp",
                  read_time(alarm, "state_ms"), "StateTransitionedTimestamp", read_time(alarm, "state_ms"),
                  "EvaluationState", alarms_evaluation_state(c->alarms, arn, &failure), "OKActions",
                  "AlarmActions", "InsufficientDataActions", "Dimensions");

    json_object_update(o, json_object_get(alarm, "definition"));
    return o;
}

static bool wants_metric_alarms(const struct call *c)
{
    const json_t *types = json_object_get(c->body, "AlarmTypes");

    for (size_t i = 0; i < json_array_size(types); i++)
        if (strcmp(json_string_value(json_array_get(types, i)), "MetricAlarm") == 0)
            return true;
    return !json_array_size(types);
}

static bool has_action_with_prefix(const json_t *definition, const char *prefix)
{
    for (unsigned state = 0; state < ALARM_STATES; state++) {
        const json_t *actions = json_object_get(definition, alarm_action_members[state]);

        for (size_t i = 0; i < json_array_size(actions); i++)
            if (text_has_prefix(json_string_value(json_array_get(actions, i)), prefix))
                return true;
    }
    return false;
}

static bool passes_filters(const struct call *c, const json_t *alarm)
{
    const json_t *definition = json_object_get(alarm, "definition");
    const json_t *names = json_object_get(c->body, "AlarmNames"),
                 *state = json_object_get(c->body, "StateValue");
    const char *action_prefix = allow_member(c, "ActionPrefix");

    return (!json_array_size(names) ||
            document_list_has(names, json_object_get(definition, "AlarmName"))) &&
           (!state || json_equal(state, json_object_get(alarm, "state"))) &&
           (!action_prefix || has_action_with_prefix(definition, action_prefix));
}

void cloudwatch_describe_alarms(struct call *c)
{
    const char *prefix = allow_member(c, "AlarmNamePrefix"), **arns;
    json_t *list;
    struct page page;
    size_t n;

    if (prefix && json_array_size(json_object_get(c->body, "AlarmNames")))
        target_refuse(c, "ValidationError", "AlarmNames and AlarmNamePrefix cannot be combined.");
    if (!document_page(c, "MaxRecords", RECORDS_MAX, "NextToken", "InvalidNextToken", &page))
        return;
    list = json_array();
    c->answer =
        json_pack("{s:o, s:[], s:[]}", "MetricAlarms", list, "CompositeAlarms", "LogAlarms");
    /* Only composite alarms have children. */
    if (!wants_metric_alarms(c) || allow_member(c, "ChildrenOfAlarmName") ||
        allow_member(c, "ParentsOfAlarmName"))
        return;
    arns = document_list(c, DOCUMENT_ALARM, alarm_format_arn(c, prefix ? prefix : ""), &n);
    for (size_t i = 0; i < n && !page.more; i++)
        if (passes_filters(c, document_find(c, arns[i])) && page_take(&page, arns[i]))
            json_array_append_new(list, describe_alarm(c, arns[i]));
    if (page.more)
        json_object_set_new(c->answer, "NextToken", page_token_print(page.last));
}

static bool watches_metric(const struct call *c, const json_t *definition)
{
    static const char *const filters[] = { "MetricName",        "Namespace", "Statistic",
                                           "ExtendedStatistic", "Period",    "Unit" };
    const json_t *wanted = json_object_get(c->body, "Dimensions"),
                 *own = json_object_get(definition, "Dimensions");

    for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
        const json_t *value = json_object_get(c->body, filters[i]);

        if (value && !json_equal(value, json_object_get(definition, filters[i])))
            return false;
    }
    for (size_t i = 0; i < json_array_size(own); i++)
        if (!document_list_has(wanted, json_array_get(own, i)))
            return false;
    return json_array_size(wanted) == json_array_size(own);
}

void cloudwatch_describe_alarms_for_metric(struct call *c)
{
    size_t n;
    const char **arns = document_list(c, DOCUMENT_ALARM, alarm_format_arn(c, ""), &n);
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        if (watches_metric(c, json_object_get(document_find(c, arns[i]), "definition")))
            json_array_append_new(list, describe_alarm(c, arns[i]));
    c->answer = json_pack("{s:o}", "MetricAlarms", list);
}

struct listing {
    json_t *items;
    size_t max;
    int64_t last;
    bool more;
};

static void take_item(void *ctx, const struct alarm_item *item)
{
    struct listing *l = ctx;

    l->more = json_array_size(l->items) == l->max;
    if (l->more)
        return;
    json_array_append_new(l->items,
                          json_pack("{s:s, s:s, s:o, s:s, s:s, s:s}", "AlarmName", item->alarm_name,
                                    "AlarmType", "MetricAlarm", "Timestamp",
                                    target_seconds(item->at_ms), "HistoryItemType", item->type,
                                    "HistorySummary", item->summary, "HistoryData", item->data));
    l->last = item->number;
}

static int64_t read_date(const struct call *c, const char *member, int64_t otherwise)
{
    const json_t *seconds = json_object_get(c->body, member);

    return seconds ? llround(json_number_value(seconds) * 1000) : otherwise;
}

void cloudwatch_describe_alarm_history(struct call *c)
{
    const char *order = allow_member(c, "ScanBy");
    struct alarm_item_filter f = { .alarm_name = allow_member(c, "AlarmName"),
                                   .type = allow_member(c, "HistoryItemType"),
                                   .from_ms = read_date(c, "StartDate", 0),
                                   .to_ms = read_date(c, "EndDate", INT64_MAX),
                                   .ascending = order && strcmp(order, "TimestampAscending") == 0 };
    struct listing l = { 0 };
    struct page page;

    if (!document_page(c, "MaxRecords", RECORDS_MAX, "NextToken", "InvalidNextToken", &page))
        return;
    f.after = page.after.p ? strtoll(arena_text(c->arena, page.after), NULL, 10) : 0;
    f.max = page.max + 1;
    l = (struct listing){ .items = json_array(), .max = (size_t)page.max };
    c->answer = json_pack("{s:o}", "AlarmHistoryItems", l.items);
    if (page.after.p && f.after <= 0)
        target_refuse(c, "InvalidNextToken", "NextToken belongs to another operation.");
    else if (wants_metric_alarms(c) && !allow_member(c, "AlarmContributorId") &&
             !store_list_alarm_items(c->store, &f, take_item, &l))
        target_refuse(c, "InternalServiceError",
                      "The alarm history could not be read from klammd.db.");
    if (l.more)
        json_object_set_new(c->answer, "NextToken",
                            page_token_print(arena_printf(c->arena, "%lld", (long long)l.last)));
}
