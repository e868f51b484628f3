#include "api/config/config_managed.h"
#include "api/kafka/msg/alter_configs.h"
#include "api/kafka/msg/broker_registration.h"
#include "api/kafka/msg/config_record.h"
#include "api/kafka/msg/create_topics.h"
#include "broker/config/express_config.h"
#include "broker/config/tiering_config.h"
#include "tests/lib/test.h"
#include "tests/lib/world.h"

enum { OP_SET, OP_DELETE, OP_APPEND };
enum { HAS_STORE = 1, IS_EXPRESS = 2 };
#define TIERED_KEY "remote.storage.enable"

static const char *read_express_property(void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, "klamm.express") == 0 ? "true" : NULL;
}

static int16_t register_broker(struct world *w, int32_t id, int kind)
{
    struct kf_broker_registration_request_feature features[3] = { { STR_LIT("metadata.version"), 7, 30 } };
    struct uuid dir = world_dir(id, 1);
    const struct kf_broker_registration_response *res;
    struct kf_broker_registration_request r;

    kf_init(&kf_broker_registration_request_schema, &r);
    r.broker_id = id;
    r.cluster_id = str_of("c");
    r.incarnation_id.b[0] = 1;
    r.log_dirs = &dir, r.log_dirs_n = 1;
    r.features = features, r.features_n = 1;
    if (kind & HAS_STORE)
        features[r.features_n++] = (__typeof__(*features)){ STR_LIT(TIERING_FEATURE), 0, 1 };
    if (kind & IS_EXPRESS)
        features[r.features_n++] = (__typeof__(*features)){ STR_LIT(EXPRESS_FEATURE), 0, 1 };
    res = world_decide(w, KF_API_BROKER_REGISTRATION, &r);
    if (!res->error_code)
        assert_false(world_beat(w, id, false, false)->is_fenced);
    return res->error_code;
}

static void open_express(struct world *w)
{
    world_open(w, false);
    w->core.config = read_express_property;
    for (int32_t id = 1; id <= 4; id++)
        assert_int_equal(register_broker(w, id, HAS_STORE | IS_EXPRESS), 0);
}

static int64_t find_generation(const struct world *w, const char *topic)
{
    return tiering_find_generation(w->image, str_of(topic));
}

static bool is_tiered(const struct world *w, const char *topic)
{
    const char *value = image_config(w->image, RESOURCE_TOPIC, str_of(topic), TIERED_KEY);

    return value && strcmp(value, "true") == 0;
}

static void refuse_change(struct world *w, const char *topic, const char *key, int8_t op, const char *value)
{
    assert_int_equal(world_configure(w, RESOURCE_TOPIC, topic, key, op, value), KF_ERR_INVALID_CONFIG);
    assert_int_equal(w->applied, 0);
}

static int16_t replace_configs(struct world *w, const char *topic, const char *key, const char *value)
{
    struct kf_alter_configs_request_alterable_config c = { str_of(key), str_of(value) };
    struct kf_alter_configs_request_alter_configs_resource x = { RESOURCE_TOPIC, str_of(topic), &c, 1 };
    const struct kf_alter_configs_response *res =
        world_decide(w, KF_API_ALTER_CONFIGS, &(struct kf_alter_configs_request){ &x, 1, false });

    return res->responses[0].error_code;
}

static void every_topic_gets_a_generation(void **state)
{
    struct world w;
    struct uuid id;

    (void)state;
    open_express(&w);
    assert_true(tiering_find_store_id(w.image, &id));
    assert_int_equal(world_create(&w, "plain", 1, -1, "segment.bytes", "52428800"), 0);
    assert_int_equal(find_generation(&w, "plain"), w.offset - 1);
    assert_true(is_tiered(&w, "plain"));
    assert_int_equal(world_create(&w, "table", 1, -1, "cleanup.policy", "compact,delete"), 0);
    assert_true(find_generation(&w, "table") && !is_tiered(&w, "table"));
    assert_int_equal(world_create(&w, "__share_group_state", 1, -1, "cleanup.policy", "delete"), 0);
    assert_true(find_generation(&w, "__share_group_state") && !is_tiered(&w, "__share_group_state"));
    assert_int_equal(world_create(&w, "explicit", 1, -1, TIERED_KEY, "true"), 0);
    assert_true(is_tiered(&w, "explicit"));
    assert_int_equal(world_create(&w, "local", 1, -1, TIERED_KEY, "false"), KF_ERR_INVALID_CONFIG);
    assert_int_equal(world_create(&w, "__consumer_offsets", 1, -1, TIERED_KEY, "true"),
                     KF_ERR_INVALID_CONFIG);
    world_close(&w);
}

