#include "controlplane/aws/cloudwatch/alarm_definition.h"

#include <math.h>
#include <stdlib.h>

#include "common/json.h"

enum { DEFINITION_BYTES_MAX = 32768, METRICS_MAX = 10, EXPRESSIONS_MAX = 10, DAY_S = 86400 };

const char *const alarm_action_members[] = { "InsufficientDataActions", "OKActions",
                                             "AlarmActions" };

unsigned alarm_find_name(const char *const *names, unsigned n, const char *name)
{
    for (unsigned i = 0; name && i < n; i++)
        if (strcmp(names[i], name) == 0)
            return i;
    return n;
}

static err_t check_members(const json_t *d, struct why *reterr)
{
    static const char *const unsupported[] = { "ThresholdMetricId", "EvaluationCriteria",
                                               "EvaluationInterval", "WarmUpConfiguration",
                                               "ActionConfiguration" };
    static const char *const required[] = { "EvaluationPeriods", "ComparisonOperator",
                                            "Threshold" };
    const char *name = json_get_text(d, "AlarmName");

    for (size_t i = 0; i < ARRAY_LEN(unsupported); i++)
        if (json_object_get(d, unsupported[i]))
            return why(reterr, ERR_UNSUPPORTED, "%s is not supported by klamm.", unsupported[i]);
    if (json_object_get(json_object_get(d, "EvaluationWindow"), "WallClockWindow"))
        return why(reterr, ERR_UNSUPPORTED,
                   "EvaluationWindow.WallClockWindow is not supported by klamm.");
    for (size_t i = 0; i < ARRAY_LEN(required); i++)
        if (!json_object_get(d, required[i]))
            return why(reterr, ERR_INVALID, "The parameter %s is required.", required[i]);
    for (; *name; name++)
        if ((uint8_t)*name < ' ' || *name == 0x7f)
            return why(reterr, ERR_INVALID, "AlarmName must not contain control characters.");
    if (json_dumpb(d, NULL, 0, JSON_COMPACT) > DEFINITION_BYTES_MAX)
        return why(reterr, ERR_INVALID, "The definition of an alarm must not exceed %d bytes.",
                   DEFINITION_BYTES_MAX);
    return ERR_OK;
}

static err_t check_actions(const json_t *d, struct why *reterr)
{
    for (unsigned state = 0; state < ALARM_STATES; state++) {
        const json_t *actions = json_object_get(d, alarm_action_members[state]);

        for (size_t i = 0; i < json_array_size(actions); i++) {
            const char *action = json_string_value(json_array_get(actions, i));

            if (strncmp(action, "arn:", 4) != 0 ||
                !metric_is_valid_text(action, METRIC_VALUE_BYTES_MAX))
                return why(reterr, ERR_INVALID,
                           "%s: an action must be an ARN. To call a webhook of klammd.yaml, use "
                           "arn:aws:sns:REGION:ACCOUNT:WEBHOOK_NAME.",
                           alarm_action_members[state]);
        }
    }
    return ERR_OK;
}

static err_t check_period(const json_t *holder, struct why *reterr)
{
    if (json_get_int(holder, "Period") % 60 == 0)
        return ERR_OK;
    return why(
        reterr, ERR_UNSUPPORTED,
        "Period must be a multiple of 60. High-resolution alarms are not supported by klamm.");
}

