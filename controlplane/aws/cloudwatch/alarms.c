#include "controlplane/aws/cloudwatch/alarms.h"

#include <event2/event.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarm_notice.h"
#include "controlplane/aws/cloudwatch/alarm_watchdog.h"

/* The changes of a batch share one transaction. */
enum { BATCH_MAX = 64, IDLE_TICK_MS = 250, BUSY_TICK_MS = 10, INTERRUPTION_MS = 60000 };

struct evaluation {
    struct alarms *alarms;
    char *arn;
    json_t *document; /* as it was at the start; a result for an alarm that has changed since is
                         dropped */
    struct alarm_rule rule;
    int64_t end_s;
    struct alarm_verdict verdict; /* its points are gone */
    char *reason, *reason_data;
    err_t error;
    struct why failure;
};

struct alarms {
    struct store *store;
    const struct config *config;
    struct metric_history *history;
    struct alarm_outbox *outbox;
    struct alarm_watchdog *watchdog;
    struct event *timer;
    int64_t now_ms, mono_ms; /* of the latest tick */
    int64_t settled_ms;      /* when evaluation may begin, on the monotonic clock */
    int64_t observed_s;      /* see alarm_input */
    int64_t reset_ms;        /* of the history */
    struct why history_failure;
    int64_t minute; /* of the latest round */
    json_t *round;  /* the ARNs that the round has yet to evaluate */
    struct evaluation batch[BATCH_MAX];
    unsigned batch_n, running_n;
    json_t *outcomes; /* by ARN: {end_s}, or {state: EvaluationState, failure, failed_ms} */
};

static json_t *find_alarm(const struct alarms *a, const char *arn)
{
    return store_document(a->store, DOCUMENT_ALARM, arn);
}

static void on_results(void *ctx, err_t error, const struct metric_results *results,
                       const char *reason)
{
    struct evaluation *e = ctx;
    struct alarms *a = e->alarms;
    struct alarm_input in = { .end_s = e->end_s, .observed_s = a->observed_s };

    a->running_n--;
    if (error) {
        e->error = why(&e->failure, error, "%s", reason && *reason ? reason : err_text(error));
        return;
    }
    in.series = results->series_n > 0 ? &results->series[0] : NULL;
    in.counts = results->series_n > 1 ? &results->series[1] : NULL;
    e->verdict = alarm_decide(&e->rule, &in);
    if (e->verdict.keeps_state ||
        strcmp(alarm_state_names[e->verdict.state], json_get_text(e->document, "state")) == 0)
        return;
    e->reason = alarm_explain(&e->rule, &e->verdict);
    e->reason_data = alarm_print_reason_data(&e->rule, &e->verdict, a->now_ms);
}

static void start_evaluation(struct alarms *a, const char *arn, json_t *document)
{
    struct evaluation *e = &a->batch[a->batch_n++];
    const json_t *evaluated_s = json_object_get(json_object_get(a->outcomes, arn), "end_s");
    struct metric_plan *plan = NULL;

    *e = (struct evaluation){ .alarms = a,
                              .arn = mem_strdup(arn),
                              .document = json_incref(document) };
    if (*a->history_failure.text)
        e->error =
            why(&e->failure, ERR_IO, "klammd cannot store metrics: %s", a->history_failure.text);
    else
        e->error = alarm_compile(json_object_get(document, "definition"), a->config->account_id,
                                 &e->rule, &plan, &e->failure);
    if (e->error)
        return;
    e->end_s = alarm_range_end(&e->rule, a->now_ms / 1000);
    if (e->end_s == json_integer_value(evaluated_s)) {
        e->verdict.keeps_state = true;
        metric_plan_free(plan);
        return;
    }
    a->running_n++;
    metric_history_evaluate(a->history, plan, alarm_range_start(&e->rule, e->end_s), e->end_s,
                            on_results, e);
}