static void the_mode_and_generation_never_change(void **state)
{
    int64_t tiered, backed_up;
    struct world w;

    (void)state;
    open_express(&w);
    assert_int_equal(world_create(&w, "t", 1, -1, "remote.log.delete.on.disable", "true"), 0);
    assert_int_equal(world_create(&w, "b", 1, -1, "cleanup.policy", "compact"), 0);
    tiered = find_generation(&w, "t"), backed_up = find_generation(&w, "b");
    refuse_change(&w, "t", TIERED_KEY, OP_SET, "false");
    refuse_change(&w, "t", TIERED_KEY, OP_DELETE, NULL);
    refuse_change(&w, "t", "remote.log.copy.disable", OP_SET, "true");
    refuse_change(&w, "t", "cleanup.policy", OP_APPEND, "compact");
    refuse_change(&w, "t", TIERING_GENERATION, OP_DELETE, NULL);
    assert_int_equal(replace_configs(&w, "t", TIERED_KEY, "false"), KF_ERR_INVALID_CONFIG);
    assert_int_equal(replace_configs(&w, "t", "cleanup.policy", "delete"), 0);
    assert_int_equal(world_configure(&w, RESOURCE_BROKER, "", "log.cleanup.policy", OP_SET, "compact"), 0);
    assert_int_equal(replace_configs(&w, "b", "cleanup.policy", "delete"), 0);
    refuse_change(&w, "b", TIERED_KEY, OP_SET, "true");
    refuse_change(&w, "b", "remote.log.copy.disable", OP_SET, "true");
    assert_int_equal(world_configure(&w, RESOURCE_TOPIC, "b", "cleanup.policy", OP_SET, "compact"), 0);
    assert_true(is_tiered(&w, "t") && !is_tiered(&w, "b"));
    assert_int_equal(find_generation(&w, "t"), tiered);
    assert_int_equal(find_generation(&w, "b"), backed_up);
    world_close(&w);
}

static const struct kf_create_topics_response_creatable_topic_result *create_with_one_replica(struct world *w,
                                                                                              bool validate)
{
    struct kf_create_topics_request_creatable_topic t = { .name = STR_LIT("t"), .num_partitions = 2,
                                                          .replication_factor = 1 };
    struct kf_create_topics_request r = { .topics = &t, .topics_n = 1, .validate_only = validate };
    const struct kf_create_topics_response *res = world_decide(w, KF_API_CREATE_TOPICS, &r);

    return &res->topics[0];
}

