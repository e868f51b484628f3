#include "broker/controller/core/throttle.h"

#include "api/kafka/msg/client_quota_record.h"
#include "api/kafka/msg/create_topics.h"
#include "api/kafka/msg/delete_topics.h"
#include "tests/lib/test.h"
#include "tests/lib/world.h"

enum { STRICT = 6, PERMISSIVE = 5, THROTTLED = KF_ERR_THROTTLING_QUOTA_EXCEEDED };

static const struct caller alice = { STR_LIT("User"), STR_LIT("alice"), .client_id = STR_LIT("a") },
                           alice_elsewhere = { STR_LIT("User"), STR_LIT("alice"), .client_id = STR_LIT("b") },
                           bob = { STR_LIT("User"), STR_LIT("bob"), .client_id = STR_LIT("a") };

static void set_quota(struct world *w, const char *type, const char *name, const char *key, double value)
{
    struct kf_client_quota_record_entity_data part = { str_of(type), str_of(name) };

    records_put(&w->out, RECORD_CLIENT_QUOTA, 0,
                &(struct kf_client_quota_record){ &part, 1, str_of(key), .value = value });
    world_apply(w);
}

/* alice has 2 mutations a second, so a burst of 22. */
static void open_world(struct world *w)
{
    world_open(w, true);
    world_brokers(w, 1);
    set_quota(w, "user", "alice", "controller_mutation_rate", 2);
    w->who = &alice;
}

static void expect_creation(struct world *w, int16_t version, bool validate_only, const char *name,
                            int32_t partitions, int16_t error, int32_t throttle_ms)
{
    struct kf_create_topics_request_creatable_topic t = { str_of(name), partitions, .replication_factor = 1 };
    struct kf_create_topics_request q = { &t, 1, .validate_only = validate_only };
    struct kf_create_topics_response m = { 0 };
    struct call k = world_call(w, version);

    decide_create_topics(&k, &q, &m);
    world_apply(w);
    assert_int_equal(m.topics[0].error_code, error);
    assert_int_equal(m.throttle_time_ms, throttle_ms);
    assert_int_equal(image_topic(w->image, str_of(name)) != NULL, !error && !validate_only);
}

static void strict_clients_are_refused_while_in_debt(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    expect_creation(&w, STRICT, true, "a", 1000, 0, 0);
    expect_creation(&w, STRICT, false, "a", 22, 0, 0);
    expect_creation(&w, STRICT, false, "b", 10, 0, 0);
    expect_creation(&w, STRICT, false, "c", 1, THROTTLED, 5000);
    expect_creation(&w, STRICT, true, "c", 1, 0, 0);
    w.who = &alice_elsewhere;
    w.now_ms += 4000;
    expect_creation(&w, STRICT, false, "c", 1, THROTTLED, 1000);
    w.who = &bob;
    expect_creation(&w, STRICT, false, "d", 100, 0, 0);
    expect_creation(&w, STRICT, false, "e", 100, 0, 0);
    w.who = &alice;
    w.now_ms += 1000;
    expect_creation(&w, STRICT, false, "c", 1, 0, 0);
    world_close(&w);
}

static void old_clients_are_only_delayed_and_the_bucket_has_a_top(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    expect_creation(&w, PERMISSIVE, false, "a", 24, 0, 1000);
    expect_creation(&w, PERMISSIVE, false, "b", 2, 0, 2000);
    w.now_ms += 3600000;
    expect_creation(&w, PERMISSIVE, false, "c", 23, 0, 500);
    world_close(&w);
}