/* Returns how long the alarm's evaluations have been failing. */
static int64_t note_failure(struct alarms *a, const char *arn, err_t error, const char *failure)
{
    const json_t *earlier = json_object_get(json_object_get(a->outcomes, arn), "failed_ms");
    int64_t failed_ms = earlier ? json_integer_value(earlier) : a->mono_ms;
    bool is_own_fault = error == ERR_INVALID || error == ERR_UNSUPPORTED || error == ERR_TOO_LARGE;
    json_t *text = json_string(failure);

    json_object_set_new(a->outcomes, arn,
                        json_pack("{s:s, s:o, s:I}", "state",
                                  is_own_fault ? "EVALUATION_ERROR" : "EVALUATION_FAILURE",
                                  "failure", text ? text : json_string(err_text(error)),
                                  "failed_ms", (json_int_t)failed_ms));
    return a->mono_ms - failed_ms;
}

/* Records the outcome. Afterwards e->reason is set if the alarm's state must change. */
static void judge(struct alarms *a, struct evaluation *e)
{
    const char *trouble = e->reason ? store_trouble(a->store) : NULL;

    if (trouble) {
        note_failure(a, e->arn, ERR_NO_SPACE, trouble);
        log_event(LOG_ERROR, "alarm_not_updated", "alarm=\"%s\" state=%s reason=\"%s\"", e->arn,
                  alarm_state_names[e->verdict.state], trouble);
    } else if (!e->error) {
        json_object_set_new(a->outcomes, e->arn,
                            e->verdict.is_partial
                                ? json_pack("{s:s}", "state", "PARTIAL_DATA")
                                : json_pack("{s:I}", "end_s", (json_int_t)e->end_s));
    } else if (note_failure(a, e->arn, e->error, e->failure.text) >= ALARMS_FAILURE_MS &&
               strcmp(json_get_text(e->document, "state"), alarm_state_names[ALARM_INSUFFICIENT_DATA]) != 0) {
        e->verdict.state = ALARM_INSUFFICIENT_DATA;
        e->reason = mem_printf(
            "Insufficient Data: the alarm could not be evaluated for %d minutes: %s",
            ALARMS_FAILURE_MS / 60000, json_get_text(json_object_get(a->outcomes, e->arn), "failure"));
    }
}

static void clear_batch(struct alarms *a)
{
    for (unsigned i = 0; i < a->batch_n; i++) {
        mem_free(a->batch[i].arn);
        mem_free(a->batch[i].reason);
        mem_free(a->batch[i].reason_data);
        json_decref(a->batch[i].document);
    }
    a->batch_n = 0;
}

static void finish_batch(struct alarms *a)
{
    struct evaluation *changed[BATCH_MAX];
    unsigned n = 0;

    for (struct evaluation *e = a->batch; e < a->batch + a->batch_n; e++) {
        if (find_alarm(a, e->arn) != e->document)
            continue;
        judge(a, e);
        if (e->reason)
            changed[n++] = e;
    }
    if (n && store_has_room(a->store)) {
        store_begin(a->store);
        for (unsigned i = 0; i < n; i++) {
            struct alarm_change change = { changed[i]->verdict.state, changed[i]->reason,
                                           changed[i]->reason_data };

            alarm_outbox_add(
                a->outbox,
                alarm_change_state(a->store, a->config, changed[i]->arn, &change, a->now_ms),
                a->now_ms);
        }
        alarm_commit(a->store);
    }
    clear_batch(a);
}

static void start_batch(struct alarms *a)
{
    int64_t minute = (a->now_ms / 1000 - ALARM_GRACE_S) / 60;
    json_t *document;
    const char *arn;

    if (!json_array_size(a->round) && minute != a->minute) {
        a->minute = minute;
        json_object_foreach (store_documents(a->store, DOCUMENT_ALARM), arn, document)
            json_array_append_new(a->round, json_string(arn));
    }
    for (size_t n = json_array_size(a->round); n && a->batch_n < BATCH_MAX; n--) {
        arn = json_string_value(json_array_get(a->round, n - 1));
        if (find_alarm(a, arn))
            start_evaluation(a, arn, find_alarm(a, arn));
        json_array_remove(a->round, n - 1);
    }
}

