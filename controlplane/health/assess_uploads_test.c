#include "controlplane/health/health.h"

#include "common/json.h"
#include "tests/lib/test.h"

#define MIB INT64_C(1048576)

enum { BROKERS = 2, STEP_S = 20 };

/* Each broker receives 1 MiB/s, and has 10,000 MiB of room. */
struct world {
    struct cluster cluster;
    struct process brokers[BROKERS];
    struct hour hours[BROKERS];
    struct figures figures[BROKERS];
    int64_t now_ms;
    struct health health;
};

static struct world *create_world(const char *instance_type)
{
    static char host[] = "a";
    struct world *w = mem_new(struct world);

    w->cluster.state = CLUSTER_ACTIVE;
    store_replace_spec(&w->cluster, json_pack("{s:s, s:{s:s}}", "storageMode", "TIERED", SPEC_GROUP,
                                              "instanceType", instance_type));
    w->now_ms = 1000000;
    for (int i = 0; i < BROKERS; i++) {
        w->brokers[i] = (struct process){ .kind = PROCESS_BROKER, .node_id = i + 1, .host = host,
                                          .seen = SEEN_RUNNING, .hour = &w->hours[i],
                                          .used_bytes = 10000 * MIB,
                                          .total_bytes = 20000 * MIB + VOLUME_FREE_BYTES_MIN };
        w->figures[i].uploads.is_known = true;
    }
    return w;
}

static void free_world(struct world *w)
{
    health_done(&w->health);
    store_replace_spec(&w->cluster, NULL);
    mem_free(w);
}

static const struct health_uploads *assess_world(struct world *w)
{
    struct health *h = &w->health;

    health_done(h);
    *h = (struct health){ .cluster = &w->cluster, .mono_ms = w->now_ms, .wall_ms = w->now_ms,
                          .members = mem_zero(sizeof(struct health_member) * BROKERS) };
    for (int i = 0; i < BROKERS; i++)
        h->members[h->members_n++] =
            (struct health_member){ .process = &w->brokers[i], .liveness = LIVENESS_CURRENT };
    health_assess(h);
    return &h->uploads;
}

/* Broker 1 leads, and falls behind by `kib_per_s`. Broker 2 follows. Sends the figures over the wire. */
static const struct health_uploads *run_for(struct world *w, int seconds, int64_t kib_per_s)
{
    for (int s = 0; s < seconds; s += STEP_S) {
        w->now_ms += (int64_t)STEP_S * 1000;
        w->figures[0].uploads.lag_bytes += kib_per_s * 1024 * STEP_S;
        for (int i = 0; i < BROKERS; i++) {
            struct figures *f = &w->figures[i], received;
            json_t *wire;

            f->at_ms = w->now_ms;
            f->bytes_in += STEP_S * MIB;
            f->uploads.held_bytes += kib_per_s * 1024 * STEP_S;
            wire = figures_encode(f);
            assert_ok(figures_decode(wire, &received, NULL));
            json_decref(wire);
            hour_note(&w->hours[i], w->now_ms, &received);
        }
    }
    return assess_world(w);
}

/* Returns "SEVERITY message", or "" if there is no such cause. */
static struct why describe_cause(const struct world *w, const char *code)
{
    struct why text = { "" };

    for (size_t i = 0; i < json_array_size(w->health.causes); i++) {
        const json_t *cause = json_array_get(w->health.causes, i);

        if (strcmp(json_get_text_or_empty(cause, "code"), code) == 0)
            (void)why(&text, ERR_OK, "%s %s", json_get_text_or_empty(cause, "severity"),
                      json_get_text_or_empty(cause, "message"));
    }
    return text;
}

static void fail_uploads(struct world *w)
{
    w->figures[0].uploads.failing = 1;
    w->figures[0].uploads.failure = (struct why){ "access denied" };
}

static void a_failure_has_its_reason_and_the_time_left(void **state)
{
    struct world *w = create_world("kafka.m5.large");

    (void)state;
    assert_int_equal(run_for(w, 600, 0)->state, UPLOADS_OK);
    fail_uploads(w);
    w->brokers[1].used_bytes += 2800 * MIB;
    w->figures[1].uploads.releasable_bytes = 5000 * MIB; /* only Express brokers make room */
    assert_int_equal(run_for(w, 60, 1024)->seconds_to_full, 7200);
    assert_string_equal(describe_cause(w, CAUSE_UPLOADS_FAILING).text,
                        "CRITICAL Broker 1 cannot use the object store: access denied. 60.0 MiB are waiting "
                        "to be uploaded. At the current rate, the volume of broker 2 will be full in "
                        "2 hours.");
    assert_null(run_for(w, 320, 0)->soonest);
    assert_non_null(strstr(describe_cause(w, CAUSE_UPLOADS_FAILING).text, "WARNING"));
    free_world(w);
}

