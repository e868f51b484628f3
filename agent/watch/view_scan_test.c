#include "agent/watch/view_scan.h"

#include "api/kafka/errors.h"
#include "tests/lib/test.h"

typedef struct kf_metadata_response_metadata_response_topic topic;
typedef struct kf_metadata_response_metadata_response_partition partition;
typedef struct kf_describe_configs_response_describe_configs_result config_result;

static int32_t replicas[] = { 1, 2, 3 };

static partition make_partition(int32_t index, int32_t leader, int32_t isr_n)
{
    return (partition){ .partition_index = index, .leader_id = leader, .replica_nodes = replicas,
                        .replica_nodes_n = 3, .isr_nodes = replicas, .isr_nodes_n = isr_n };
}

static void offline_partitions_and_those_below_the_minimum_isr_are_found(void **state)
{
    partition orders[] = { make_partition(0, 1, 3), make_partition(1, 2, 2), make_partition(2, 1, 1) };
    partition single = { .leader_id = -1, .replica_nodes = &replicas[2], .replica_nodes_n = 1 };
    topic topics[] = { { .name = str_of("single"), .partitions = &single, .partitions_n = 1 },
                       { .name = str_of("orders"), .partitions = orders, .partitions_n = 3 } };
    struct kf_metadata_response metadata = { .topics = topics, .topics_n = 2 };
    struct kf_describe_configs_response_describe_configs_resource_result value = { .value = str_of("2") };
    config_result result = { .resource_name = str_of("orders"), .configs = &value, .configs_n = 1 };
    struct kf_describe_configs_response configs = { .results = &result, .results_n = 1 };
    struct cluster_view v = { 0 };
    struct view_scan scan = { 0 };

    (void)state;
    view_scan_partitions(&scan, &metadata, 1, &v);
    assert_int_equal(v.partitions, 4);
    assert_int_equal(v.replication_max, 3);
    assert_int_equal(v.under_replicated, 2);
    assert_int_equal(v.led.count, 2);
    assert_string_equal(v.offline.names[0], "single-0");
    assert_true(v.offline.brokers.n == 1 && v.offline.brokers.ids[0] == 3);
    assert_int_equal(scan.request.resources_n, 1);

    result.error_code = KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;
    assert_true(view_scan_min_isr(&scan, &configs, &v));
    result.error_code = KF_ERR_UNKNOWN_SERVER_ERROR;
    assert_false(view_scan_min_isr(&scan, &configs, &v));
    result.error_code = 0;
    assert_true(view_scan_min_isr(&scan, &configs, &v));
    assert_int_equal(v.under_min_isr.count, 1);
    assert_string_equal(v.under_min_isr.names[0], "orders-2");
    assert_true(v.under_min_isr.brokers.n == 2 && !view_ids_contain(&v.under_min_isr.brokers, 1));
    view_scan_done(&scan);
}

static void replicas_that_are_being_added_are_not_missed(void **state)
{
    partition orders[] = { make_partition(0, 1, 1), make_partition(1, 1, 1), make_partition(2, 1, 1) };
    topic topics[] = { { .name = str_of("orders"), .partitions = orders, .partitions_n = 3 } };
    struct kf_metadata_response metadata = { .topics = topics, .topics_n = 1 };
    struct kf_list_partition_reassignments_response_ongoing_partition_reassignment moves[] = {
        { .partition_index = 0, .adding_replicas = &replicas[1], .adding_replicas_n = 2 },
        { .partition_index = 1, .adding_replicas = &replicas[2], .adding_replicas_n = 1 },
    };
    struct kf_list_partition_reassignments_response_ongoing_topic_reassignment moving = {
        .name = str_of("orders"), .partitions = moves, .partitions_n = 2,
    };
    struct kf_list_partition_reassignments_response reassignments = { .topics = &moving, .topics_n = 1 };
    struct kf_describe_configs_response_describe_configs_resource_result value = { .value = str_of("2") };
    config_result result = { .resource_name = str_of("orders"), .configs = &value, .configs_n = 1 };
    struct kf_describe_configs_response configs = { .results = &result, .results_n = 1 };
    struct cluster_view v = { 0 };
    struct view_scan scan = { 0 };

    (void)state;
    view_scan_partitions(&scan, &metadata, 1, &v);
    view_scan_reassignments(&scan, &reassignments);
    assert_true(view_scan_min_isr(&scan, &configs, &v));
    assert_int_equal(v.under_min_isr.count, 2);
    assert_string_equal(v.under_min_isr.names[0], "orders-1");
    view_scan_done(&scan);
}

static void many_partitions_are_counted_and_few_are_named(void **state)
{
    enum { TOPICS = 100000 };
    OWNED_ARENA arena = { 0 };
    partition both[] = { make_partition(0, -1, 0), make_partition(1, 1, 1) };
    struct kf_describe_configs_response_describe_configs_resource_result value = { .value = str_of("2") };
    struct kf_metadata_response metadata = { .topics = arena_array(&arena, TOPICS, sizeof(topic)),
                                             .topics_n = TOPICS };
    struct kf_describe_configs_response configs = {
        .results = arena_array(&arena, TOPICS, sizeof(config_result)), .results_n = TOPICS,
    };
    struct cluster_view v = { 0 };
    struct view_scan scan = { 0 };

    (void)state;
    for (int i = 0; i < TOPICS; i++) {
        struct str name = str_of(arena_printf(&arena, "t%d", i));

        metadata.topics[i] = (topic){ .name = name, .partitions = both, .partitions_n = 2 };
        configs.results[TOPICS - 1 - i] =
            (config_result){ .resource_name = name, .configs = &value, .configs_n = 1 };
    }
    view_scan_partitions(&scan, &metadata, 1, &v);
    assert_true(view_scan_min_isr(&scan, &configs, &v));
    assert_int_equal(v.offline.count, TOPICS);
    assert_int_equal(v.under_min_isr.count, TOPICS);
    assert_int_equal(v.under_min_isr.names_n, VIEW_NAMES_MAX);
    view_scan_done(&scan);
}

static void only_voters_that_fetch_from_the_leader_are_in_contact(void **state)
{
    struct kf_describe_quorum_response_replica_state voters[] = {
        { .replica_id = 1, .last_fetch_timestamp = 99500 },
        { .replica_id = 2, .last_fetch_timestamp = 100000 },
        { .replica_id = 3, .last_fetch_timestamp = 80000 },
        { .replica_id = 4, .last_fetch_timestamp = -1 },
    };
    struct kf_describe_quorum_response_partition_data data = { .leader_id = 2, .current_voters = voters,
                                                               .current_voters_n = 4 };
    struct kf_describe_quorum_response_topic_data log = { .partitions = &data, .partitions_n = 1 };
    struct kf_describe_quorum_response response = { .topics = &log, .topics_n = 1 };
    struct view_ids found;

    (void)state;
    assert_true(view_scan_voters(&response, &found));
    assert_true(found.n == 2 && view_ids_contain(&found, 1) && view_ids_contain(&found, 2));
    data.error_code = KF_ERR_NOT_LEADER_OR_FOLLOWER;
    assert_false(view_scan_voters(&response, &found));
}

TEST_MAIN(TEST(offline_partitions_and_those_below_the_minimum_isr_are_found),
          TEST(replicas_that_are_being_added_are_not_missed),
          TEST(many_partitions_are_counted_and_few_are_named),
          TEST(only_voters_that_fetch_from_the_leader_are_in_contact))