static void partitions_have_three_replicas(void **state)
{
    static const int32_t ids[] = { 4, 3, 2, 1 };
    const struct kf_create_topics_response_creatable_topic_result *created;
    bool reports_tiering = false;
    struct world w;

    (void)state;
    open_express(&w);
    assert_int_equal(create_with_one_replica(&w, true)->replication_factor, 3);
    assert_int_equal(w.applied, 0);
    created = create_with_one_replica(&w, false);
    assert_int_equal(created->replication_factor, 3);
    for (int32_t i = 0; i < created->configs_n; i++)
        reports_tiering |=
            str_is(created->configs[i].name, TIERED_KEY) && str_is(created->configs[i].value, "true");
    assert_true(reports_tiering);
    assert_int_equal(world_create(&w, "wide", 1, 9, NULL, NULL), 0);
    assert_int_equal(image_topic(w.image, str_of("wide"))->partitions[0].replicas_n, 3);
    assert_int_equal(world_create(&w, "none", 1, 0, NULL, NULL), KF_ERR_INVALID_REPLICATION_FACTOR);
    assert_int_equal(world_assign(&w, "manual", ids, 2), KF_ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(world_assign(&w, "manual", ids, 3), 0);
    assert_int_equal(world_move(&w, "manual", 0, ids, 4), KF_ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(world_move(&w, "manual", 0, ids + 1, 3), 0);
    assert_int_equal(world_move(&w, "manual", 0, NULL, -1), 0);
    world_close(&w);
}

static void durability_cannot_be_changed(void **state)
{
    static const char *const cases[][3] = { { "min.insync.replicas", "2", "1" },
                                            { "min.insync.replicas", "2", "3" },
                                            { "unclean.leader.election.enable", "false", "TRUE" } };
    struct world w;

    (void)state;
    open_express(&w);
    assert_int_equal(world_create(&w, "t", 1, -1, NULL, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *key = cases[i][0], *good = cases[i][1], *bad = cases[i][2];

        assert_int_equal(world_create(&w, "u", 1, -1, key, bad), KF_ERR_INVALID_CONFIG);
        refuse_change(&w, "t", key, OP_SET, bad);
        assert_int_equal(world_configure(&w, RESOURCE_BROKER, "", key, OP_SET, bad), KF_ERR_INVALID_CONFIG);
        assert_int_equal(world_configure(&w, RESOURCE_TOPIC, "t", key, OP_SET, good), 0);
        assert_int_equal(world_configure(&w, RESOURCE_BROKER, "", key, OP_SET, good), 0);
    }
    world_close(&w);
}

static void an_unclean_election_is_refused(void **state)
{
    static const int32_t ids[] = { 1, 2, 3 };
    enum { UNCLEAN = 1 };
    struct world w;

    (void)state;
    open_express(&w);
    assert_int_equal(world_assign(&w, "t", ids, 3), 0);
    assert_int_equal(world_elect(&w, UNCLEAN, "t", 0), KF_ERR_ELECTION_NOT_NEEDED);
    assert_int_equal(world_isr(&w, "t", 0, ids, 2), 0);
    (void)world_beat(&w, 1, true, false);
    (void)world_beat(&w, 2, true, false);
    assert_int_equal(world_elect(&w, UNCLEAN, "t", 0), KF_ERR_POLICY_VIOLATION);
    assert_int_equal(w.applied, 0);
    w.core.config = NULL; /* a misconfigured controller takes over */
    assert_int_equal(world_elect(&w, UNCLEAN, "t", 0), KF_ERR_POLICY_VIOLATION);
    assert_int_equal(
        world_configure(&w, RESOURCE_BROKER, "", "unclean.leader.election.enable", OP_SET, "true"),
        KF_ERR_INVALID_CONFIG);
    assert_int_equal(world_move(&w, "t", 0, ids, 2), KF_ERR_INVALID_REPLICA_ASSIGNMENT);
    (void)world_beat(&w, 2, false, false);
    assert_int_equal(image_topic(w.image, str_of("t"))->partitions[0].leader, 2);
    world_close(&w);
}

static void a_cancellation_leaves_three_replicas(void **state)
{
    static const int32_t first[] = { 1, 2, 3 }, second[] = { 4, 5, 1 }, third[] = { 1, 2, 5 };
    static const int32_t isr[] = { 1, 4 };
    struct world w;

    (void)state;
    open_express(&w);
    assert_int_equal(register_broker(&w, 5, HAS_STORE | IS_EXPRESS), 0);
    assert_int_equal(world_assign(&w, "t", first, 3), 0);
    assert_int_equal(world_move(&w, "t", 0, second, 3), 0);
    assert_int_equal(world_isr(&w, "t", 0, isr, 2), 0);
    (void)world_beat(&w, 1, true, false);
    assert_int_equal(world_move(&w, "t", 0, third, 3), 0); /* keeps broker 4, which alone is in sync */
    assert_int_equal(world_move(&w, "t", 0, NULL, -1), KF_ERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(world_move(&w, "t", 0, first, 3), 0);
    world_close(&w);
}

static const char *read_managed_property(void *ctx, const char *name)
{
    return strcmp(name, CONFIG_MANAGED_DIRECTORY) == 0 ? "/managed" : read_express_property(ctx, name);
}

static void clients_cannot_set_what_a_cluster_configuration_cannot(void **state)
{
    static const char *const keys[] = { "remote.log.manager.copy.max.bytes.per.second", "num.io.threads",
                                        "listener.name.client.num.network.threads" };
    struct world w;

    (void)state;
    open_express(&w);
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        w.core.config = read_express_property;
        assert_int_equal(world_configure(&w, RESOURCE_BROKER, "1", keys[i], OP_SET, "8"), 0);
        w.core.config = read_managed_property;
        assert_int_equal(world_configure(&w, RESOURCE_BROKER, "1", keys[i], OP_SET, "4"),
                         KF_ERR_INVALID_CONFIG);
        assert_int_equal(world_configure(&w, RESOURCE_BROKER, "1", keys[i], OP_DELETE, NULL), 0);
    }
    assert_int_equal(world_configure(&w, RESOURCE_BROKER, "", "min.insync.replicas", OP_SET, "2"), 0);
    assert_int_equal(world_configure(&w, RESOURCE_BROKER, "", "log.retention.ms", OP_SET, "2"), 0);
    world_close(&w);
}

static void brokers_join_only_their_kind_of_cluster(void **state)
{
    struct world w;
    struct uuid id;

    (void)state;
    open_express(&w);
    assert_int_equal(register_broker(&w, 5, 0), KF_ERR_UNSUPPORTED_VERSION);
    assert_int_equal(register_broker(&w, 5, HAS_STORE), KF_ERR_UNSUPPORTED_VERSION);
    assert_int_equal(register_broker(&w, 5, IS_EXPRESS), KF_ERR_UNSUPPORTED_VERSION);
    w.core.config = NULL; /* a misconfigured controller takes over */
    assert_int_equal(world_create(&w, "t", 1, 1, NULL, NULL), KF_ERR_INVALID_CONFIG);
    world_close(&w);

    world_open(&w, false);
    assert_int_equal(register_broker(&w, 1, HAS_STORE | IS_EXPRESS), KF_ERR_UNSUPPORTED_VERSION);
    assert_int_equal(register_broker(&w, 1, HAS_STORE), 0);
    assert_int_equal(world_create(&w, "t", 1, 1, "min.insync.replicas", "1"), 0);
    assert_false(find_generation(&w, "t") || tiering_find_store_id(w.image, &id));
    w.core.config = read_express_property; /* a standard cluster cannot be converted */
    assert_int_equal(register_broker(&w, 2, HAS_STORE | IS_EXPRESS), KF_ERR_UNSUPPORTED_VERSION);
    world_close(&w);
}

static void generations_start_at_a_fixed_base(void **state)
{
    struct world w;

    (void)state;
    world_open(&w, false);
    assert_int_equal(register_broker(&w, 1, HAS_STORE), 0);
    records_put(&w.out, RECORD_CONFIG, 0,
                &(struct kf_config_record){ RESOURCE_TOPIC, STR_LIT(TIERING_STORE_ID_TOPIC),
                                            STR_LIT(TIERING_GENERATION_BASE), STR_LIT("5000") });
    world_apply(&w);
    assert_int_equal(world_create(&w, "t", 1, 1, TIERED_KEY, "true"), 0);
    assert_int_equal(find_generation(&w, "t"), 5000 + w.offset - 1);
    refuse_change(&w, "t", TIERING_GENERATION_BASE, OP_SET, "1");
    assert_int_not_equal(
        world_configure(&w, RESOURCE_TOPIC, TIERING_STORE_ID_TOPIC, TIERING_GENERATION_BASE, OP_DELETE, NULL),
        0);
    assert_int_not_equal(replace_configs(&w, TIERING_STORE_ID_TOPIC, "retention.ms", "1"), 0);
    assert_int_equal(tiering_find_generation_base(w.image), 5000);
    world_close(&w);
}

TEST_MAIN(TEST(every_topic_gets_a_generation), TEST(the_mode_and_generation_never_change),
          TEST(partitions_have_three_replicas), TEST(durability_cannot_be_changed),
          TEST(an_unclean_election_is_refused), TEST(a_cancellation_leaves_three_replicas),
          TEST(clients_cannot_set_what_a_cluster_configuration_cannot),
          TEST(brokers_join_only_their_kind_of_cluster), TEST(generations_start_at_a_fixed_base))