static void an_express_broker_can_use_the_room_of_its_cache(void **state)
{
    struct world *w = create_world("express.m7g.large");

    (void)state;
    fail_uploads(w);
    for (int i = 0; i < BROKERS; i++)
        w->figures[i].uploads.releasable_bytes = 9000 * MIB;
    assert_null(run_for(w, STEP_S, 512)->soonest);
    assert_non_null(strstr(describe_cause(w, CAUSE_UPLOADS_FAILING).text, "not yet known how long"));
    assert_int_equal(run_for(w, 2 * STEP_S, 512)->seconds_to_full, 38000);
    free_world(w);
}

static void a_slow_store_is_reported_but_a_lag_that_falls_again_is_not(void **state)
{
    struct world *w = create_world("kafka.m5.large");

    (void)state;
    assert_int_equal(run_for(w, 600, 0)->state, UPLOADS_OK);
    for (int i = 0; i < 80; i++)
        assert_int_equal(run_for(w, STEP_S, i % 4 == 3 ? -6144 : 2048)->state, UPLOADS_OK);
    assert_int_equal(run_for(w, 300, 512)->state, UPLOADS_BEHIND);
    assert_int_equal(w->health.uploads.seconds_to_full, 20000);
    assert_int_equal(run_for(w, STEP_S, INT64_C(-512) * 15)->state, UPLOADS_OK);
    free_world(w);
}

static void old_or_missing_figures_are_unknown(void **state)
{
    struct world *w = create_world("kafka.m5.large");

    (void)state;
    assert_int_equal(assess_world(w)->state, UPLOADS_UNKNOWN);
    assert_true(run_for(w, 100, 0)->is_complete);
    w->now_ms += 60000;
    assert_int_equal(assess_world(w)->state, UPLOADS_UNKNOWN);
    w->figures[1].uploads.is_known = false;
    assert_false(run_for(w, STEP_S, 0)->is_complete);
    assert_int_equal(w->health.uploads.state, UPLOADS_UNKNOWN);
    assert_non_null(strstr(describe_cause(w, CAUSE_STATE_UNKNOWN).text, "unknown on 1 running broker."));
    free_world(w);
}

static void health_is_not_ok_until_a_broker_has_used_the_store(void **state)
{
    struct world *w = create_world("express.m7g.large");

    (void)state;
    (void)assess_world(w);
    assert_int_equal(w->health.severity, HEALTH_WARNING);
    for (int i = 0; i < BROKERS; i++)
        w->figures[i].uploads.awaits_store = true;
    assert_int_equal(run_for(w, STEP_S, 0)->state, UPLOADS_UNKNOWN);
    assert_non_null(strstr(describe_cause(w, CAUSE_STATE_UNKNOWN).text, "can use the object store"));
    w->figures[0].uploads.awaits_store = false;
    (void)run_for(w, STEP_S, 0);
    assert_int_equal(w->health.severity, HEALTH_OK);
    free_world(w);
}

static void the_newest_restore_point_of_any_broker_counts(void **state)
{
    struct world *w = create_world("express.m7g.large");

    (void)state;
    assert_int_equal(run_for(w, 40, 0)->restore_age_ms, -1);
    assert_string_equal(describe_cause(w, CAUSE_RESTORE_POINT_UNKNOWN).text, "");
    (void)run_for(w, 60, 0);
    assert_non_null(strstr(describe_cause(w, CAUSE_RESTORE_POINT_UNKNOWN).text, "WARNING"));
    w->figures[0].uploads = (struct upload_figures){ .is_known = true, .has_restore_point = true,
                                                     .restore_point_age_ms = 300000,
                                                     .restore_failure = { "no leader" } };
    (void)run_for(w, STEP_S, 0);
    assert_string_equal(describe_cause(w, CAUSE_RESTORE_POINT_OLD).text,
                        "WARNING The newest restore point is 5 minutes old, so a restore would lose the "
                        "later records. The last attempt failed: no leader.");
    w->figures[1].uploads.has_restore_point = true;
    assert_int_equal(run_for(w, STEP_S, 0)->restore_age_ms, 0);
    assert_string_equal(describe_cause(w, CAUSE_RESTORE_POINT_OLD).text, "");
    free_world(w);
}

static void a_filling_cache_is_not_a_filling_volume(void **state)
{
    struct world *w = create_world("express.m7g.large");
    struct process *p = &w->brokers[0];

    (void)state;
    for (p->used_bytes = 0; p->used_bytes < 13000 * MIB; p->used_bytes += 200 * MIB) {
        forecast_note(&p->forecast, w->now_ms, p->used_bytes);
        (void)run_for(w, STEP_S, 0);
        assert_int_equal(w->health.soonest != NULL, health_volume_percent(p) >= 60);
    }
    free_world(w);
}

TEST_MAIN(TEST(a_failure_has_its_reason_and_the_time_left),
          TEST(an_express_broker_can_use_the_room_of_its_cache),
          TEST(a_slow_store_is_reported_but_a_lag_that_falls_again_is_not),
          TEST(old_or_missing_figures_are_unknown), TEST(the_newest_restore_point_of_any_broker_counts),
          TEST(health_is_not_ok_until_a_broker_has_used_the_store),
          TEST(a_filling_cache_is_not_a_filling_volume))
