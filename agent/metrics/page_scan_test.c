/* Follows pages through the scan and the baseline to the samples that the agent sends. */
#include "agent/metrics/page_scan.h"

#include <jansson.h>

#include "common/buf.h"
#include "common/mem.h"
#include "tests/lib/test.h"

#define BYTES_IN "kafka_server_BrokerTopicMetrics_Count{name=\"BytesInPerSec\""
#define REQUESTS "kafka_network_RequestMetrics_"
#define LAG "kafka_consumer_group_ConsumerLagMetrics_Value"
#define CONTROLLER "kafka_controller_KafkaController_Value"

struct run {
    struct baseline baseline;
    json_t *samples; /* by "name/label/label" */
};

static void keep_sample(void *ctx, const struct series_id *id, double value)
{
    OWNED_BUF key = { 0 };

    buf_put_text(&key, id->name);
    for (size_t i = 0; i < id->labels_n; i++)
        buf_printf(&key, "/%s", id->labels[i]);
    json_object_set_new(ctx, buf_text(&key), json_real(value));
}

/* Feeds the page in pieces that split its lines. */
static void scan(struct run *r, int64_t at_s, const char *page)
{
    struct reading reading = { 0 };
    struct page_scan s = { .reading = &reading };

    for (size_t at = 0, n = strlen(page); at < n; at += 7)
        page_scan_feed(&s, str_make(page + at, n - at < 7 ? n - at : 7));
    page_scan_finish(&s);
    reading.at_ms = at_s * 1000;
    json_decref(r->samples);
    r->samples = json_object();
    baseline_advance(&r->baseline, &reading, at_s / 60, keep_sample, r->samples);
}

static void expect(const struct run *r, const char *key, double value)
{
    if (!json_object_get(r->samples, key))
        fail_msg("%s is absent", key);
    assert_float_equal(json_real_value(json_object_get(r->samples, key)), value, 1e-6);
}

static void end_run(struct run *r)
{
    baseline_done(&r->baseline);
    json_decref(r->samples);
}

static void rates_cover_the_time_since_the_previous_minute(void **state)
{
    struct run r = { 0 };

    (void)state;
    scan(&r, 40, BYTES_IN "} 1000\n");
    assert_int_equal(json_object_size(r.samples), 0);
    scan(&r, 45, BYTES_IN "} 1500\n");
    expect(&r, "BytesInPerSec", 100);
    scan(&r, 50, BYTES_IN "} 1500\n");
    expect(&r, "BytesInPerSec", 50);
    scan(&r, 110, BYTES_IN "} 2100\n" BYTES_IN ",topic=\"new\"} 600\n");
    expect(&r, "BytesInPerSec", 10);
    expect(&r, "BytesInPerSec/new", 10);
    scan(&r, 170, BYTES_IN "} 2160\n" BYTES_IN ",topic=\"new\"} 60\n"); /* the topic was created again */
    expect(&r, "BytesInPerSec", 1);
    assert_null(json_object_get(r.samples, "BytesInPerSec/new"));
    end_run(&r);
}

static void totals_after_a_gap_are_scaled_to_one_minute(void **state)
{
    struct run r = { 0 };

    (void)state;
    scan(&r, 40, "klamm_all_clients_sent_bytes_total 0\n");
    scan(&r, 100, "klamm_all_clients_sent_bytes_total 70\nklamm_all_clients_received_bytes_total 30\n");
    expect(&r, "TrafficBytes", 100);
    scan(&r, 400, "klamm_all_clients_sent_bytes_total 1070\nklamm_all_clients_received_bytes_total 30\n");
    expect(&r, "TrafficBytes", 200);
    scan(&r, 520, "klamm_all_clients_sent_bytes_total 1470\nklamm_all_clients_received_bytes_total 30\n");
    expect(&r, "TrafficBytes", 200); /* one reading was missed */
    end_run(&r);
}

static void means_describe_only_the_requests_of_the_minute(void **state)
{
    static const char later[] =
        REQUESTS "Count{name=\"TotalTimeMs\",request=\"Produce\"} 110\n"
        REQUESTS "Count{name=\"ErrorsPerSec\",request=\"Fetch\",error=\"NONE\"} 900\n"
        REQUESTS "Count{name=\"ErrorsPerSec\",request=\"Fetch\",error=\"OFFSET_OUT_OF_RANGE\"} 30\n"
        REQUESTS "Count{name=\"ErrorsPerSec\",request=\"FetchConsumer\",error=\"OFFSET_OUT_OF_RANGE\"} 30\n"
        REQUESTS "Mean{name=\"TotalTimeMs\",request=\"Produce\"} 10\n"
        REQUESTS "99thPercentile{name=\"TotalTimeMs\",request=\"Produce\"} 120\n"
        REQUESTS "99thPercentile{name=\"TotalTimeMs\",request=\"Metadata\"} 1\n"
        "klamm_reactor_busy_seconds_total{reactor=\"0\"} 15\n";
    struct run r = { 0 };

    (void)state;
    scan(&r, 40, REQUESTS "Count{name=\"TotalTimeMs\",request=\"Produce\"} 100\n"
                 REQUESTS "Mean{name=\"TotalTimeMs\",request=\"Produce\"} 1\n");
    scan(&r, 100, later);
    expect(&r, "ProduceTotalTimeMsMean", 100);
    expect(&r, "ProduceTotalTimeMsP99", 120);
    expect(&r, "RequestErrorsPerSec", 0.5);
    expect(&r, "ReactorUtilization", 25);
    expect(&r, "RequestHandlerAvgIdlePercent", 0.75);
    expect(&r, "NetworkProcessorAvgIdlePercent", 0.75);
    assert_int_equal(json_object_size(r.samples), 6);
    scan(&r, 160, later);
    assert_null(json_object_get(r.samples, "ProduceTotalTimeMsMean"));
    end_run(&r);
}