static err_t check_metrics(const json_t *d, struct why *reterr)
{
    static const char *const single[] = { "Namespace", "MetricName", "Dimensions",       "Period",
                                          "Unit",      "Statistic",  "ExtendedStatistic" };
    const json_t *queries = json_object_get(d, "Metrics");
    size_t metrics_n = 0;
    err_t e = ERR_OK;

    for (size_t i = 0; i < ARRAY_LEN(single); i++) {
        const json_t *value = json_object_get(d, single[i]);

        if (value && (!json_is_array(value) || json_array_size(value)))
            return why(reterr, ERR_INVALID, "%s cannot be combined with Metrics.", single[i]);
    }
    for (size_t i = 0; !e && i < json_array_size(queries); i++) {
        const json_t *stat = json_object_get(json_array_get(queries, i), "MetricStat");

        metrics_n += stat != NULL;
        e = check_period(stat ? stat : json_array_get(queries, i), reterr);
    }
    if (!e && (metrics_n > METRICS_MAX || json_array_size(queries) - metrics_n > EXPRESSIONS_MAX))
        return why(reterr, ERR_INVALID,
                   "Metrics: an alarm can have at most %d metrics and %d expressions.", METRICS_MAX,
                   EXPRESSIONS_MAX);
    return e;
}

static err_t check_single_metric(const json_t *d, struct why *reterr)
{
    const char *extended = json_get_text(d, "ExtendedStatistic");

    if (!json_object_get(d, "MetricName") || !json_object_get(d, "Namespace") ||
        !json_object_get(d, "Period"))
        return why(reterr, ERR_INVALID,
                   "An alarm needs either Metrics, or MetricName, Namespace and Period.");
    if (!json_object_get(d, "Statistic") == !extended)
        return why(reterr, ERR_INVALID,
                   "Exactly one of Statistic and ExtendedStatistic must be set.");
    if (extended && *extended != 'p')
        return why(
            reterr, ERR_UNSUPPORTED,
            "ExtendedStatistic '%.40s' is not supported by klamm. Use a percentile, such as p99.",
            extended);
    return check_period(d, reterr);
}

static bool has_metrics(const json_t *d)
{
    return json_array_size(json_object_get(d, "Metrics")) > 0;
}

static json_t *copy_metric(const json_t *d)
{
    return json_pack("{s:O, s:O, s:O*}", "Namespace", json_object_get(d, "Namespace"), "MetricName",
                     json_object_get(d, "MetricName"), "Dimensions",
                     json_object_get(d, "Dimensions"));
}

static json_t *make_query(const json_t *d, const char *id, const char *statistic)
{
    return json_pack("{s:s, s:{s:o, s:O, s:s, s:O*}}", "Id", id, "MetricStat", "Metric",
                     copy_metric(d), "Period", json_object_get(d, "Period"), "Stat", statistic,
                     "Unit", json_object_get(d, "Unit"));
}

static err_t read_rule(const json_t *d, struct alarm_rule *r, struct why *reterr)
{
    const char *missing = json_get_text(d, "TreatMissingData"),
               *extended = json_get_text(d, "ExtendedStatistic");
    const char *low = json_get_text(d, "EvaluateLowSampleCountPercentile");
    const char *comparison = json_get_text(d, "ComparisonOperator");
    const json_t *to_alarm = json_object_get(d, "DatapointsToAlarm");

    *r = (struct alarm_rule){
        .periods = (unsigned)json_get_int(d, "EvaluationPeriods"),
        .threshold = json_number_value(json_object_get(d, "Threshold")),
        .comparison = alarm_find_name(alarm_comparison_names, ALARM_COMPARISONS, comparison),
        .missing = missing ? alarm_find_name(alarm_missing_names, ALARM_TREATMENTS, missing) : ALARM_MISSING,
    };
    r->to_alarm = to_alarm ? (unsigned)json_integer_value(to_alarm) : r->periods;
    if (r->comparison == ALARM_COMPARISONS)
        return why(
            reterr, ERR_UNSUPPORTED,
            "ComparisonOperator %s needs anomaly detection, which is not supported by klamm.",
            comparison);
    if (r->missing == ALARM_TREATMENTS)
        return why(reterr, ERR_INVALID,
                   "TreatMissingData must be breaching, notBreaching, ignore or missing.");
    if (r->to_alarm > r->periods)
        return why(reterr, ERR_INVALID, "DatapointsToAlarm must not exceed EvaluationPeriods.");
    if (low && strcmp(low, "evaluate") != 0 && strcmp(low, "ignore") != 0)
        return why(reterr, ERR_INVALID,
                   "EvaluateLowSampleCountPercentile must be evaluate or ignore.");
    if (low && *low == 'i') {
        double share = extended ? strtod(extended + 1, NULL) / 100 : 0;

        if (!extended)
            return why(reterr, ERR_INVALID,
                       "EvaluateLowSampleCountPercentile: ignore needs ExtendedStatistic.");
        if (share > 0 && share < 1)
            r->samples_min = ceil(10 / fmin(share, 1 - share) - 1e-6);
    }
    return ERR_OK;
}

