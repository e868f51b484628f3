/* Tests of liveness, health_assess and history, on a cluster with a broker and a controller on each of the
 * nodes a, b and c. */
#include "controlplane/health/health.h"

#include <string.h>

#include "common/json.h"
#include "controlplane/health/history.h"
#include "tests/lib/test.h"

enum { NODES = 3, A = 0, B = 1, C = 2, CONTROLLER_ID = 10001 };

struct world {
    struct cluster cluster;
    struct process brokers[NODES], controllers[NODES];
    struct cluster_view views[NODES], truth; /* every current node reports `truth` */
    enum liveness liveness[NODES];
    bool in_maintenance[NODES], is_old[NODES];
    int64_t now_ms;
    const char *trouble;
    struct health health;
    struct health_history history;
    struct buf text;
};

static struct world *world_new(void)
{
    static char names[NODES][2] = { "a", "b", "c" };
    struct world *w = mem_new(struct world);

    w->cluster.state = CLUSTER_ACTIVE;
    store_replace_spec(&w->cluster, NULL);
    w->now_ms = 1000000;
    w->truth.quorum = VIEW_QUORUM_REACHED;
    for (int i = 0; i < NODES; i++) {
        w->brokers[i] = (struct process){ .kind = PROCESS_BROKER, .node_id = i + 1, .host = names[i],
                                          .seen = SEEN_RUNNING };
        w->controllers[i] = (struct process){ .kind = PROCESS_CONTROLLER, .node_id = CONTROLLER_ID + i,
                                              .host = names[i], .seen = SEEN_RUNNING };
        view_ids_add(&w->truth.brokers, i + 1);
        view_ids_add(&w->truth.voters, CONTROLLER_ID + i);
    }
    history_init(&w->history, NULL);
    return w;
}

static void world_free(struct world *w)
{
    health_done(&w->health);
    history_done(&w->history);
    buf_done(&w->text);
    mem_free(w);
}

static void report_views(struct world *w)
{
    for (int i = 0; i < NODES; i++) {
        if (w->liveness[i] != LIVENESS_CURRENT || w->is_old[i])
            continue;
        w->views[i] = w->truth;
        w->views[i].observed_ms = w->now_ms;
        w->brokers[i].view = &w->views[i];
    }
}

static const struct health *assess_reported(struct world *w)
{
    struct health *h = &w->health;

    health_done(h);
    *h = (struct health){ .cluster = &w->cluster, .mono_ms = w->now_ms, .wall_ms = w->now_ms,
                          .trouble = w->trouble,
                          .members = mem_zero(sizeof(struct health_member) * 2 * NODES) };
    for (int i = 0; i < 2 * NODES; i++)
        h->members[h->members_n++] = (struct health_member){
            .process = i < NODES ? &w->brokers[i] : &w->controllers[i - NODES],
            .liveness = w->liveness[i % NODES],
            .in_maintenance = w->in_maintenance[i % NODES],
        };
    health_assess(h);
    return h;
}

static const struct health *assess(struct world *w)
{
    report_views(w);
    return assess_reported(w);
}

/* Returns "" if there is no such cause. */
static const char *message_of(const struct health *h, const char *code)
{
    for (size_t i = 0; i < json_array_size(h->causes); i++)
        if (strcmp(json_get_text_or_empty(json_array_get(h->causes, i), "code"), code) == 0)
            return json_get_text_or_empty(json_array_get(h->causes, i), "message");
    return "";
}

/* Returns the types of the events of that many seconds, each followed by a space. */
static const char *run_for(struct world *w, int seconds)
{
    w->text.n = 0;
    for (int s = 0; s < seconds; s++, w->now_ms += 1000) {
        json_t *events = history_step(&w->history, assess(w));

        for (size_t i = 0; i < json_array_size(events); i++)
            buf_printf(&w->text, "%s ", json_get_text_or_empty(json_array_get(events, i), "type"));
        json_decref(events);
    }
    return buf_text(&w->text);
}

/* Node c, which has the only replica of a partition, drops out of the cluster or returns. */
static void set_c_out(struct world *w, bool is_out)
{
    w->truth.brokers.n = w->truth.voters.n = is_out ? NODES - 1 : NODES;
    w->truth.offline = (struct view_partitions){ 0 };
    if (is_out) {
        view_partitions_add(&w->truth.offline, str_of("single"), 2);
        view_ids_add(&w->truth.offline.brokers, 3);
    }
}

