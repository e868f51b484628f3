#include "broker/net/request_metrics.h"

#include <stdio.h>

#include "api/kafka/errors.h"
#include "broker/net/request_counters.h"
#include "common/loop_load.h"

#define REQUESTS "kafka_network_RequestMetrics"
#define SOCKETS  "kafka_server_socket_server_metrics_"

enum { NUMBER_TEXT = 12, PARTS_MAX = 3 };

/* --- request types --- */

/* The counters whose sum is exported under one name: Fetch includes FetchConsumer and FetchFollower. */
struct request_type {
    struct metric_label label;
    const struct request_counter *parts[PARTS_MAX];
    unsigned parts_n;
};

/* False if there has been no such request. */
static bool find_type(const struct request_counters *c, int kind, struct request_type *ret)
{
    const int kinds[PARTS_MAX] = { kind, REQUEST_FETCH_CONSUMER, REQUEST_FETCH_FOLLOWER };

    ret->parts_n = 0;
    for (int i = 0; i < (kind == KF_API_FETCH ? PARTS_MAX : 1); i++)
        if (c->of[kinds[i]])
            ret->parts[ret->parts_n++] = c->of[kinds[i]];
    if (!ret->parts_n)
        return false;
    ret->label.name = "request";
    ret->label.value = str_of(kind == REQUEST_FETCH_CONSUMER   ? "FetchConsumer"
                              : kind == REQUEST_FETCH_FOLLOWER ? "FetchFollower"
                                                               : kf_api((int16_t)kind)->name);
    return true;
}

/* `i` is a version, or else an index of by_error. False if the meter has never counted. */
static bool sum_meters(const struct request_type *t, bool of_errors, int i, enum meter_attribute a,
                       double *ret)
{
    bool has_counted = false;

    *ret = 0;
    for (unsigned k = 0; k < t->parts_n; k++) {
        const struct meter *meter = of_errors ? &t->parts[k]->by_error[i] : &t->parts[k]->by_version[i];

        has_counted |= meter->count != 0;
        *ret += meter_value(meter, a);
    }
    return has_counted;
}

static void put_meters(struct metrics *m, const struct request_type *t, enum meter_attribute a)
{
    char number[NUMBER_TEXT];
    double value;

    for (int i = 0; i < REQUEST_VERSIONS_MAX; i++)
        if (sum_meters(t, false, i, a, &value)) {
            struct str version = str_make(number, (size_t)snprintf(number, sizeof(number), "%d", i));

            monitoring_value(m, "RequestsPerSec", (struct metric_label[]){ t->label, { "version", version } },
                             2, value);
        }
    for (int i = 0; i < REQUEST_ERRORS_MAX; i++)
        if (sum_meters(t, true, i, a, &value)) {
            struct str error = str_of(kf_error_name((int16_t)(i - 1)));

            monitoring_value(m, "ErrorsPerSec", (struct metric_label[]){ t->label, { "error", error } }, 2,
                             value);
        }
}

/* Other statistics are percentiles, in thousandths. */
enum { STATISTIC_COUNT = -1, STATISTIC_MEAN = -2, STATISTIC_MAX = -3 };

static void put_measures(struct metrics *m, const struct request_type *t, int statistic)
{
    static const char *const names[REQUEST_MEASURES] = {
        [REQUEST_QUEUE_TIME] = "RequestQueueTimeMs", [REQUEST_LOCAL_TIME] = "LocalTimeMs",
        [REQUEST_REMOTE_TIME] = "RemoteTimeMs",      [RESPONSE_QUEUE_TIME] = "ResponseQueueTimeMs",
        [RESPONSE_SEND_TIME] = "ResponseSendTimeMs", [REQUEST_TOTAL_TIME] = "TotalTimeMs",
        [REQUEST_THROTTLE_TIME] = "ThrottleTimeMs",  [REQUEST_BYTES] = "RequestBytes",
    };

    for (int i = 0; i < REQUEST_MEASURES; i++) {
        struct histogram_summary s = { 0 };
        double unit = i == REQUEST_BYTES ? 1 : 1e6, value;

        for (unsigned k = 0; k < t->parts_n; k++)
            histogram_summarize(&t->parts[k]->measures[i], &s);
        if (!(statistic < 0 ? s.count : s.recent_count))
            continue;
        if (statistic == STATISTIC_COUNT)
            value = (double)s.count;
        else if (statistic == STATISTIC_MEAN)
            value = s.sum / (double)s.count / unit;
        else if (statistic == STATISTIC_MAX)
            value = (double)s.max / unit;
        else
            value = (double)histogram_percentile(&s, (unsigned)statistic) / unit;
        monitoring_value(m, names[i], &t->label, 1, value);
    }
}

