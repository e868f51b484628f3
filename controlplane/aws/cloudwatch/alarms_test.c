/* Alarms with a real store and metric history, and a clock that the test advances. */
#include "tests/lib/test.h"

#include <event2/event.h>
#include <event2/thread.h>
#include <poll.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/cloudwatch/alarm_definition.h"
#include "controlplane/aws/cloudwatch/alarms.h"
#include "controlplane/store/alarm_history.h"

#define ARN "arn:aws:cloudwatch:r:1:alarm:a"
#define RULE                                                                                       \
    "'AlarmName':'a','ActionsEnabled':true,'Threshold':10.0,'ComparisonOperator':'"                \
    "GreaterThanThreshold',"                                                                       \
    "'EvaluationPeriods':3,'DatapointsToAlarm':2,"
#define LOAD "'Namespace':'Klamm','MetricName':'Load'"
#define PLAIN RULE LOAD ",'Statistic':'Maximum','Period':60"

enum { PATIENCE_MS = 60000 };

static struct {
    char *directory;
    struct event_base *base;
    struct store *store;
    struct config config;
    struct metric_history *history;
    struct alarms *alarms;
    int64_t now_ms;
} w;

static json_t *parse(const char *members)
{
    OWNED_MEM char *text = mem_printf("{%s}", members);
    json_t *o;

    for (char *quote; (quote = strchr(text, '\''));)
        *quote = '"';
    o = json_loads(text, 0, NULL);
    assert_non_null(o);
    return o;
}

static void start_klammd(void)
{
    OWNED_MEM char *path = mem_printf("%s/klammd.db", w.directory);

    assert_ok(store_open(path, &w.store, NULL));
    w.history = metric_history_new(w.base, w.directory, 64 << 20);
    w.alarms = alarms_new(NULL, w.store, &w.config, w.history);
    alarms_tick(w.alarms, w.now_ms, w.now_ms);
}

static void stop_klammd(void)
{
    metric_history_free(w.history);
    alarms_free(w.alarms);
    store_free(w.store);
}

/* The webhook's url_file does not exist, so every delivery fails without a connection. */
static void set_up(const char *definition)
{
    json_t *config = parse("'webhooks':[{'name':'hook','url_file':'absent'}]");
    static char region[] = "r", account[] = "1";
    OWNED_MEM char *path = NULL;

    log_level_set(LOG_ERROR);
    evthread_use_pthreads();
    w.directory = test_dir();
    w.base = event_base_new();
    w.config = (struct config){ .region = region, .account_id = account };
    w.now_ms = (clock_wall_ms() / 3600000 - 3) * 3600000 + 45000;
    path = mem_printf("%s/klammd.yaml", w.directory);
    assert_ok(webhooks_read(&w.config.webhooks, json_object_get(config, "webhooks"), path, region,
                            account, NULL));
    json_decref(config);
    start_klammd();
    store_begin(w.store);
    store_put_document(w.store, DOCUMENT_ALARM, ARN,
                       json_pack("{s:s, s:o, s:s, s:s}", "arn", ARN, "definition",
                                 parse(definition), "state", "OK", "reason", ""));
    alarm_commit(w.store);
}

static void tear_down(void)
{
    stop_klammd();
    webhooks_done(&w.config.webhooks);
    event_base_free(w.base);
    mem_free(w.directory);
}

static void wait_briefly(int64_t deadline_ms)
{
    assert_true(clock_mono_ms() < deadline_ms);
    event_base_loop(w.base, EVLOOP_NONBLOCK);
    (void)poll(NULL, 0, 1);
}

static void add_sample(int64_t time_s, double value)
{
    struct metric_batch *b = metric_batch_new("c", 1);
    uint64_t written = metric_history_status(w.history).samples_written;
    int64_t deadline_ms = clock_mono_ms() + PATIENCE_MS;

    assert_true(metric_batch_add(b, &(struct metric_id){ "Klamm", "Load", NULL, 0 }, "None", time_s,
                                 value));
    assert_true(metric_history_add(w.history, b));
    while (metric_history_status(w.history).samples_written == written)
        wait_briefly(deadline_ms);
}

static void pass_minute(void)
{
    int64_t deadline_ms = clock_mono_ms() + PATIENCE_MS;

    w.now_ms += 60000;
    while (alarms_tick(w.alarms, w.now_ms, w.now_ms))
        wait_briefly(deadline_ms);
    alarms_tick(w.alarms, w.now_ms, w.now_ms);
}

