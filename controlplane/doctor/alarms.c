#include "controlplane/doctor/doctor.h"

#include <unistd.h>

#include "api/doctor/finding.h"
#include "common/json.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarms.h"

enum { GROUPS_MAX = 20 };

/* One cause can affect thousands of alarms, so `groups` maps each cause to the names of its alarms.
 */
static void add_to_group(json_t *groups, const char *cause, const json_t *definition)
{
    if (!json_object_get(groups, cause))
        json_object_set_new(groups, cause, json_object());
    json_object_set_new(json_object_get(groups, cause), json_get_text(definition, "AlarmName"), json_true());
}

/* Takes `groups` over. The problem is `before`, the cause and `after`. */
static void report_groups(struct doctor *d, json_t *groups, const char *before, const char *after,
                          const char *remedy)
{
    unsigned reported = 0;
    const char *cause;
    json_t *names;

    json_object_foreach (groups, cause, names) {
        const char *first = json_object_iter_key(json_object_iter(names));
        size_t more = json_object_size(names) - 1;
        OWNED_MEM char *subject =
            more ? mem_printf("alarm %s and %zu more", first, more) : mem_printf("alarm %s", first);

        if (reported++ < GROUPS_MAX)
            finding_add(d->findings, FINDING_WARNING, "alarm", subject, "%s%s%s\n%s", before, cause,
                        after, remedy);
    }
    json_decref(groups);
}

static void find_unknown_actions(struct doctor *d, const json_t *definition, json_t *groups)
{
    json_t *action;
    size_t i;

    for (unsigned state = 0; state < ALARM_STATES; state++)
        json_array_foreach (json_object_get(definition, alarm_action_members[state]), i, action)
            if (!webhooks_find(&d->config->webhooks, json_string_value(action)))
                add_to_group(groups, json_string_value(action), definition);
}

static void find_unknown_namespaces(const json_t *definition, json_t *groups)
{
    json_t *metrics = alarm_list_metrics(definition), *metric;
    size_t i;

    json_array_foreach (metrics, i, metric) {
        const char *namespace = json_get_text(metric, "Namespace");

        if (namespace && strcmp(namespace, "AWS/Kafka") != 0 && strcmp(namespace, "Klamm") != 0)
            add_to_group(groups, namespace, definition);
    }
    json_decref(metrics);
}

static void check_webhook(struct doctor *d, struct alarms *alarms, const struct webhook *hook)
{
    OWNED_MEM char *subject = mem_printf("webhook %s", hook->name);
    struct why reason;
    OWNED_MEM char *url = webhook_load_url(hook, &reason);
    size_t waiting;
    const char *failure = alarm_outbox_failure(alarms_outbox(alarms), hook, &waiting);

    if (!url)
        finding_add(d->findings, FINDING_ERROR, "webhook", subject,
                    "alarms cannot notify it: %s\nWrite the URL to %s, and make the file readable "
                    "for klammd.",
                    reason.text, hook->url_file);
    else if (hook->ca_file && access(hook->ca_file, R_OK) != 0)
        finding_add(
            d->findings, FINDING_ERROR, "webhook", subject,
            "alarms cannot notify it: its ca_file cannot be read\nMake %s readable for klammd.",
            hook->ca_file);
    else if (failure)
        finding_add(
            d->findings, FINDING_ERROR, "webhook", subject,
            "the latest notification was not delivered (%zu waiting): %s\n"
            "Check the receiver and the URL. The next successful delivery clears this finding; "
            "`aws cloudwatch set-alarm-state` causes one.",
            waiting, failure);
}

void doctor_alarms(struct doctor *d, struct alarms *alarms)
{
    json_t *actions, *namespaces, *failures, *suspended, *document;
    const char *arn, *failure, *trouble = store_trouble(d->store);

    if (!alarms)
        return;
    actions = json_object();
    namespaces = json_object();
    failures = json_object();
    suspended = json_object();
    json_object_foreach (store_documents(d->store, DOCUMENT_ALARM), arn, document) {
        const json_t *definition = json_object_get(document, "definition");

        if (json_is_true(json_object_get(definition, "ActionsEnabled")))
            find_unknown_actions(d, definition, actions);
        find_unknown_namespaces(definition, namespaces);
        if (trouble)
            add_to_group(suspended, trouble, definition);
        else if (alarms_evaluation_state(alarms, arn, &failure) && failure)
            add_to_group(failures, failure, definition);
    }
    report_groups(d, actions, "klamm cannot perform the action ", "",
                  "Add the ARN to the `actions` of a webhook in klammd.yaml and restart klammd, or "
                  "remove the "
                  "action from the alarm.");
    report_groups(d, namespaces, "klamm has no metrics in the namespace ",
                  ", so the alarm gets no data",
                  "Use a metric in the namespace AWS/Kafka or Klamm, or delete the alarm.");
    report_groups(d, failures, "the alarm cannot be evaluated: ", "",
                  "Remove the cause. The alarm is evaluated again each minute.");
    report_groups(d, suspended, "the alarm cannot change its state or notify: ", "",
                  "Remove the cause. Until then, the state that the alarm shows may be out of date.");
    for (unsigned i = 0; i < d->config->webhooks.n; i++)
        check_webhook(d, alarms, &d->config->webhooks.all[i]);
}