static void the_idle_metrics_describe_the_bottleneck(void **state)
{
    struct run r = { 0 };

    (void)state;
    scan(&r, 40, "klamm_broker_busy_seconds_total 0\nklamm_reactor_busy_seconds_total{reactor=\"0\"} 0\n");
    scan(&r, 100, "klamm_broker_busy_seconds_total 45\nklamm_reactor_busy_seconds_total{reactor=\"0\"} 6\n");
    expect(&r, "ReactorUtilization", 10);
    expect(&r, "RequestHandlerAvgIdlePercent", 0.25);
    expect(&r, "NetworkProcessorAvgIdlePercent", 0.25);
    end_run(&r);
}

static void labels_become_dimensions(void **state)
{
    struct run r = { 0 };

    (void)state;
    scan(&r, 40,
         LAG "{name=\"SumOffsetLag\",groupId=\"a \\\"b\\\", }\\\\\",topic=\"t\"} 7\n"
         LAG "{name=\"OffsetLag\",topic=\"t\",partition=\"0\",groupId=\"g\"} 3\n"
         "kafka_server_socket_server_metrics_connection_count{listener=\"CLIENT_IAM\"} 2\n"
         "kafka_server_socket_server_metrics_connection_count{listener=\"REPLICATION_SECURE\"} 5\n"
         "klamm_connections{listener=\"CLIENT_IAM\",authentication=\"IAM\"} 2\n"
         "klamm_connections{listener=\"REPLICATION_SECURE\",authentication=\"SSL\"} 5\n");
    expect(&r, "SumOffsetLag/a \"b\", }\\/t", 7);
    expect(&r, "OffsetLag/g/t/0", 3);
    expect(&r, "ConnectionCount", 7);
    expect(&r, "ClientConnectionCount", 2);
    expect(&r, "ClientConnectionCount/IAM", 2);
    assert_int_equal(json_object_size(r.samples), 5);
    end_run(&r);
}

static void only_the_active_controller_has_samples(void **state)
{
    struct run r = { 0 };

    (void)state;
    scan(&r, 40, CONTROLLER "{name=\"ActiveControllerCount\"} 0\n"
                 CONTROLLER "{name=\"GlobalTopicCount\"} 4\n");
    assert_int_equal(json_object_size(r.samples), 0);
    scan(&r, 100, CONTROLLER "{name=\"ActiveControllerCount\"} 1\n"
                  CONTROLLER "{name=\"GlobalTopicCount\"} 4\n");
    expect(&r, "ActiveControllerCount", 1);
    expect(&r, "GlobalTopicCount", 4);
    end_run(&r);
}

static void bad_lines_are_skipped(void **state)
{
    static const char *const ends[] = { "\"} NaN", "\"} -1", "\"} 1x", "\"}", "\\n\"} 1", "\\", "\"x} 1" };
    OWNED_BUF page = { 0 };
    struct run r = { 0 };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(ends); i++)
        buf_printf(&page, LAG "{name=\"SumOffsetLag\",topic=\"t\",groupId=\"g%s\n", ends[i]);
    buf_printf(&page, LAG "{name=\"SumOffsetLag\",topic=\"t\",groupId=\"%0*d\"} 1\n", PAGE_LINE_BYTES_MAX, 0);
    buf_printf(&page, LAG "{name=\"Invented\",topic=\"t\",groupId=\"g\"} 1\n\n# HELP\n");
    buf_printf(&page, LAG "{name=\"MaxOffsetLag\",topic=\"t\",groupId=\"g\"} 2\n");
    scan(&r, 40, buf_text(&page));
    expect(&r, "MaxOffsetLag/g/t", 2);
    assert_int_equal(json_object_size(r.samples), 1);
    end_run(&r);
}

static void many_topics_do_not_displace_other_series(void **state)
{
    OWNED_BUF page = { 0 };
    struct run r = { 0 };

    (void)state;
    for (int i = 0; i <= READING_SERIES_MAX; i++)
        buf_printf(&page, BYTES_IN ",topic=\"%d\"} 600\n", i);
    buf_printf(&page, LAG "{name=\"MaxOffsetLag\",topic=\"t\",groupId=\"g\"} 2\n");
    scan(&r, 40, buf_text(&page));
    assert_true(r.baseline.base.is_truncated);
    assert_int_equal(r.baseline.base.series.n, READING_SERIES_MAX + 1);
    expect(&r, "MaxOffsetLag/g/t", 2);
    scan(&r, 100, BYTES_IN ",topic=\"left out before\"} 600\n");
    assert_int_equal(json_object_size(r.samples), 0);
    end_run(&r);
}

TEST_MAIN(TEST(rates_cover_the_time_since_the_previous_minute),
          TEST(totals_after_a_gap_are_scaled_to_one_minute),
          TEST(means_describe_only_the_requests_of_the_minute),
          TEST(the_idle_metrics_describe_the_bottleneck),
          TEST(labels_become_dimensions),
          TEST(only_the_active_controller_has_samples), TEST(bad_lines_are_skipped),
          TEST(many_topics_do_not_displace_other_series))