static void set_all(struct world *w, enum liveness liveness)
{
    for (int i = 0; i < NODES; i++)
        w->liveness[i] = liveness;
}

static void restart_klammd(struct world *w)
{
    json_t *stored = json_incref(w->history.recorded);

    history_done(&w->history);
    history_init(&w->history, stored);
    json_decref(stored);
    set_all(w, LIVENESS_AWAITED);
}

/* --- liveness --- */

static void only_a_recent_report_makes_a_node_current(void **state)
{
    struct node n = { .expected_ms = 1000 };
    struct process p = { .seen = SEEN_RUNNING };

    (void)state;
    assert_int_equal(liveness_of(&n, 1000), LIVENESS_AWAITED);
    assert_string_equal(liveness_process_state(&n, &p, 1000), "unknown");
    assert_int_equal(liveness_of(&n, 1000 + LIVENESS_TIMEOUT_MS), LIVENESS_UNREACHABLE);
    n.reported_ms = 20000;
    assert_string_equal(liveness_process_state(&n, &p, 19999 + LIVENESS_TIMEOUT_MS), "running");
    assert_int_equal(liveness_of(&n, 20000 + LIVENESS_TIMEOUT_MS), LIVENESS_UNREACHABLE);
    n.has_hung_up = true;
    assert_int_equal(liveness_of(&n, 20001), LIVENESS_AWAITED);
    n.expected_ms = 50000; /* klammd has stalled */
    assert_int_equal(liveness_of(&n, 50001), LIVENESS_AWAITED);
}

static void a_delay_of_klammd_extends_only_a_timeout_that_has_not_expired(void **state)
{
    struct node n = { .expected_ms = 1000, .reported_ms = 20000 };

    (void)state;
    liveness_extend(&n, 29000, 2000, 31100);
    assert_int_equal(liveness_of(&n, 31999), LIVENESS_AWAITED);
    assert_int_equal(liveness_of(&n, 32000), LIVENESS_UNREACHABLE);
    liveness_extend(&n, 32000, 2000, 34100);
    assert_int_equal(liveness_of(&n, 34100), LIVENESS_UNREACHABLE);
    n.reported_ms = 40000;
    liveness_extend(&n, 40000, 60000, 45000);
    assert_int_equal(liveness_of(&n, 45000 + LIVENESS_TIMEOUT_MS), LIVENESS_UNREACHABLE);
}

/* --- assessment --- */

static void a_lost_host_is_critical_and_its_figures_are_not_used(void **state)
{
    struct world *w = world_new();
    const struct health *h = assess(w);

    (void)state;
    assert_int_equal(h->severity, HEALTH_OK);
    w->brokers[C].used_bytes = w->brokers[C].total_bytes = 1 << 30;
    w->liveness[C] = LIVENESS_UNREACHABLE;
    set_c_out(w, true);
    h = assess(w);
    assert_int_equal(h->severity, HEALTH_CRITICAL);
    assert_int_equal(h->running[PROCESS_BROKER], 2);
    assert_int_equal(h->unknown[PROCESS_BROKER], 0);
    assert_null(h->fullest);
    assert_string_equal(json_get_text_or_empty(json_array_get(h->causes, 0), "message"),
                        "1 partition is offline (single-2). Unavailable replicas: broker 3 on node c.");
    assert_non_null(strstr(message_of(h, CAUSE_NODE_UNREACHABLE), "Node c is down or cut off"));
    world_free(w);
}

static void a_broker_that_serves_without_its_agent_is_a_warning(void **state)
{
    struct world *w = world_new();
    const struct health *h;

    (void)state;
    w->liveness[C] = LIVENESS_UNREACHABLE;
    h = assess(w);
    assert_int_equal(h->severity, HEALTH_WARNING);
    assert_int_equal(h->running[PROCESS_BROKER], 2);
    assert_int_equal(h->unknown[PROCESS_BROKER], 1);
    assert_non_null(strstr(message_of(h, CAUSE_NODE_UNREACHABLE), "the broker is still serving"));
    world_free(w);
}

static void without_reports_health_is_never_ok(void **state)
{
    struct world *w = world_new();

    (void)state;
    report_views(w);
    set_all(w, LIVENESS_AWAITED);
    assert_int_equal(assess(w)->severity, HEALTH_WARNING);
    assert_null(w->health.view);
    set_all(w, LIVENESS_UNREACHABLE);
    assert_int_equal(assess(w)->severity, HEALTH_CRITICAL);
    assert_int_equal(w->health.unknown[PROCESS_BROKER], 3);
    assert_int_equal(w->health.quorum, QUORUM_UNKNOWN);
    world_free(w);
}