/* Notices the times during which klammd has not stored samples. */
static void watch_interruptions(struct alarms *a, int64_t now_ms, int64_t mono_ms)
{
    struct metric_status status = metric_history_status(a->history);
    int64_t passed_ms = mono_ms - a->mono_ms;

    if (!a->now_ms || passed_ms > INTERRUPTION_MS ||
        llabs(now_ms - a->now_ms - passed_ms) > INTERRUPTION_MS) {
        a->settled_ms = mono_ms + ALARMS_SETTLE_MS;
        a->observed_s = now_ms / 1000;
    }
    if (status.reset_ms != a->reset_ms || *a->history_failure.text)
        a->observed_s = now_ms / 1000;
    a->history_failure = status.failure;
    a->reset_ms = status.reset_ms;
    a->now_ms = now_ms;
    a->mono_ms = mono_ms;
}

bool alarms_tick(struct alarms *a, int64_t now_ms, int64_t mono_ms)
{
    bool is_busy = alarm_watchdog_tick(a->watchdog, now_ms, mono_ms);

    watch_interruptions(a, now_ms, mono_ms);
    if (a->batch_n && !a->running_n)
        finish_batch(a);
    if (!a->batch_n && mono_ms >= a->settled_ms)
        start_batch(a);
    return alarm_outbox_tick(a->outbox, now_ms, mono_ms) || a->batch_n || is_busy;
}

static void schedule_tick(struct alarms *a, long delay_ms)
{
    struct timeval delay = { 0, delay_ms * 1000 };

    if (a->timer)
        evtimer_add(a->timer, &delay);
}

static void on_timer(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    schedule_tick(ctx,
                  alarms_tick(ctx, clock_wall_ms(), clock_mono_ms()) ? BUSY_TICK_MS : IDLE_TICK_MS);
}

struct alarms *alarms_new(struct event_base *base, struct store *s, const struct config *config,
                          struct metric_history *history)
{
    struct alarms *a = mem_new(struct alarms);

    a->store = s;
    a->config = config;
    a->history = history;
    a->outbox = alarm_outbox_new(s, config);
    a->watchdog = alarm_watchdog_new(s, config);
    a->round = json_array();
    a->outcomes = json_object();
    a->timer = base ? evtimer_new(base, on_timer, a) : NULL;
    schedule_tick(a, 0);
    return a;
}

struct alarms *alarms_free(struct alarms *a)
{
    if (!a)
        return NULL;
    if (a->timer)
        event_free(a->timer);
    clear_batch(a);
    alarm_outbox_free(a->outbox);
    alarm_watchdog_free(a->watchdog);
    json_decref(a->round);
    json_decref(a->outcomes);
    mem_free(a);
    return NULL;
}

void alarms_set_state(struct alarms *a, const char *arn, const struct alarm_change *change,
                      int64_t now_ms)
{
    store_begin(a->store);
    alarm_outbox_add(a->outbox, alarm_change_state(a->store, a->config, arn, change, now_ms),
                     now_ms);
    alarm_commit(a->store);
    json_object_del(json_object_get(a->outcomes, arn), "end_s");
    schedule_tick(a, 0);
}

void alarms_forget(struct alarms *a, const char *arn)
{
    json_object_del(a->outcomes, arn);
}

const char *alarms_evaluation_state(struct alarms *a, const char *arn, const char **ret_failure)
{
    const json_t *outcome = json_object_get(a->outcomes, arn);

    *ret_failure = json_get_text(outcome, "failure");
    return json_get_text(outcome, "state");
}

struct alarm_outbox *alarms_outbox(struct alarms *a)
{
    return a->outbox;
}
