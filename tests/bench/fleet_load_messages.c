/* The messages of a simulated agent, with the members and sizes of those that klamm-agent sends. */
#include <string.h>

#include "api/agent/cluster_view.h"
#include "api/agent/isolation.h"
#include "api/agent/messages.h"
#include "api/agent/metric_catalog.h"
#include "api/agent/replicas.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/mem.h"
#include "tests/bench/fleet_load.h"

enum { FIGURES_MS = 10000, VIEW_MS = 2000, TOPICS = 2, LOG_LINES = 10, FIRST_CONTROLLER = 10001 };

static const struct isolation_report isolation = { true, true, true, 4, 61000, "" };

static bool is_broker(const json_t *process)
{
    return strstr(json_get_text(process, "id"), "/broker-");
}

/* Sets the members that change even at rest. */
static void add_measurements(json_t *seen)
{
    int64_t tick = clock_wall_ms() / FIGURES_MS, age = tick % 100000;
    struct figures f = { .at_ms = tick * FIGURES_MS, .bytes_in = age << 20, .bytes_out = age << 21,
                         .messages_in = age << 10, .cpu_ms = age * 50, .loop_ms = age * 40,
                         .memory_bytes = 50 << 20, .connections = 40, .leaders = 12 };

    if (!json_object_get(seen, "view"))
        return;
    json_object_set_new(seen, "figures", figures_encode(&f));
    json_object_set_new(seen, "usedBytes", json_integer((1 << 30) + age));
    json_object_set_new(json_object_get(seen, "view"), "ageMs", json_integer(clock_mono_ms() % VIEW_MS));
}

static void add_replicas(json_t *seen)
{
    struct cluster_view view = { .quorum = VIEW_QUORUM_REACHED, .partitions = 36, .replication_max = 3 };
    json_auto_t *counts = json_object();

    for (int i = 0; i < 3; i++) {
        view_ids_add(&view.brokers, 1 + i);
        view_ids_add(&view.voters, FIRST_CONTROLLER + i);
    }
    for (int i = 0; i < 12; i++)
        view_partitions_add(&view.led, str_of("orders"), i);
    for (int i = 0; i <= PROBLEM_DIFFERS; i++)
        json_object_set_new(counts, replica_problem_name((enum replica_problem)i), json_integer(0));
    json_object_set_new(seen, "problems", replica_problems_new(counts, NULL));
    json_object_set_new(seen, "view", cluster_view_encode(&view, 0));
    add_measurements(seen);
}

static json_t *describe_process(const json_t *wanted)
{
    struct wanted_process w;
    struct seen_process s;
    struct why reason;
    json_t *seen;

    if (wanted_decode(wanted, &w, &reason))
        fleet_die(reason.text);
    s = (struct seen_process){ .id = w.id, .state = w.gone ? (char[]){ "gone" } : (char[]){ "running" },
                               .revision = w.revision, .files_revision = w.files_revision,
                               .applied_revision = w.files_revision, .confirms = true,
                               .total_bytes = w.volume_bytes, .replicas = w.volume_bytes ? 36 : 0 };
    s.encryption.state = *w.encryption.key_id ? ENCRYPTED_YES : ENCRYPTED_NO;
    memcpy(s.encryption.key_id, w.encryption.key_id, sizeof(s.encryption.key_id));
    seen = seen_encode(&s);
    json_object_update_new(seen, json_pack("{s:s, s:s, s:o, s:s}", "cluster", w.cluster_name, "address",
                                           w.address, "isolation", isolation_report_encode(&isolation),
                                           "version", "0.4.0"));
    if (is_broker(seen) && !w.gone)
        add_replicas(seen);
    wanted_done(&w);
    return seen;
}