static void put_request_types(struct metrics *m, const struct request_counters *c)
{
    static const char *const meters[METER_ATTRIBUTES] = METER_FAMILIES(REQUESTS);
    static const struct {
        const char *family;
        int statistic;
    } statistics[] = {
        { REQUESTS "_Mean", STATISTIC_MEAN }, { REQUESTS "_Max", STATISTIC_MAX },
        { REQUESTS "_50thPercentile", 500 },  { REQUESTS "_75thPercentile", 750 },
        { REQUESTS "_95thPercentile", 950 },  { REQUESTS "_98thPercentile", 980 },
        { REQUESTS "_99thPercentile", 990 },  { REQUESTS "_999thPercentile", 999 },
    };
    struct request_type t;

    for (int a = 0; a < METER_ATTRIBUTES; a++) {
        if (metrics_step(m))
            metrics_family(m, meters[a], "untyped", OF_MBEAN("network:type=RequestMetrics"));
        for (int kind = 0; kind < REQUEST_KINDS; kind++) {
            if (!metrics_step(m) || !find_type(c, kind, &t))
                continue;
            put_meters(m, &t, (enum meter_attribute)a);
            if (a == METER_COUNT)
                put_measures(m, &t, STATISTIC_COUNT);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(statistics); i++) {
        if (metrics_step(m))
            metrics_family(m, statistics[i].family, "untyped", OF_MBEAN("network:type=RequestMetrics"));
        for (int kind = 0; kind < REQUEST_KINDS; kind++)
            if (metrics_step(m) && find_type(c, kind, &t))
                put_measures(m, &t, statistics[i].statistic);
    }
}

/* --- the reactor --- */

static void put_reactor(struct metrics *m, const struct request_counters *c, enum monitoring_level level)
{
    static const char *const pool[METER_ATTRIBUTES] = METER_FAMILIES("kafka_server_KafkaRequestHandlerPool");
    const struct metric_label reactor = { "reactor", STR_LIT("0") };
    double idle = meter_value(&c->idle_ns, METER_ONE_MINUTE_RATE) / 1e9;
    double spare = meter_value(&c->spare_ns, METER_ONE_MINUTE_RATE) / 1e9;
    int64_t longest_ns = c->longest_turn_ns[c->longest_turn_ns[1] > c->longest_turn_ns[0]];

    thread_metrics_put(m, &c->threads);
    metrics_family(m, "klamm_broker_busy_seconds_total", "counter",
                   "Busy time of the reactor, thread pool or processors, whichever is closest to its limit");
    metrics_sample(m, NULL, 0, (double)request_counters_get_busy_ns(c) / 1e9);
    metrics_family(m, "klamm_reactor_busy_seconds_total", "counter",
                   "Time that the event loop spent working rather than waiting for events");
    metrics_sample(m, &reactor, 1, (double)loop_load(c->loop)->busy_ns / 1e9);
    metrics_family(m, "klamm_reactor_longest_turn_cpu_seconds", "gauge",
                   "Most CPU time that one turn of the event loop used in the last 30 to 60 seconds");
    metrics_sample(m, &reactor, 1, (double)longest_ns / 1e9);
    if (c->interval.total_seconds <= 0) /* an idle share of 0 would look like an overload */
        return;
    metrics_family(m, "klamm_reactor_utilization_ratio", "gauge",
                   "Share of its time that the event loop was busy, as a one-minute average");
    metrics_sample(m, &reactor, 1, idle < 1 ? 1 - idle : 0);
    metrics_family(m, "klamm_broker_utilization_ratio", "gauge",
                   "The one-minute average rate of klamm_broker_busy_seconds_total");
    metrics_sample(m, NULL, 0, spare < 1 ? 1 - spare : 0);
    for (int a = 0; a < METER_ATTRIBUTES; a++) {
        metrics_family(m, pool[a], "untyped", OF_MBEAN("server:type=KafkaRequestHandlerPool"));
        monitoring_value(m, "RequestHandlerAvgIdlePercent", NULL, 0,
                         meter_value(&c->spare_ns, (enum meter_attribute)a) / (a == METER_COUNT ? 1 : 1e9));
    }
    if (level < MONITORING_BROKER)
        return;
    metrics_family(m, "kafka_network_SocketServer_Value", "untyped", OF_MBEAN("network:type=SocketServer"));
    monitoring_value(m, "NetworkProcessorAvgIdlePercent", NULL, 0, spare);
}

/* --- listeners --- */

static void put_listener_events(struct metrics *m, const struct request_counters *c, const char *family,
                                enum listener_event event, enum meter_attribute a)
{
    metrics_family(m, family, "untyped", OF_MBEAN("server:type=socket-server-metrics"));
    list_each(node, &c->listeners) {
        const struct listener_counters *l = list_item(node, struct listener_counters, node);
        struct metric_label labels[] = { { "listener", str_of(l->name) },
                                         { "networkProcessor", STR_LIT("0") } };

        metrics_sample(m, labels, 2, meter_value(&l->events[event], a));
    }
}

static void put_listeners(struct metrics *m, struct request_counters *c)
{
#define EVENT(name) { SOCKETS name "_total", SOCKETS name "_rate" }
    static const char *const families[LISTENER_EVENTS][2] = {
        [LISTENER_ACCEPTED] = EVENT("connection_creation"),
        [LISTENER_CLOSED] = EVENT("connection_close"),
        [LISTENER_LOGINS] = EVENT("successful_authentication"),
        [LISTENER_FAILED_LOGINS] = EVENT("failed_authentication"),
        [LISTENER_RELOGINS] = EVENT("successful_reauthentication"),
        [LISTENER_FAILED_RELOGINS] = EVENT("failed_reauthentication"),
        [LISTENER_BYTES_IN] = EVENT("incoming_byte"),
        [LISTENER_BYTES_OUT] = EVENT("outgoing_byte"),
    };
#undef EVENT
    static const char *const methods[LOGIN_METHODS] = {
        [LOGIN_NONE] = "UNAUTHENTICATED", [LOGIN_CERTIFICATE] = "SSL",  [LOGIN_SCRAM] = "SASL_SCRAM",
        [LOGIN_IAM] = "IAM",              [LOGIN_PLAIN] = "SASL_PLAIN", [LOGIN_OAUTH] = "SASL_OAUTHBEARER",
    };

    request_counters_refresh(c);
    for (int i = 0; i < LISTENER_EVENTS; i++) {
        put_listener_events(m, c, families[i][0], (enum listener_event)i, METER_COUNT);
        put_listener_events(m, c, families[i][1], (enum listener_event)i, METER_ONE_MINUTE_RATE);
    }
    metrics_family(m, "klamm_connections", "gauge", "Open connections, by authentication method");
    list_each_item (l, &c->listeners, const struct listener_counters, node) {
        for (int i = 0; i < LOGIN_METHODS; i++) {
            struct metric_label labels[] = { { "listener", str_of(l->name) },
                                             { "authentication", str_of(methods[i]) } };

            if (l->was_used[i])
                metrics_sample(m, labels, 2, l->connections[i]);
        }
    }
}

/* --- clients --- */

static void put_busiest(struct metrics *m, const struct client_usage *u, enum usage_scope scope,
                        enum usage_count count)
{
    const struct usage_entry *entries[CLIENT_SERIES_MAX];
    unsigned n = client_usage_rank(u, scope, CLIENT_SERIES_MAX, entries);

    for (unsigned i = 0; i < n; i++) {
        struct metric_label labels[] = { { "principal", str_of(entries[i]->name->principal) },
                                         { "client_id", str_of(entries[i]->name->client_id) } };

        metrics_sample(m, labels, scope == USAGE_OF_CLIENT ? 2 : 1, (double)entries[i]->counts[count]);
    }
}

static void put_clients(struct metrics *m, const struct client_usage *u)
{
#define COUNT(name, help)                                                                                    \
    { { "klamm_client_" name "_total", "klamm_principal_" name "_total" },                                   \
      { help " the busiest clients", help " the busiest principals" },                                       \
      "klamm_all_clients_" name "_total", help " all clients" }
    static const struct {
        const char *families[USAGE_SCOPES], *help[USAGE_SCOPES], *total, *total_help;
    } counts[USAGE_COUNTS] = {
        [USAGE_REQUESTS] = COUNT("requests", "Requests from"),
        [USAGE_BYTES_IN] = COUNT("received_bytes", "Bytes of requests from"),
        [USAGE_BYTES_OUT] = COUNT("sent_bytes", "Bytes of responses to"),
    };
#undef COUNT

    for (int i = 0; i < USAGE_COUNTS; i++) {
        for (int scope = 0; scope < USAGE_SCOPES; scope++) {
            if (!metrics_step(m))
                continue;
            metrics_family(m, counts[i].families[scope], "counter", counts[i].help[scope]);
            put_busiest(m, u, (enum usage_scope)scope, (enum usage_count)i);
        }
        if (metrics_step(m))
            metrics_single(m, counts[i].total, "counter", counts[i].total_help, (double)u->totals[i]);
    }
}

void monitor_requests(struct metrics *m, struct request_counters *c, enum monitoring_level level)
{
    if (metrics_step(m))
        put_reactor(m, c, level);
    if (metrics_step(m))
        put_listeners(m, c);
    if (level < MONITORING_BROKER)
        return;
    put_request_types(m, c);
    put_clients(m, &c->usage);
}
