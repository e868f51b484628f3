/* A partition that one request names twice is changed once. */
#include "api/kafka/msg/alter_partition.h"
#include "api/kafka/msg/elect_leaders.h"
#include "tests/lib/test.h"
#include "tests/lib/world.h"

static void open_world(struct world *w)
{
    world_open(w, true);
    world_brokers(w, 2);
    assert_int_equal(world_assign(w, "t", (int32_t[]){ 1, 2 }, 2), 0);
}

static void a_repeated_election_writes_one_record(void **state)
{
    struct kf_elect_leaders_request_topic_partitions t = { STR_LIT("t"), (int32_t[]){ 0, 0 }, 2 };
    const struct kf_elect_leaders_response *m;
    struct world w;

    (void)state;
    open_world(&w);
    (void)world_beat(&w, 1, true, false);
    (void)world_beat(&w, 1, false, false);
    assert_int_equal(world_isr(&w, "t", 0, (int32_t[]){ 2, 1 }, 2), 0);
    m = world_decide(&w, KF_API_ELECT_LEADERS,
                     &(struct kf_elect_leaders_request){ .topic_partitions = &t, .topic_partitions_n = 1 });
    assert_int_equal(w.applied, 1);
    assert_int_equal(m->replica_election_results[0].partition_result[1].error_code, 0);
    assert_int_equal(image_partition(w.image, str_of("t"), 0)->leader, 1);
    world_close(&w);
}

static void a_second_isr_change_has_a_stale_epoch(void **state)
{
    struct kf_alter_partition_request_broker_state isr = { 1, -1 };
    struct kf_alter_partition_request_partition_data one = { .new_isr_with_epochs = &isr,
                                                             .new_isr_with_epochs_n = 1 };
    struct kf_alter_partition_request_partition_data twice[] = { one, one };
    struct kf_alter_partition_request_topic_data t = { .partitions = twice, .partitions_n = 2 };
    struct kf_alter_partition_request q = { .broker_id = 1, .topics = &t, .topics_n = 1 };
    const struct kf_alter_partition_response *m;
    struct world w;

    (void)state;
    open_world(&w);
    t.topic_id = image_topic(w.image, str_of("t"))->id;
    q.broker_epoch = image_broker(w.image, 1)->epoch;
    m = world_decide(&w, KF_API_ALTER_PARTITION, &q);
    assert_int_equal(w.applied, 1);
    assert_int_equal(m->topics[0].partitions[0].error_code, 0);
    assert_int_equal(m->topics[0].partitions[1].error_code, KF_ERR_INVALID_UPDATE_VERSION);
    world_close(&w);
}

TEST_MAIN(TEST(a_repeated_election_writes_one_record), TEST(a_second_isr_change_has_a_stale_epoch))