static void a_klammd_that_accepts_no_reports_does_not_wait_for_them(void **state)
{
    struct world *w = world_new();

    (void)state;
    set_all(w, LIVENESS_AWAITED);
    w->trouble = "etcd is down.";
    assert_int_equal(assess(w)->severity, HEALTH_CRITICAL);
    assert_string_equal(message_of(&w->health, "BrokersDown"),
                        "0 of 3 brokers are known to be running and in sync.");
    assert_string_equal(message_of(&w->health, CAUSE_NODE_UNREACHABLE), "");
    world_free(w);
}

static void a_broker_that_waits_for_its_restart_is_available(void **state)
{
    char waiting[] = "waiting to stop: 3 partitions are not in sync, such as t-0";
    char catching_up[] = "catching up: 3 partitions are not in sync, such as t-0";
    struct world *w = world_new();

    (void)state;
    w->cluster.state = CLUSTER_REBOOTING;
    w->brokers[C].seen = SEEN_STARTING;
    w->brokers[C].said = waiting;
    assert_int_equal(assess(w)->running[PROCESS_BROKER], 3);
    set_c_out(w, true);
    assert_int_equal(assess(w)->running[PROCESS_BROKER], 2);
    assert_non_null(strstr(message_of(&w->health, CAUSE_BROKER_FENCED), "Broker 3"));
    set_c_out(w, false);
    w->brokers[C].said = catching_up;
    assert_int_equal(assess(w)->running[PROCESS_BROKER], 2);
    world_free(w);
}

static void the_view_of_an_isolated_broker_is_not_trusted(void **state)
{
    struct world *w = world_new();
    struct cluster_view isolated = w->truth;

    (void)state;
    set_c_out(w, true);
    report_views(w);
    isolated.quorum = VIEW_QUORUM_UNREACHABLE;
    isolated.observed_ms = ++w->now_ms;
    w->views[C] = isolated;
    assert_int_equal(assess_reported(w)->quorum, QUORUM_AVAILABLE);
    assert_int_equal(w->health.view->offline.count, 1);
    assert_int_equal(w->health.running[PROCESS_BROKER], 2);
    assert_non_null(strstr(message_of(&w->health, CAUSE_BROKER_FENCED), "Broker 3 on node c"));
    w->now_ms += HEALTH_VIEW_AGE_MS_MAX;
    assert_null(assess_reported(w)->view);
    world_free(w);
}

static void a_lost_quorum_is_critical_and_names_the_nodes(void **state)
{
    struct world *w = world_new();

    (void)state;
    w->truth.quorum = VIEW_QUORUM_UNREACHABLE;
    w->is_old[B] = w->is_old[C] = true;
    assert_int_equal(assess(w)->quorum, QUORUM_UNKNOWN);
    w->liveness[B] = w->liveness[C] = LIVENESS_UNREACHABLE;
    assert_int_equal(assess(w)->severity, HEALTH_CRITICAL);
    assert_non_null(strstr(message_of(&w->health, CAUSE_QUORUM_LOST),
                           "controller 10002 on node b, controller 10003 on node c."));
    world_free(w);
}

static void partitions_that_reject_writes_are_critical_and_named(void **state)
{
    struct world *w = world_new();

    (void)state;
    for (int i = 0; i < 7; i++)
        view_partitions_add(&w->truth.led, str_of("t"), i);
    w->brokers[A].writes_stopped = true;
    assert_int_equal(assess(w)->severity, HEALTH_CRITICAL);
    assert_non_null(strstr(message_of(&w->health, CAUSE_WRITES_PAUSED),
                           "node a is nearly full. It leads 7 partitions "
                           "(t-0, t-1, t-2, t-3, t-4 and 2 more)."));
    w->brokers[B].total_bytes = 1 << 30;
    w->brokers[B].used_bytes = w->brokers[B].total_bytes - VOLUME_FREE_BYTES_MIN + 1;
    assert_non_null(strstr(message_of(assess(w), "VolumeFull"), "broker 2 on node b is full"));
    view_partitions_add(&w->truth.under_min_isr, str_of("t"), 0);
    view_ids_add(&w->truth.under_min_isr.brokers, 3);
    assert_non_null(strstr(message_of(assess(w), CAUSE_UNDER_MIN_ISR),
                           "(t-0). Out-of-sync replicas: broker 3"));
    world_free(w);
}

