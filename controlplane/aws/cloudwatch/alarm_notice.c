#include "controlplane/aws/cloudwatch/alarm_notice.h"

#include <ctype.h>
#include <time.h>

#include "common/json.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"

enum { POINTS_LISTED_MAX = 10 };

static json_t *format_time(int64_t ms)
{
    time_t seconds = ms / 1000;
    struct tm t = { 0 };
    char text[40] = "";

    if (gmtime_r(&seconds, &t))
        strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &t);
    return json_sprintf("%s.%03d+0000", text, (int)(ms % 1000));
}

static json_t *convert_dimensions(const json_t *metric)
{
    json_t *list = json_array(), *d;
    size_t i;

    json_array_foreach (json_object_get(metric, "Dimensions"), i, d)
        json_array_append_new(list, json_pack("{s:s, s:s}", "value", json_get_text(d, "Value"), "name",
                                              json_get_text(d, "Name")));
    return list;
}

static json_t *convert_queries(const json_t *definition)
{
    json_t *queries = json_deep_copy(json_object_get(definition, "Metrics")), *q;
    size_t i;

    json_array_foreach (queries, i, q) {
        json_t *metric = json_object_get(json_object_get(q, "MetricStat"), "Metric");

        if (metric)
            json_object_set_new(metric, "Dimensions", convert_dimensions(metric));
    }
    return queries;
}

/* "SampleCount" becomes "SAMPLE_COUNT". */
static json_t *convert_statistic(const char *name)
{
    char text[32];
    size_t n = 0;

    for (; *name && n + 2 < sizeof(text); name++) {
        if (n && isupper((unsigned char)*name))
            text[n++] = '_';
        text[n++] = (char)toupper((unsigned char)*name);
    }
    return json_stringn(text, n);
}

static json_t *make_trigger(const json_t *d)
{
    static const char *const copied[] = { "MetricName",        "Namespace",
                                          "ExtendedStatistic", "Period",
                                          "EvaluationPeriods", "DatapointsToAlarm",
                                          "Threshold",         "ComparisonOperator",
                                          "TreatMissingData",  "EvaluateLowSampleCountPercentile" };
    json_t *t = json_pack("{s:s, s:s}", "TreatMissingData", "missing",
                          "EvaluateLowSampleCountPercentile", "");
    const char *statistic = json_get_text(d, "Statistic");

    for (size_t i = 0; i < ARRAY_LEN(copied); i++)
        if (json_object_get(d, copied[i]))
            json_object_set(t, copied[i], json_object_get(d, copied[i]));
    if (json_array_size(json_object_get(d, "Metrics"))) {
        json_object_set_new(t, "Metrics", convert_queries(d));
        return t;
    }
    json_object_update_new(t, json_pack("{s:s, s:o*, s:O?, s:o}", "StatisticType",
                                        statistic ? "Statistic" : "ExtendedStatistic", "Statistic",
                                        statistic ? convert_statistic(statistic) : NULL, "Unit",
                                        json_object_get(d, "Unit"), "Dimensions",
                                        convert_dimensions(d)));
    return t;
}

json_t *alarm_make_notice(const struct config *config, const json_t *alarm, const char *old_state)
{
    const json_t *d = json_object_get(alarm, "definition");
    json_t *notice = json_pack(
        "{s:s, s:s?, s:s, s:o, s:s, s:s, s:o, s:s, s:s, s:s, s:o}", "AlarmName",
        json_get_text(d, "AlarmName"), "AlarmDescription", json_get_text(d, "AlarmDescription"),
        "AWSAccountId", config->account_id, "AlarmConfigurationUpdatedTimestamp",
        format_time(json_integer_value(json_object_get(alarm, "updated_ms"))), "NewStateValue",
        json_get_text(alarm, "state"), "NewStateReason", json_get_text(alarm, "reason"), "StateChangeTime",
        format_time(json_integer_value(json_object_get(alarm, "state_ms"))), "Region", config->region,
        "AlarmArn", json_get_text(alarm, "arn"), "OldStateValue", old_state, "Trigger", make_trigger(d));

    for (unsigned state = 0; state < ALARM_STATES; state++) {
        json_t *actions = json_object_get(d, alarm_action_members[state]);

        json_object_set_new(notice, alarm_action_members[state],
                            actions ? json_incref(actions) : json_array());
    }
    return notice;
}

char *alarm_print_reason_data(const struct alarm_rule *r, const struct alarm_verdict *v,
                              int64_t now_ms)
{
    json_t *recent = json_array(), *evaluated = json_array(), *data;
    char *text;

    for (unsigned i = 0; i < v->points_n && i < POINTS_LISTED_MAX; i++) {
        const struct metric_point *p = &v->points[v->points_n - 1 - i];

        json_array_insert_new(recent, 0, json_real(p->value));
        json_array_append_new(
            evaluated,
            json_pack("{s:o, s:f}", "timestamp", format_time(p->time_s * 1000), "value", p->value));
    }
    data = json_pack("{s:s, s:o, s:I, s:o, s:f, s:o}", "version", "1.0", "queryDate",
                     format_time(now_ms), "period", (json_int_t)r->period_s, "recentDatapoints",
                     recent, "threshold", r->threshold, "evaluatedDatapoints", evaluated);
    text = json_dumps(data, JSON_COMPACT | JSON_REAL_PRECISION(15));
    json_decref(data);
    return text;
}
