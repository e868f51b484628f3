#include "controlplane/collect/intake.h"

#include <stdlib.h>

#include "api/agent/messages.h"
#include "api/agent/metrics.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/map.h"
#include "controlplane/collect/fallback.h"
#include "controlplane/collect/samples.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/health/checks.h"

enum { TICK_S = 1, FALLBACK_FROM_MS = METRICS_READ_UNTIL_MS + 7000, TASK_STEP_MS = 5000 };

struct metric_intake {
    struct store *store;
    const struct config *config;
    struct metric_history *history;
    struct event *timer;
    int64_t minute;
    /* In `minute`: the IDs of the brokers, and the UUIDs of the clusters, whose pages were read. */
    struct map delivered;
    bool has_filled_in;
    struct fleet *fleet;
    int64_t task_step;
};

static void enter_minute(struct metric_intake *in, int64_t now_ms)
{
    if (in->minute == now_ms / METRICS_MINUTE_MS)
        return;
    in->minute = now_ms / METRICS_MINUTE_MS;
    in->has_filled_in = false;
    map_done(&in->delivered);
    in->delivered = (struct map){ 0 };
}

static bool is_time(const json_t *value)
{
    return json_integer_value(value) > 0 && json_integer_value(value) < AGENT_BYTES_MAX;
}

static err_t check_request(const json_t *body, struct why *reterr)
{
    const json_t *readings = json_object_get(body, "readings");
    size_t samples_n = 0;

    if (!is_time(json_object_get(body, "nowMs")))
        return why(reterr, ERR_INVALID, "nowMs: must be a time in milliseconds");
    if (!json_is_array(readings) || json_array_size(readings) > METRICS_REQUEST_READINGS_MAX)
        return why(reterr, ERR_INVALID, "readings: must be a list of at most %d items",
                   METRICS_REQUEST_READINGS_MAX);
    for (size_t i = 0; i < json_array_size(readings); i++) {
        const json_t *r = json_array_get(readings, i), *samples = json_object_get(r, "samples");

        if (!*json_get_text_or_empty(r, "process") || !is_time(json_object_get(r, "atMs")) ||
            !json_is_array(samples))
            return why(reterr, ERR_INVALID, "readings[%zu]: must have process, atMs and samples", i);
        samples_n += json_array_size(samples);
    }
    if (samples_n > METRICS_REQUEST_SAMPLES_MAX)
        return why(reterr, ERR_INVALID, "a request can have at most %d samples", METRICS_REQUEST_SAMPLES_MAX);
    return ERR_OK;
}

static void take_sample(struct samples *to, const json_t *sample)
{
    const char *name = json_string_value(json_array_get(sample, 0)), *labels[METRIC_LABELS_MAX];
    const json_t *value = json_array_get(sample, 1);
    size_t labels_n;

    if (!name || !json_is_number(value) || json_array_size(sample) > 2 + METRIC_LABELS_MAX)
        return;
    labels_n = json_array_size(sample) - 2;
    for (size_t i = 0; i < labels_n; i++) {
        labels[i] = json_string_value(json_array_get(sample, 2 + i));
        if (!labels[i])
            return;
    }
    samples_add(to, name, labels, labels_n, json_number_value(value));
}

/* Returns false if the history had no room. A process that has been moved or deleted is not an error. */
static bool take_reading(struct metric_intake *in, const struct node *n, const json_t *reading,
                         int64_t shift_ms, int64_t now_ms)
{
    const char *id = json_get_text_or_empty(reading, "process"), *key;
    const struct process *p = store_process(in->store, str_of(id));
    const json_t *list = json_object_get(reading, "samples");
    int64_t at_ms = json_integer_value(json_object_get(reading, "atMs")) + shift_ms;
    struct samples samples = { .time_s = at_ms / 1000 };

    if (!p || strcmp(p->host, n->name) != 0 || at_ms > now_ms + METRICS_SKEW_MS)
        return true;
    samples.cluster = p->cluster;
    samples.broker = p->kind == PROCESS_BROKER ? p : NULL;
    for (size_t i = 0; i < json_array_size(list); i++)
        take_sample(&samples, json_array_get(list, i));
    key = samples.broker ? id : p->cluster->uuid;
    if (json_is_true(json_object_get(reading, "page")) && at_ms / METRICS_MINUTE_MS == in->minute)
        (void)map_set(&in->delivered, key, strlen(key), in);
    return samples_commit(&samples, in->history);
}