static err_t check_span(const struct alarm_rule *r, struct why *reterr)
{
    if (r->period_s * r->periods <= (r->period_s < 3600 ? DAY_S : 7 * DAY_S))
        return ERR_OK;
    return why(reterr, ERR_INVALID,
               "EvaluationPeriods * Period must not exceed one day, or seven days if Period is at "
               "least 3600.");
}

static bool hides_gaps(const json_t *queries)
{
    for (size_t i = 0; i < json_array_size(queries); i++) {
        const json_t *q = json_array_get(queries, i), *stat = json_object_get(q, "MetricStat");
        const char *expression = json_get_text(q, "Expression"), *statistic = json_get_text(stat, "Stat");

        if (expression && strcasestr(expression, "FILL"))
            return true;
        if (statistic && (strcmp(statistic, "Sum") == 0 || strcmp(statistic, "SampleCount") == 0) &&
            json_get_int(stat, "Period") > 60)
            return true;
    }
    return false;
}

static err_t make_plan(const json_t *d, const char *account_id, struct alarm_rule *r,
                       struct metric_plan **ret, struct why *reterr)
{
    const char *statistic =
        json_get_text(d, json_object_get(d, "Statistic") ? "Statistic" : "ExtendedStatistic");
    json_auto_t *queries = has_metrics(d) ? json_incref(json_object_get(d, "Metrics"))
                                          : json_pack("[o]", make_query(d, "metric", statistic));
    struct metric_plan *plan = NULL;
    err_t e = metric_plan_new(queries, account_id, &plan, reterr);

    r->hides_gaps = hides_gaps(queries);
    if (!e)
        e = metric_plan_check_alarm(plan, &r->period_s, reterr);
    if (!e)
        e = check_span(r, reterr);
    if (!e && r->samples_min > 0) {
        plan = metric_plan_free(plan);
        json_array_append_new(queries, make_query(d, "samples", "SampleCount"));
        e = metric_plan_new(queries, account_id, &plan, reterr);
    }
    *ret = e ? metric_plan_free(plan) : plan;
    return e;
}

err_t alarm_compile(const json_t *definition, const char *account_id, struct alarm_rule *ret_rule,
                    struct metric_plan **ret_plan, struct why *reterr)
{
    err_t e = check_members(definition, reterr);

    if (!e)
        e = check_actions(definition, reterr);
    if (!e)
        e = has_metrics(definition) ? check_metrics(definition, reterr)
                                    : check_single_metric(definition, reterr);
    if (!e)
        e = read_rule(definition, ret_rule, reterr);
    return e ? e : make_plan(definition, account_id, ret_rule, ret_plan, reterr);
}

json_t *alarm_list_metrics(const json_t *definition)
{
    const json_t *queries = json_object_get(definition, "Metrics");
    json_t *metrics = json_array();

    if (!has_metrics(definition))
        json_array_append_new(metrics, copy_metric(definition));
    for (size_t i = 0; i < json_array_size(queries); i++) {
        json_t *metric =
            json_object_get(json_object_get(json_array_get(queries, i), "MetricStat"), "Metric");

        if (metric)
            json_array_append(metrics, metric);
    }
    return metrics;
}
