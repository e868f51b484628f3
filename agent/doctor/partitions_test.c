#include "agent/doctor/partitions.h"

#include "common/mem.h"
#include "tests/lib/test.h"

typedef struct kf_metadata_response_metadata_response_partition partition;

static const char *text(const json_t *all, size_t i, const char *member)
{
    return json_string_value(json_object_get(json_array_get(all, i), member));
}

static void partitions_without_leader_or_replicas_are_counted_and_the_first_named(void **state)
{
    int32_t nodes[] = { 1, 2, 3 };
    partition p[] = {
        { .partition_index = 0,
          .leader_id = 1,
          .replica_nodes = nodes,
          .replica_nodes_n = 3,
          .isr_nodes = nodes,
          .isr_nodes_n = 3 },
        { .partition_index = 1,
          .leader_id = 1,
          .replica_nodes = nodes,
          .replica_nodes_n = 3,
          .isr_nodes = nodes,
          .isr_nodes_n = 2 },
        { .partition_index = 2,
          .leader_id = -1,
          .replica_nodes = nodes,
          .replica_nodes_n = 3,
          .isr_nodes = nodes,
          .isr_nodes_n = 1 },
        { .partition_index = 3,
          .leader_id = -1,
          .replica_nodes = nodes,
          .replica_nodes_n = 3,
          .isr_nodes = nodes,
          .isr_nodes_n = 1 },
    };
    struct kf_metadata_response_metadata_response_topic t = { .name = str_of("t"),
                                                              .partitions = p,
                                                              .partitions_n = 1 };
    struct kf_metadata_response m = { .topics = &t, .topics_n = 1 };
    json_t *all = json_array();

    (void)state;
    partitions_judge(&m, "c", all);
    assert_int_equal(json_array_size(all), 0);
    t.partitions_n = ARRAY_LEN(p);
    partitions_judge(&m, "c", all);
    assert_int_equal(json_array_size(all), 2);
    assert_non_null(strstr(text(all, 0, "problem"),
                           "2 of the cluster's partitions cannot be read or written, such as t-2"));
    assert_string_equal(text(all, 0, "severity"), "error");
    assert_non_null(strstr(text(all, 1, "problem"),
                           "1 of the cluster's partitions have a replica that is not in sync, such as t-1"));
    assert_string_equal(text(all, 1, "subject"), "cluster c");
    json_decref(all);
}

TEST_MAIN(TEST(partitions_without_leader_or_replicas_are_counted_and_the_first_named))
