#include "controlplane/aws/cloudwatch/alarm_store.h"

#include <stdlib.h>

#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarm_notice.h"
#include "controlplane/call/documents.h"
#include "controlplane/store/alarm_history.h"
#include "controlplane/store/event.h"

enum { SUMMARY_BYTES_MAX = 255, DATA_BYTES_MAX = 4095 };

/* Drops the members that hold objects, the last one first, until the text fits CloudWatch's limit.
 */
static char *print_data(json_t *data)
{
    for (;;) {
        const char *key, *last = NULL;
        json_t *value;

        json_object_foreach (data, key, value)
            last = json_is_object(value) ? key : last;
        if (!last || json_dumpb(data, NULL, 0, JSON_COMPACT) <= DATA_BYTES_MAX)
            return json_dumps(data, JSON_COMPACT);
        json_object_del(data, last);
    }
}

void alarm_record(struct store *s, const char *alarm_name, const char *type, int64_t now_ms,
                  json_t *data, const char *summary)
{
    size_t n = strnlen(summary, SUMMARY_BYTES_MAX);
    OWNED_MEM char *text = print_data(data);
    OWNED_MEM char *cut = NULL;

    while (n && (summary[n] & 0xc0) == 0x80)
        n--;
    cut = mem_strndup(summary, n);
    store_put_alarm_item(s, &(struct alarm_item){ 0, now_ms, alarm_name, type, cut, text });
    json_decref(data);
}

/* Returns a new object whose keys are the ARNs of the clusters that the alarm's dimensions name. */
static json_t *find_clusters(struct store *s, const json_t *definition)
{
    json_t *metrics = alarm_list_metrics(definition), *clusters = json_object(), *metric, *d;
    size_t i, k;

    json_array_foreach (metrics, i, metric)
        json_array_foreach (json_object_get(metric, "Dimensions"), k, d) {
            const struct cluster *c = strcmp(json_get_text(d, "Name"), "Cluster Name") == 0
                                          ? store_cluster_named(s, str_of(json_get_text(d, "Value")))
                                          : NULL;

            if (c)
                json_object_set_new(clusters, c->arn, json_true());
        }
    json_decref(metrics);
    return clusters;
}

static json_t *describe_state(const json_t *alarm)
{
    const char *data = json_get_text(alarm, "reason_data");

    return json_pack("{s:s, s:s, s:o*}", "stateValue", json_get_text(alarm, "state"), "stateReason",
                     json_get_text(alarm, "reason"), "stateReasonData",
                     data ? json_loads(data, 0, NULL) : NULL);
}

static void record_change(struct store *s, const json_t *before, const json_t *after,
                          json_t *clusters)
{
    const char *name = json_get_text(json_object_get(after, "definition"), "AlarmName"), *arn;
    const char *from = json_get_text(before, "state"), *to = json_get_text(after, "state");
    OWNED_MEM char *summary = mem_printf("Alarm updated from %s to %s", from, to);
    json_t *value;

    alarm_record(s, name, "StateUpdate", json_integer_value(json_object_get(after, "state_ms")),
                 json_pack("{s:s, s:o, s:o}", "version", "1.0", "newState", describe_state(after),
                           "oldState", describe_state(before)),
                 summary);
    json_object_foreach (clusters, arn, value)
        store_put_event(
            s, arn, "ALARM_STATE_CHANGED",
            json_pack("{s:s, s:s, s:s}", "alarmName", name, "oldState", from, "newState", to),
            "Alarm %s changed from %s to %s. %s", name, from, to, json_get_text(after, "reason"));
    log_event(strcmp(to, "ALARM") == 0 ? LOG_WARN : LOG_INFO, "alarm_state_changed",
              "alarm=\"%s\" from=%s to=%s", name, from, to);
}

json_t *alarm_change_state(struct store *s, const struct config *config, const char *arn,
                           const struct alarm_change *change, int64_t now_ms)
{
    const json_t *before = store_document(s, DOCUMENT_ALARM, arn);
    const json_t *definition = json_object_get(before, "definition");
    json_t *after = document_with(
        before, json_pack("{s:s, s:s, s:s?, s:I}", "state", alarm_state_names[change->state],
                          "reason", change->reason, "reason_data", change->reason_data, "state_ms",
                          (json_int_t)now_ms));
    json_t *clusters = find_clusters(s, definition), *notifications = json_array(), *action;
    size_t i;

    record_change(s, before, after, clusters);
    if (json_is_true(json_object_get(definition, "ActionsEnabled")))
        json_array_foreach (json_object_get(definition, alarm_action_members[change->state]), i,
                            action)
            json_array_append_new(notifications,
                                  json_pack("{s:O, s:o, s:O, s:I}", "action", action, "notice",
                                            alarm_make_notice(config, after, json_get_text(before, "state")),
                                            "clusters", clusters, "created_ms", (json_int_t)now_ms));
    json_decref(clusters);
    store_put_document(s, DOCUMENT_ALARM, arn, after);
    return notifications;
}

void alarm_record_action(struct store *s, const json_t *notification, const char *failure,
                         int64_t now_ms)
{
    json_t *notice = json_object_get(notification, "notice"), *value;
    const char *name = json_get_text(notice, "AlarmName"), *action = json_get_text(notification, "action"),
               *arn;
    OWNED_MEM char *summary = failure
                                  ? mem_printf("Failed to execute action %s. %s", action, failure)
                                  : mem_printf("Successfully executed action %s", action);

    alarm_record(s, name, "Action", now_ms,
                 json_pack("{s:s, s:O, s:s, s:s?, s:O}", "actionState",
                           failure ? "Failed" : "Succeeded", "stateUpdateTimestamp",
                           json_object_get(notification, "created_ms"), "notificationResource",
                           action, "error", failure, "publishedMessage", notice),
                 summary);
    if (!failure)
        return;
    log_event(LOG_ERROR, "alarm_action_failed", "alarm=\"%s\" action=\"%s\" reason=\"%s\"", name,
              action, failure);
    json_object_foreach (json_object_get(notification, "clusters"), arn, value)
        if (store_cluster(s, str_of(arn)))
            store_put_event(s, arn, "ALARM_ACTION_FAILED",
                            json_pack("{s:s, s:s}", "alarmName", name, "action", action),
                            "Alarm %s: %s", name, summary);
}

void alarm_commit(struct store *s)
{
    struct why reason;

    if (!store_commit(s, &reason))
        return;
    log_event(LOG_ERROR, "store_broken", "reason=\"%s\"", reason.text);
    exit(1);
}
