#include "agent/metrics/page_scan.h"

#include <stdio.h>

#include "agent/metrics/page_line.h"
#include "common/mem.h"

#define CONTROLLER "kafka_controller_KafkaController_Value"
#define REPLICAS "kafka_server_ReplicaManager_Value"
#define TOPICS "kafka_server_BrokerTopicMetrics_Count"
#define LAG "kafka_consumer_group_ConsumerLagMetrics_Value"
#define REQUESTS "kafka_network_RequestMetrics_"
#define SOCKETS "kafka_server_socket_server_metrics_"

enum { HISTOGRAMS_MAX = 2048, NAME_BYTES = 64 };

/* The cumulative count and mean of one kind of measurement of one request type. */
struct histogram {
    char request[NAME_BYTES], name[NAME_BYTES];
    double count, mean;
    bool has_count, has_mean;
};

static bool is_equal(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

/* The catalog's own copy of the name, or NULL. It keeps a page from inventing series. */
static const char *find_name(const char *name, size_t labels_n)
{
    const struct metric_definition *d = metric_catalog_next(NULL, name, labels_n, METRIC_LEVEL_PARTITION);

    return d ? d->name : NULL;
}

/* For families whose `name` label is the metric's name. */
static void add_named(struct page_scan *s, const struct page_line *line, enum series_kind kind)
{
    static const char *const keys[METRIC_LABELS_MAX] = { "groupId", "topic", "partition" };
    struct series_id id = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (*page_line_label(line, keys[i]))
            id.labels[id.labels_n++] = page_line_label(line, keys[i]);
    id.name = find_name(page_line_label(line, "name"), id.labels_n);
    if (id.name)
        reading_add(s->reading, &id, kind, line->value, 0);
}

static void take_gauge(struct page_scan *s, const struct page_line *line)
{
    add_named(s, line, SERIES_GAUGE);
}

static void take_meter(struct page_scan *s, const struct page_line *line)
{
    add_named(s, line, SERIES_RATE);
}

static void take_controller(struct page_scan *s, const struct page_line *line)
{
    s->is_standby |= is_equal(page_line_label(line, "name"), "ActiveControllerCount") && line->value == 0;
    take_gauge(s, line);
}

/* The names are those of controlplane/fleet/network/listeners.h. */
static bool is_for_clients(const struct page_line *line)
{
    const char *listener = page_line_label(line, "listener");

    return !strstr(listener, "REPLICATION") && !strstr(listener, "CONTROLLER");
}

static void take_connections(struct page_scan *s, const struct page_line *line)
{
    reading_put(s->reading, "ConnectionCount", SERIES_GAUGE, line->value);
    if (is_for_clients(line))
        reading_put(s->reading, "ClientConnectionCount", SERIES_GAUGE, line->value);
}

static void take_authenticated(struct page_scan *s, const struct page_line *line)
{
    struct series_id id = { "ClientConnectionCount", 1, { page_line_label(line, "authentication") } };

    if (is_for_clients(line) && (is_equal(id.labels[0], "SSL") || is_equal(id.labels[0], "SASL_SCRAM") ||
                                 is_equal(id.labels[0], "IAM")))
        reading_add(s->reading, &id, SERIES_GAUGE, line->value, 0);
}

static void take_created(struct page_scan *s, const struct page_line *line)
{
    if (is_for_clients(line))
        reading_put(s->reading, "ConnectionCreationRate", SERIES_RATE, line->value);
}

static void take_closed(struct page_scan *s, const struct page_line *line)
{
    if (is_for_clients(line))
        reading_put(s->reading, "ConnectionCloseRate", SERIES_RATE, line->value);
}

static void take_logins(struct page_scan *s, const struct page_line *line)
{
    if (strstr(page_line_label(line, "listener"), "_IAM"))
        reading_put(s->reading, "IAMNumberOfConnectionRequests", SERIES_RATE, line->value);
}

static void take_client_bytes(struct page_scan *s, const struct page_line *line)
{
    reading_put(s->reading, "TrafficBytes", SERIES_INCREASE, line->value);
}

/* Both of Kafka's idle metrics describe the broker's bottleneck. */
static void take_broker_time(struct page_scan *s, const struct page_line *line)
{
    s->has_broker_time = true;
    reading_put(s->reading, "NetworkProcessorAvgIdlePercent", SERIES_IDLE, line->value);
    reading_put(s->reading, "RequestHandlerAvgIdlePercent", SERIES_IDLE, line->value);
}

static void take_reactor_time(struct page_scan *s, const struct page_line *line)
{
    if (!is_equal(page_line_label(line, "reactor"), "0"))
        return;
    reading_put(s->reading, "ReactorUtilization", SERIES_PERCENT, line->value);
    if (!s->has_broker_time) /* it comes first, unless the broker is of a release without thread pools */
        take_broker_time(s, line);
}

/* These requests are also counted under Fetch. */
static bool is_part_of_fetch(const char *request)
{
    return is_equal(request, "FetchConsumer") || is_equal(request, "FetchFollower");
}

static struct histogram *get_histogram(struct page_scan *s, const struct page_line *line)
{
    const char *request = page_line_label(line, "request"), *name = page_line_label(line, "name");
    char key[2 * NAME_BYTES];
    struct histogram *h;

    if (strlen(request) >= NAME_BYTES || strlen(name) >= NAME_BYTES)
        return NULL;
    (void)snprintf(key, sizeof(key), "%.63s %.63s", request, name);
    h = map_get_str(&s->histograms, str_of(key));
    if (h || s->histograms.n == HISTOGRAMS_MAX)
        return h;
    h = mem_new(struct histogram);
    memcpy(h->request, request, strlen(request) + 1);
    memcpy(h->name, name, strlen(name) + 1);
    (void)map_set(&s->histograms, key, strlen(key), h);
    return h;
}

static void take_request_count(struct page_scan *s, const struct page_line *line)
{
    struct histogram *h;

    if (is_equal(page_line_label(line, "name"), "ErrorsPerSec")) {
        bool counts = !is_equal(page_line_label(line, "error"), "NONE") &&
                      !is_part_of_fetch(page_line_label(line, "request"));

        reading_put(s->reading, "RequestErrorsPerSec", SERIES_RATE, counts ? line->value : 0);
        return;
    }
    h = get_histogram(s, line);
    if (h) {
        h->count = line->value;
        h->has_count = true;
    }
}

static void take_request_mean(struct page_scan *s, const struct page_line *line)
{
    struct histogram *h = get_histogram(s, line);

    if (h) {
        h->mean = line->value;
        h->has_mean = true;
    }
}

static const char *find_request_metric(const char *request, const char *name, const char *suffix)
{
    char text[3 * NAME_BYTES];

    (void)snprintf(text, sizeof(text), "%.63s%.63s%s", request, name, suffix);
    return find_name(text, 0);
}

static void add_percentile(struct page_scan *s, const struct page_line *line, const char *suffix)
{
    const char *name =
        find_request_metric(page_line_label(line, "request"), page_line_label(line, "name"), suffix);

    if (name)
        reading_put(s->reading, name, SERIES_GAUGE, line->value);
}

static void take_p50(struct page_scan *s, const struct page_line *line)
{
    add_percentile(s, line, "P50");
}

static void take_p99(struct page_scan *s, const struct page_line *line)
{
    add_percentile(s, line, "P99");
}

static const struct {
    const char *family;
    void (*take)(struct page_scan *s, const struct page_line *line);
} families[] = {
    { CONTROLLER, take_controller },
    { REPLICAS, take_gauge },
    { TOPICS, take_meter },
    { "kafka_server_BrokerTopicMetrics_Value", take_gauge },
    { LAG, take_gauge },
    { REQUESTS "Count", take_request_count },
    { REQUESTS "Mean", take_request_mean },
    { REQUESTS "50thPercentile", take_p50 },
    { REQUESTS "99thPercentile", take_p99 },
    { SOCKETS "connection_count", take_connections },
    { SOCKETS "connection_creation_total", take_created },
    { SOCKETS "connection_close_total", take_closed },
    { SOCKETS "successful_authentication_total", take_logins },
    { SOCKETS "failed_authentication_total", take_logins },
    { "klamm_connections", take_authenticated },
    { "klamm_all_clients_received_bytes_total", take_client_bytes },
    { "klamm_all_clients_sent_bytes_total", take_client_bytes },
    { "klamm_broker_busy_seconds_total", take_broker_time },
    { "klamm_reactor_busy_seconds_total", take_reactor_time },
};

static void take_line(struct page_scan *s)
{
    struct page_line line;

    s->line[s->line_n] = '\0';
    if (!page_line_parse(s->line, &line))
        return;
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        if (is_equal(line.family, families[i].family))
            families[i].take(s, &line);
}

void page_scan_feed(struct page_scan *s, struct str text)
{
    while (text.n) {
        const char *end = memchr(text.p, '\n', text.n);
        size_t n = end ? (size_t)(end - text.p) : text.n;

        if (n < PAGE_LINE_BYTES_MAX - s->line_n) {
            memcpy(s->line + s->line_n, text.p, n);
            s->line_n += n;
        } else {
            s->line_n = PAGE_LINE_BYTES_MAX;
        }
        if (!end)
            return;
        if (s->line_n < PAGE_LINE_BYTES_MAX)
            take_line(s);
        s->line_n = 0;
        text = str_make(end + 1, text.n - n - 1);
    }
}

static const char *name_histogram(const struct histogram *h)
{
    if (is_equal(h->name, "RequestBytes"))
        return is_part_of_fetch(h->request) ? NULL : "RequestBytesMean";
    if (!is_equal(h->name, "ThrottleTimeMs"))
        return find_request_metric(h->request, h->name, "Mean");
    if (is_equal(h->request, "Produce"))
        return "ProduceThrottleTime";
    return is_equal(h->request, "FetchConsumer") ? "FetchThrottleTime" : NULL;
}

void page_scan_finish(struct page_scan *s)
{
    void *value;

    for (size_t at = 0; map_next(&s->histograms, &at, NULL, &value);) {
        struct histogram *h = value;
        struct series_id id = { .name = name_histogram(h) };

        if (id.name && h->has_count && h->has_mean)
            reading_add(s->reading, &id, SERIES_MEAN, h->count * h->mean, h->count);
        mem_free(h);
    }
    map_done(&s->histograms);
    if (s->is_standby)
        reading_done(s->reading);
    s->reading->omits_zeros = true;
}