static void a_partition_that_is_being_restored_does_not_count_as_out_of_sync(void **state)
{
    struct world *w = world_new();

    (void)state;
    w->brokers[A].problems = json_pack("{s:i}", "restoring", 1);
    view_partitions_add(&w->truth.under_min_isr, str_of("new"), 0);
    view_ids_add(&w->truth.under_min_isr.brokers, 3);
    assert_int_equal(assess(w)->severity, HEALTH_BUSY);
    view_partitions_add(&w->truth.under_min_isr, str_of("other"), 0);
    assert_non_null(strstr(message_of(assess(w), CAUSE_UNDER_MIN_ISR), "other-0"));
    json_decref(w->brokers[A].problems);
    world_free(w);
}

static void old_agents_are_healthy_but_report_no_partitions(void **state)
{
    struct world *w = world_new();

    (void)state;
    w->is_old[A] = w->is_old[B] = w->is_old[C] = true;
    assert_int_equal(assess(w)->severity, HEALTH_OK);
    w->liveness[C] = LIVENESS_UNREACHABLE;
    assert_int_equal(assess(w)->severity, HEALTH_WARNING);
    assert_string_equal(message_of(&w->health, CAUSE_STATE_UNKNOWN),
                        "It is unknown whether all partitions are available.");
    world_free(w);
}

static void maintenance_is_not_a_lost_node_but_offline_partitions_count(void **state)
{
    struct world *w = world_new();

    (void)state;
    w->in_maintenance[C] = true;
    w->liveness[C] = LIVENESS_UNREACHABLE;
    w->brokers[C].wanted = w->controllers[C].wanted = WANTED_STOPPED;
    w->brokers[C].seen = w->controllers[C].seen = SEEN_STOPPED;
    w->truth.under_replicated = 5;
    assert_string_equal(run_for(w, 100), "");
    assert_int_equal(w->health.severity, HEALTH_BUSY);
    set_c_out(w, true);
    assert_string_equal(run_for(w, 100), "PARTITIONS_OFFLINE HEALTH_CHANGED ");
    world_free(w);
}

/* --- history --- */

static void each_transition_is_one_event_across_restarts(void **state)
{
    struct world *w = world_new();

    (void)state;
    set_c_out(w, true);
    w->liveness[C] = LIVENESS_UNREACHABLE;
    assert_string_equal(run_for(w, 60),
                        "NODE_LOST HEALTH_CHANGED PARTITIONS_OFFLINE HEALTH_CHANGED HEALTH_CHANGED ");
    restart_klammd(w);
    assert_string_equal(run_for(w, 3), "");
    w->liveness[A] = w->liveness[B] = LIVENESS_CURRENT;
    assert_string_equal(run_for(w, 7), "");
    w->liveness[C] = LIVENESS_UNREACHABLE;
    assert_string_equal(run_for(w, 60), "");

    restart_klammd(w);
    set_c_out(w, false);
    set_all(w, LIVENESS_CURRENT);
    assert_string_equal(run_for(w, 60), "NODE_BACK PARTITIONS_ONLINE HEALTH_CHANGED ");
    assert_int_equal(json_object_size(w->history.recorded), 0);
    world_free(w);
}

static void missing_information_does_not_bring_partitions_online(void **state)
{
    struct world *w = world_new();

    (void)state;
    set_c_out(w, true);
    assert_non_null(strstr(run_for(w, 60), "PARTITIONS_OFFLINE"));
    set_all(w, LIVENESS_UNREACHABLE);
    assert_null(strstr(run_for(w, 600), "PARTITIONS_ONLINE"));
    world_free(w);
}

static void a_removed_node_is_not_back(void **state)
{
    struct world *w = world_new();

    (void)state;
    w->liveness[C] = LIVENESS_UNREACHABLE;
    assert_string_equal(run_for(w, 60), "NODE_LOST HEALTH_CHANGED ");
    w->liveness[C] = LIVENESS_REMOVED;
    assert_null(strstr(run_for(w, 60), "NODE_BACK"));
    assert_null(json_object_get(w->history.recorded, CAUSE_NODE_UNREACHABLE "/c/WARNING"));
    world_free(w);
}

