#include "controlplane/aws/cloudwatch/alarm_watchdog.h"

#include "common/log.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarm_notice.h"
#include "controlplane/aws/cloudwatch/webhook_post.h"
#include "controlplane/store/copy.h"

#define ALARM_NAME "klammd-alarms-suspended"

enum { CHECK_MS = 60000 };

struct receiver {
    struct webhook_post *post;
    bool is_raised;  /* the state in the latest request */
    bool has_failed; /* that request may or may not have arrived */
    int64_t changed_ms;
};

struct alarm_watchdog {
    struct store *store;
    const struct config *config;
    struct receiver receivers[WEBHOOKS_MAX];
    int64_t due_ms;
};

struct alarm_watchdog *alarm_watchdog_new(struct store *s, const struct config *config)
{
    struct alarm_watchdog *w = mem_new(struct alarm_watchdog);

    w->store = s;
    w->config = config;
    return w;
}

struct alarm_watchdog *alarm_watchdog_free(struct alarm_watchdog *w)
{
    for (unsigned i = 0; w && i < WEBHOOKS_MAX; i++)
        webhook_post_free(w->receivers[i].post);
    mem_free(w);
    return NULL;
}

static void mark_webhooks(const struct webhooks *hooks, const json_t *definition, bool *is_used)
{
    for (unsigned state = 0; state < ALARM_STATES; state++) {
        const json_t *actions = json_object_get(definition, alarm_action_members[state]);

        for (size_t i = 0; i < json_array_size(actions); i++) {
            const struct webhook *hook = webhooks_find(hooks, json_string_value(json_array_get(actions, i)));

            if (hook)
                is_used[hook - hooks->all] = true;
        }
    }
}

/* The notice has the form of a real alarm's, so that a receiver needs no special case. */
static json_t *make_notice(const struct config *config, const char *trouble, int64_t changed_ms)
{
    json_t *reason = trouble ? json_sprintf("Alarms cannot change state or notify: %s", trouble)
                             : json_string("Alarms are evaluated again.");
    json_auto_t *alarm = json_pack(
        "{s:o, s:s, s:o, s:I, s:I, s:{s:s, s:s, s:s, s:s, s:s, s:i, s:i, s:f, s:s}}", "arn",
        json_sprintf("arn:aws:cloudwatch:%s:%s:alarm:" ALARM_NAME, config->region, config->account_id),
        "state", trouble ? "ALARM" : "OK", "reason", reason, "state_ms", (json_int_t)changed_ms, "updated_ms",
        (json_int_t)changed_ms, "definition", "AlarmName", ALARM_NAME, "AlarmDescription",
        "Built into klammd. It is raised while klammd.db cannot be changed.", "Namespace", "Klamm",
        "MetricName", "AlarmsSuspended", "Statistic", "Maximum", "Period", CHECK_MS / 1000,
        "EvaluationPeriods", 1, "Threshold", 0.0, "ComparisonOperator", "GreaterThanThreshold");
    json_t *notice = alarm_make_notice(config, alarm, trouble ? "OK" : "ALARM");

    return notice;
}

static void notify(struct alarm_watchdog *w, unsigned i, const char *trouble)
{
    struct receiver *r = &w->receivers[i];
    OWNED_MEM char *id = mem_printf(ALARM_NAME "-%lld", (long long)r->changed_ms);
    json_auto_t *notice = make_notice(w->config, trouble, r->changed_ms);

    r->post = webhook_post_new(&w->config->webhooks.all[i], id, notice);
}

static void check_store(struct alarm_watchdog *w, int64_t now_ms)
{
    const struct webhooks *hooks = &w->config->webhooks;
    const char *trouble = store_trouble(w->store), *key;
    bool is_used[WEBHOOKS_MAX] = { false };
    json_t *document;

    if (trouble)
        json_object_foreach (store_documents(w->store, DOCUMENT_ALARM), key, document) {
            const json_t *definition = json_object_get(document, "definition");

            if (json_is_true(json_object_get(definition, "ActionsEnabled")))
                mark_webhooks(hooks, definition, is_used);
        }
    for (unsigned i = 0; i < hooks->n; i++) {
        struct receiver *r = &w->receivers[i];

        if (r->post || (r->is_raised == is_used[i] && !r->has_failed))
            continue;
        if (r->is_raised != is_used[i])
            r->changed_ms = now_ms;
        r->is_raised = is_used[i];
        notify(w, i, r->is_raised ? trouble : NULL);
    }
}

bool alarm_watchdog_tick(struct alarm_watchdog *w, int64_t now_ms, int64_t mono_ms)
{
    const struct webhooks *hooks = &w->config->webhooks;
    bool is_busy = false;

    /* The successor of a replaced klammd evaluates the alarms. */
    if (hooks->n && mono_ms >= w->due_ms && !store_replaced(w->store)) {
        w->due_ms = mono_ms + CHECK_MS;
        check_store(w, now_ms);
    }
    for (unsigned i = 0; i < hooks->n; i++) {
        struct receiver *r = &w->receivers[i];
        const struct webhook_result *result = r->post ? webhook_post_result(r->post) : NULL;

        if (result) {
            if (*result->failure.text)
                log_event(LOG_WARN, "webhook_failed", "webhook=%s alarm=" ALARM_NAME " reason=\"%s\"",
                          hooks->all[i].name, result->failure.text);
            r->has_failed = *result->failure.text && !result->is_final;
            r->post = webhook_post_free(r->post);
        }
        is_busy |= r->post != NULL;
    }
    return is_busy;
}