static void new_and_deleted_partitions_count(void **state)
{
    struct kf_delete_topics_request_delete_topic_state names[] = { { .name = STR_LIT("a") },
                                                                   { .name = STR_LIT("b") } };
    const struct kf_delete_topics_response *m;
    struct world w;

    (void)state;
    open_world(&w);
    expect_creation(&w, STRICT, false, "a", 1, 0, 0);
    expect_creation(&w, STRICT, false, "b", 1, 0, 0);
    assert_int_equal(world_grow(&w, "a", 30), 0);
    assert_int_equal(world_grow(&w, "a", 31), THROTTLED);
    w.now_ms += 3600000;
    m = world_decide(&w, KF_API_DELETE_TOPICS, &(struct kf_delete_topics_request){ names, .topics_n = 2 });
    assert_int_equal(m->responses[0].error_code, 0);
    assert_int_equal(m->responses[1].error_code, THROTTLED);
    assert_int_equal(m->throttle_time_ms, 4000);
    assert_non_null(image_topic(w.image, str_of("b")));
    world_close(&w);
}

static void brokers_create_internal_topics_despite_a_default_quota(void **state)
{
    struct caller client = alice;
    struct world w;

    (void)state;
    open_world(&w);
    set_quota(&w, "user", NULL, "controller_mutation_rate", 1);
    w.who = &bob;
    expect_creation(&w, STRICT, false, "__consumer_offsets", 50, 0, 0);
    expect_creation(&w, STRICT, false, "a", 12, 0, 0);
    expect_creation(&w, STRICT, false, "b", 1, THROTTLED, 1000);
    expect_creation(&w, STRICT, false, "__transaction_state", 50, 0, 0);
    client.forwarded = true;
    w.who = &client;
    expect_creation(&w, PERMISSIVE, false, "__share_group_state", 50, 0, 14000);
    world_close(&w);
}

static void only_named_quotas_apply_to_the_principal_of_a_managed_cluster(void **state)
{
    const struct caller agent = { STR_LIT("User"), STR_LIT("__klamm"), .client_id = STR_LIT("klamm-agent") },
                        impostor = { STR_LIT("User"), STR_LIT("bob"), .client_id = STR_LIT("klamm-agent") };
    struct world w;

    (void)state;
    open_world(&w);
    set_quota(&w, "user", NULL, "controller_mutation_rate", 1);
    set_quota(&w, "client-id", NULL, "controller_mutation_rate", 1);
    w.who = &agent;
    expect_creation(&w, PERMISSIVE, false, "standalone", 12, 0, 1000);
    w.core.quotas.is_managed = true;
    expect_creation(&w, PERMISSIVE, false, "managed", 100, 0, 0);
    set_quota(&w, "user", "__klamm", "controller_mutation_rate", 1);
    expect_creation(&w, STRICT, false, "named", 1, THROTTLED, 1000);
    w.who = &impostor;
    expect_creation(&w, PERMISSIVE, false, "other", 12, 0, 1000);
    world_close(&w);
}

static const char *configure_windows(void *ctx, const char *name)
{
    (void)ctx;
    if (strcmp(name, "controller.quota.window.num") == 0)
        return "100";
    return strcmp(name, "controller.quota.window.size.seconds") == 0 ? "3" : NULL;
}

static void the_windows_set_the_burst(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    w.core.config = configure_windows;
    expect_creation(&w, PERMISSIVE, false, "a", 601, 0, 500);
    world_close(&w);
}

static void request_time_is_throttled_for_one_sample_at_most(void **state)
{
    struct world w;
    struct call k;

    (void)state;
    open_world(&w);
    set_quota(&w, "client-id", NULL, "request_percentage", 1);
    k = world_call(&w, 0);
    assert_int_equal(throttle_charge_time(&k, 100000000), 0); /* 1 % of ten seconds */
    assert_int_equal(throttle_charge_time(&k, 5000000), 500);
    assert_int_equal(throttle_charge_time(&k, 900000000), 1000);
    k.who = &alice_elsewhere;
    assert_int_equal(throttle_charge_time(&k, 1000), 0);
    world_close(&w);
}

TEST_MAIN(TEST(brokers_create_internal_topics_despite_a_default_quota),
          TEST(only_named_quotas_apply_to_the_principal_of_a_managed_cluster),
          TEST(strict_clients_are_refused_while_in_debt),
          TEST(old_clients_are_only_delayed_and_the_bucket_has_a_top), TEST(new_and_deleted_partitions_count),
          TEST(the_windows_set_the_burst), TEST(request_time_is_throttled_for_one_sample_at_most))