/* Passes a minute for each character of `samples` ('0': good, 'X': breaching, '-': none), and
 * compares the first letter of the state after each. */
static void expect_states(const char *samples, const char *expected)
{
    char states[32] = "";

    for (size_t i = 0; samples[i]; i++) {
        if (samples[i] != '-')
            add_sample(w.now_ms / 1000, samples[i] == 'X' ? 20 : 4);
        pass_minute();
        states[i] = *json_get_text(store_document(w.store, DOCUMENT_ALARM, ARN), "state");
    }
    assert_string_equal(states, expected);
}

static void append_summary(void *ctx, const struct alarm_item *item)
{
    buf_printf(ctx, "%s\n", item->summary);
}

static bool history_has(const char *text)
{
    OWNED_BUF all = { 0 };
    struct alarm_item_filter f = { .alarm_name = "a", .to_ms = INT64_MAX, .max = 100 };

    assert_true(store_list_alarm_items(w.store, &f, append_summary, &all));
    return strstr(buf_text(&all), text) != NULL;
}

static void two_of_three_raise_and_clear_the_alarm(void **state)
{
    (void)state;
    set_up(PLAIN);
    expect_states("00X0X00-----", "OOOOAOOOOOOI");
    assert_true(history_has("from OK to ALARM"));
    tear_down();
}

static void an_expression_is_evaluated(void **state)
{
    (void)state;
    set_up(RULE "'Metrics':[{'Id':'e','Expression':'m * 3'},"
                "{'Id':'m','ReturnData':false,'MetricStat':{'Metric':{" LOAD
                "},'Period':60,'Stat':'Average'}}]");
    expect_states("00", "OA");
    tear_down();
}

static void a_restart_causes_no_transition(void **state)
{
    const char *failure;

    (void)state;
    set_up(PLAIN ",'TreatMissingData':'notBreaching'");
    expect_states("XX", "OA");
    stop_klammd();
    w.now_ms += 3600000;
    start_klammd();
    expect_states("-X", "AA");
    assert_string_equal(alarms_evaluation_state(w.alarms, ARN, &failure), "PARTIAL_DATA");
    expect_states("X", "A");
    assert_null(alarms_evaluation_state(w.alarms, ARN, &failure));
    assert_false(history_has("to OK"));
    tear_down();
}

static void an_alarm_that_cannot_be_evaluated_does_not_stay_ok(void **state)
{
    const char *failure;

    (void)state;
    set_up(RULE "'Metrics':[{'Id':'e','Expression':'FUTURE_FUNCTION(1)'}]");
    expect_states("-------", "OOOOOOI");
    assert_string_equal(alarms_evaluation_state(w.alarms, ARN, &failure), "EVALUATION_ERROR");
    assert_non_null(strstr(failure, "FUTURE_FUNCTION"));
    tear_down();
}

static void a_notification_survives_a_restart_and_is_given_up_in_the_end(void **state)
{
    size_t waiting;

    (void)state;
    set_up(PLAIN ",'TreatMissingData':'ignore','AlarmActions':['arn:aws:sns:r:1:hook']");
    alarms_set_state(w.alarms, ARN, &(struct alarm_change){ ALARM_ALARM, "test", NULL }, w.now_ms);
    stop_klammd();
    start_klammd();
    for (int i = 0; i < ALARM_RETRY_MS / 60000 - 1; i++)
        pass_minute();
    assert_non_null(alarm_outbox_failure(alarms_outbox(w.alarms), w.config.webhooks.all, &waiting));
    assert_int_equal(waiting, 1);
    for (int i = 0; i < 4; i++)
        pass_minute();
    assert_true(history_has("Gave up on the webhook hook"));
    stop_klammd();
    start_klammd();
    assert_non_null(alarm_outbox_failure(alarms_outbox(w.alarms), w.config.webhooks.all, &waiting));
    assert_int_equal(waiting, 0);
    tear_down();
}

TEST_MAIN(TEST(two_of_three_raise_and_clear_the_alarm), TEST(an_expression_is_evaluated),
          TEST(a_restart_causes_no_transition),
          TEST(an_alarm_that_cannot_be_evaluated_does_not_stay_ok),
          TEST(a_notification_survives_a_restart_and_is_given_up_in_the_end))