json_t *fleet_make_report(int node, const json_t *answer)
{
    struct node_facts facts = { .cpus = 64,
                                .memory_bytes = (int64_t)256 << 30,
                                .disk_bytes = (int64_t)1 << 44,
                                .limits = "cgroup v2",
                                .volumes = "loop",
                                .encryption = { ENCRYPTED_YES, "" } };
    json_t *processes = json_array(), *described = json_object(), *wanted;
    size_t i;

    fleet_format_address(node, facts.address);
    facts_encode(&facts, described);
    json_object_set_new(described, "isolation", isolation_report_encode(&isolation));
    json_object_set_new(described, "version", json_string("0.4.0"));
    json_array_foreach (json_object_get(answer, "processes"), i, wanted)
        json_array_append_new(processes, describe_process(wanted));
    return json_pack(
        "{s:o, s:o, s:[], s:[], s:[], s:{s:s, s:s, s:[s]}, s:[o]}", "processes", processes, "node",
        described, "replicators", "rebalances", "answers", "firewall", "digest",
        json_get_text_or_empty(json_object_get(answer, "firewall"), "digest"), "problem", "",
        "addresses", facts.address, "networks", json_sprintf("%s/16", facts.address));
}

json_t *fleet_age_report(const json_t *report)
{
    json_t *copy = json_copy((json_t *)(uintptr_t)report), *processes = json_array(), *seen;
    size_t i;

    /* A deep copy for each heartbeat would take the processor time that klammd needs. */
    json_array_foreach (json_object_get(report, "processes"), i, seen) {
        json_t *view = json_object_get(seen, "view"), *aged = view ? json_copy(seen) : json_incref(seen);

        if (view)
            json_object_set_new(aged, "view", json_copy(view));
        add_measurements(aged);
        json_array_append_new(processes, aged);
    }
    json_object_set_new(copy, "processes", processes);
    return copy;
}

/* Every metric of the default level, for a broker with TOPICS topics or for the active controller. */
static json_t *list_samples(bool of_broker)
{
    size_t n;
    const struct metric_definition *all = metric_catalog_list(&n);
    json_t *samples = json_array();

    for (const struct metric_definition *m = all; m < all + n; m++) {
        double value = (double)((clock_mono_ms() + (m - all)) % 1000) / 7;
        bool is_of_topic = m->shape->labels_n == 1 && strcmp(m->shape->labels[0], "Topic") == 0;

        if (m->level != METRIC_LEVEL_DEFAULT ||
            !(of_broker ? m->shape->has_broker_id : m->shape->is_of_controller))
            continue;
        if (!m->shape->labels_n)
            json_array_append_new(samples, json_pack("[s, f]", m->name, value));
        for (int i = 0; is_of_topic && i < TOPICS; i++)
            json_array_append_new(
                samples, json_pack("[s, f, o]", m->name, value, json_sprintf("topic-%d", i)));
    }
    return samples;
}

json_t *fleet_make_metrics(const json_t *report)
{
    json_t *readings = json_array(), *seen;
    json_int_t now_ms = clock_wall_ms();
    size_t i;

    json_array_foreach (json_object_get(report, "processes"), i, seen)
        if (is_broker(seen) || strstr(json_get_text(seen, "id"), "/controller-10001"))
            json_array_append_new(readings, json_pack("{s:s, s:I, s:b, s:o}", "process",
                                                      json_get_text(seen, "id"), "atMs", now_ms, "page", true,
                                                      "samples", list_samples(is_broker(seen))));
    return json_pack("{s:I, s:o}", "nowMs", now_ms, "readings", readings);
}

json_t *fleet_make_logs(const json_t *report, const char *position, const char *next_position)
{
    json_t *batches = json_array(), *seen;
    size_t i;

    json_array_foreach (json_object_get(report, "processes"), i, seen) {
        json_t *batch = json_pack("{s:s}", "process", json_get_text(seen, "id")), *lines = json_array();

        for (int k = 0; position && k < LOG_LINES; k++)
            json_array_append_new(lines, json_sprintf("2026-12-30T12:00:00.000Z INFO segment_deleted "
                                                      "partition=orders-%d base_offset=%s reason=retention",
                                                      k, next_position));
        if (position)
            json_object_update_new(batch, json_pack("{s:s, s:s, s:O}", "from", position, "to", next_position,
                                                    "lines", lines));
        json_decref(lines);
        json_array_append_new(batches, batch);
    }
    return json_pack("{s:o}", "batches", batches);
}