static void handle_request(void *ctx, struct node *n, struct http_request *r, const json_t *body)
{
    struct metric_intake *in = ctx;
    const json_t *readings = json_object_get(body, "readings");
    int64_t now_ms = clock_wall_ms(), shift_ms;
    bool has_room = true;
    struct why reason;

    if (check_request(body, &reason)) {
        fleet_refuse(r, 400, "BadMetrics", reason.text);
        return;
    }
    shift_ms = now_ms - json_integer_value(json_object_get(body, "nowMs"));
    if (llabs(shift_ms) <= METRICS_SKEW_MS)
        shift_ms = 0;
    enter_minute(in, now_ms);
    for (size_t i = 0; i < json_array_size(readings); i++)
        has_room &= take_reading(in, n, json_array_get(readings, i), shift_ms, now_ms);
    if (has_room)
        http_reply_json(r, 200, NULL, json_pack("{s:I}", "timeMs", (json_int_t)now_ms));
    else
        fleet_refuse(r, 503, "ServiceUnavailable", "the metric history's queue is full; try again later");
}

static void add_unlabelled(void *samples, const char *name, double value)
{
    samples_add(samples, name, NULL, 0, value);
}

static void fill_in_cluster(struct metric_intake *in, const struct cluster *c, int64_t now_ms)
{
    struct samples samples = { .cluster = c, .time_s = now_ms / 1000 };
    struct health h;

    health_of_cluster(in->store, in->config, c, &h);
    if (!map_get_str(&in->delivered, str_of(c->uuid)))
        fallback_of_controller(&h, add_unlabelled, &samples);
    if (h.uploads.is_express && h.uploads.is_complete)
        add_unlabelled(&samples, "StorageUsed", (double)h.uploads.remote_bytes);
    if (h.uploads.restore_age_ms >= 0)
        add_unlabelled(&samples, "RestorePointAge", (double)h.uploads.restore_age_ms / 1000);
    (void)samples_commit(&samples, in->history);
    for (size_t i = 0; i < h.members_n; i++) {
        const struct process *p = h.members[i].process;
        OWNED_MEM char *id = store_process_id(p);

        if (p->kind != PROCESS_BROKER || map_get_str(&in->delivered, str_of(id)))
            continue;
        samples.broker = p;
        fallback_of_broker(&h, &h.members[i], add_unlabelled, &samples);
        (void)samples_commit(&samples, in->history);
    }
    health_done(&h);
}

static void on_tick(evutil_socket_t fd, short what, void *ctx)
{
    struct metric_intake *in = ctx;
    int64_t now_ms = clock_wall_ms();

    (void)fd;
    (void)what;
    enter_minute(in, now_ms);
    if (in->task_step != now_ms / TASK_STEP_MS)
        tasks_record_metrics(in->fleet, in->history, now_ms);
    in->task_step = now_ms / TASK_STEP_MS;
    if (in->has_filled_in || now_ms % METRICS_MINUTE_MS < FALLBACK_FROM_MS)
        return;
    in->has_filled_in = true;
    list_each (node, store_clusters(in->store)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        if (c->state != CLUSTER_CREATING && c->state != CLUSTER_DELETING)
            fill_in_cluster(in, c, now_ms);
    }
}

struct metric_intake *metric_intake_new(struct event_base *base, struct store *s, struct fleet *fleet,
                                        const struct config *config, struct metric_history *history)
{
    static const struct timeval interval = { TICK_S, 0 };
    struct metric_intake *in = mem_new(struct metric_intake);

    *in = (struct metric_intake){ .store = s, .config = config, .history = history, .fleet = fleet };
    in->timer = event_new(base, -1, EV_PERSIST, on_tick, in);
    event_add(in->timer, &interval);
    fleet_add_route(fleet, METRICS_PATH, handle_request, in);
    return in;
}

struct metric_intake *metric_intake_free(struct metric_intake *in)
{
    if (!in)
        return NULL;
    event_free(in->timer);
    map_done(&in->delivered);
    mem_free(in);
    return NULL;
}