static void creation_and_rolling_restarts_leave_no_events(void **state)
{
    struct world *w = world_new();

    (void)state;
    w->cluster.state = CLUSTER_CREATING;
    w->brokers[C].seen = SEEN_STARTING;
    w->truth.quorum = VIEW_QUORUM_UNREACHABLE;
    assert_string_equal(run_for(w, 100), "");
    w->cluster.state = CLUSTER_REBOOTING;
    w->truth.quorum = VIEW_QUORUM_REACHED;
    w->truth.under_replicated = 5;
    set_c_out(w, true);
    assert_string_equal(run_for(w, 20), "");
    set_c_out(w, false);
    assert_string_equal(run_for(w, 600), "");
    assert_int_equal(w->health.severity, HEALTH_BUSY);
    world_free(w);
}

static void a_flapping_node_causes_few_events(void **state)
{
    struct world *w = world_new();
    int losses = 0;

    (void)state;
    for (int i = 0; i < 200; i++) {
        w->liveness[C] = LIVENESS_UNREACHABLE;
        losses += strstr(run_for(w, 5), "NODE_LOST") != NULL;
        w->liveness[C] = LIVENESS_CURRENT;
        (void)run_for(w, 15);
    }
    assert_int_equal(losses, 3);
    assert_string_equal(run_for(w, 60), "NODE_BACK HEALTH_CHANGED ");
    assert_string_equal(run_for(w, HISTORY_FLAP_MS / 1000), "");
    assert_int_equal(json_object_size(w->history.timers), 0);
    world_free(w);
}

static void stale_views_from_reporting_agents_are_unknown(void **state)
{
    struct world *w = world_new();

    (void)state;
    view_partitions_add(&w->truth.under_min_isr, str_of("strict"), 0);
    assert_string_equal(run_for(w, 10), "PARTITIONS_UNDER_MIN_ISR HEALTH_CHANGED ");
    for (int i = 0; i < NODES; i++)
        w->is_old[i] = true; /* the last views stay */
    assert_string_equal(run_for(w, 60), "");
    assert_int_equal(w->health.severity, HEALTH_WARNING);
    assert_string_equal(message_of(&w->health, CAUSE_STATE_UNKNOWN),
                        "It is unknown whether all partitions are available.");
    world_free(w);
}

/* Adds a megabyte per second to the first broker's volume. */
static const struct health *fill_for(struct world *w, int seconds)
{
    for (int s = 0; s < seconds; s++) {
        w->now_ms += 1000;
        w->brokers[A].used_bytes += 1000000;
        forecast_note(&w->brokers[A].forecast, w->now_ms, w->brokers[A].used_bytes);
    }
    return assess(w);
}

static void growth_that_may_be_part_of_a_retention_cycle_is_only_a_warning(void **state)
{
    struct world *w = world_new();

    (void)state;
    w->brokers[A].used_bytes = INT64_C(4000000000);
    w->brokers[A].total_bytes = INT64_C(10000000000);
    assert_int_equal(fill_for(w, 1000)->severity, HEALTH_WARNING);
    assert_non_null(strstr(message_of(&w->health, "VolumeFillingUp"), "within 3 hours"));
    assert_int_equal(fill_for(w, 2100)->severity, HEALTH_CRITICAL);
    assert_string_equal(message_of(&w->health, "VolumeNearlyFull"), "");
    world_free(w);
}

TEST_MAIN(TEST(only_a_recent_report_makes_a_node_current),
          TEST(a_delay_of_klammd_extends_only_a_timeout_that_has_not_expired),
          TEST(a_lost_host_is_critical_and_its_figures_are_not_used),
          TEST(a_broker_that_serves_without_its_agent_is_a_warning), TEST(without_reports_health_is_never_ok),
          TEST(a_klammd_that_accepts_no_reports_does_not_wait_for_them),
          TEST(a_broker_that_waits_for_its_restart_is_available),
          TEST(the_view_of_an_isolated_broker_is_not_trusted),
          TEST(a_lost_quorum_is_critical_and_names_the_nodes),
          TEST(partitions_that_reject_writes_are_critical_and_named),
          TEST(a_partition_that_is_being_restored_does_not_count_as_out_of_sync),
          TEST(stale_views_from_reporting_agents_are_unknown),
          TEST(old_agents_are_healthy_but_report_no_partitions),
          TEST(maintenance_is_not_a_lost_node_but_offline_partitions_count),
          TEST(each_transition_is_one_event_across_restarts),
          TEST(missing_information_does_not_bring_partitions_online), TEST(a_removed_node_is_not_back),
          TEST(creation_and_rolling_restarts_leave_no_events), TEST(a_flapping_node_causes_few_events),
          TEST(growth_that_may_be_part_of_a_retention_cycle_is_only_a_warning))
