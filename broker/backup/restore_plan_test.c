#include "tests/lib/test.h"

#include "api/kafka/msg/config_record.h"
#include "api/kafka/msg/feature_level_record.h"
#include "api/kafka/msg/partition_record.h"
#include "api/kafka/msg/topic_record.h"
#include "api/kafka/release.h"
#include "api/kafka/resource.h"
#include "broker/backup/restore_plan.h"
#include "broker/config/tiering_config.h"
#include "broker/metadata/record.h"
#include "broker/point/point_format.h"

enum { PARTITIONS = 36 };

static err_t apply_record(void *image, struct slice record)
{
    struct why reason;

    return image_apply(image, image_offset(image) + 1, record, NULL, NULL, &reason);
}

static void add_record(struct image *image, enum metadata_record type, const void *msg)
{
    OWNED_BUF record = { 0 };

    record_put(&record, type, 0, msg);
    assert_int_equal(apply_record(image, buf_slice(&record)), ERR_OK);
}

static void add_config(struct image *image, int8_t type, const char *name, const char *key, const char *value)
{
    add_record(image, RECORD_CONFIG,
               &(struct kf_config_record){ type, str_of(name), str_of(key), str_of(value) });
}

/* Brokers 11, 12 and 13 lead the partitions in turn. */
static struct image *make_image(void)
{
    struct image *image = image_new();
    struct kf_topic_record topic = { str_of("t"), { { 7, 7 } } };
    int32_t replicas[] = { 11, 12, 13 };
    struct kf_partition_record p;

    add_record(image, RECORD_FEATURE_LEVEL,
               &(struct kf_feature_level_record){ str_of("metadata.version"), METADATA_VERSION_LATEST });
    add_record(image, RECORD_TOPIC, &topic);
    kf_init(&kf_partition_record_schema, &p);
    p.topic_id = topic.topic_id;
    p.replicas = p.isr = replicas;
    p.replicas_n = p.isr_n = 3;
    for (int32_t i = 0; i < PARTITIONS; i++) {
        p.partition_id = p.leader_epoch = p.partition_epoch = i;
        p.leader = replicas[i % 3];
        add_record(image, RECORD_PARTITION, &p);
    }
    add_config(image, RESOURCE_TOPIC, "t", "retention.ms", "5");
    add_config(image, RESOURCE_TOPIC, "t", "leader.replication.throttled.replicas", "0:11");
    add_config(image, RESOURCE_BROKER, "11", "num.io.threads", "3");
    add_config(image, RESOURCE_BROKER, "", "num.io.threads", "4");
    return image;
}

static err_t make_plan(const struct image *image, const char *brokers, struct arena *a,
                       struct restore_plan *ret, struct why *reterr)
{
    return restore_make_plan(&(struct restore_source){ image, 42, 1000, 1, brokers, NULL }, a, ret, reterr);
}

static void leaders_are_even_and_replicas_span_the_racks(void **state)
{
    struct image *image = make_image();
    struct restore_plan plan, reordered;
    int led_n[7] = { 0 }, hosted_n[7] = { 0 }, sources[7] = { 0 };
    OWNED_ARENA a = { 0 };
    struct why reason;

    (void)state;
    assert_int_equal(make_plan(image, "1:b,2:c,3:a,4:b,5:c,6:a", &a, &plan, &reason), ERR_OK);
    assert_int_equal(make_plan(image, "6:a, 5:c,4:b,3:a,2:c,1:b", &a, &reordered, &reason), ERR_OK);
    assert_int_equal(plan.partitions_n, PARTITIONS);
    for (int i = 0; i < PARTITIONS; i++) {
        const int32_t *r = plan.partitions[i].replicas;

        assert_memory_equal(r, reordered.partitions[i].replicas, sizeof(plan.partitions[i].replicas));
        assert_int_equal(1 << r[0] % 3 | 1 << r[1] % 3 | 1 << r[2] % 3, 7);
        led_n[r[0]]++;
        sources[r[0]] |= 1 << i % 3;
        for (int k = 0; k < 3; k++)
            hosted_n[r[k]]++;
    }
    for (int id = 1; id <= 6; id++) {
        assert_int_equal(led_n[id], PARTITIONS / 6);
        assert_int_equal(hosted_n[id], PARTITIONS / 2);
        assert_int_equal(__builtin_popcount((unsigned)sources[id]), 1);
    }
    assert_int_equal(make_plan(image, "1,2,3", &a, &plan, &reason), ERR_OK);
    image_free(image);
}

static void an_invalid_list_of_brokers_is_refused(void **state)
{
    const char *cases[][2] = { { "1,2", "at least 3" }, { "1,2,1", "more than once" },
                               { "1,2,x:a", "ID[:RACK]" }, { "1,2,-3", "ID[:RACK]" }, { "", "at least 3" } };
    struct image *image = make_image();
    struct restore_plan plan;
    OWNED_ARENA a = { 0 };
    struct why reason;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(make_plan(image, cases[i][0], &a, &plan, &reason), ERR_INVALID);
        assert_non_null(strstr(reason.text, cases[i][1]));
    }
    image_free(image);
}

static void the_new_metadata_keeps_the_topics_but_not_the_brokers(void **state)
{
    struct image *image = make_image(), *restored = image_new();
    const struct partition_state *p;
    struct restore_plan plan;
    OWNED_ARENA a = { 0 };
    struct why reason;

    (void)state;
    assert_int_equal(make_plan(image, "1:a,2:b,3:c", &a, &plan, &reason), ERR_OK);
    assert_int_equal(restore_emit_records(&plan, apply_record, restored), ERR_OK);
    image_check(restored);
    p = image_partition(restored, str_of("t"), 5);
    assert_int_equal(p->leader_epoch, 5 + RESTORE_EPOCH_MARGIN);
    assert_true(p->leader < 0 && p->isr_n == 1 && p->isr[0] == plan.partitions[5].replicas[0]);
    assert_true(image_broker(restored, 2)->fenced);
    assert_string_equal(image_config(restored, RESOURCE_TOPIC, str_of("t"), "retention.ms"), "5");
    assert_null(image_config(restored, RESOURCE_TOPIC, str_of("t"), "leader.replication.throttled.replicas"));
    assert_null(image_config(restored, RESOURCE_BROKER, str_of("11"), "num.io.threads"));
    assert_non_null(image_config(restored, RESOURCE_BROKER, str_of(""), "num.io.threads"));
    assert_int_equal(tiering_find_restored_point(restored), 42);
    assert_true(tiering_find_generation_base(restored) > INT32_MAX);
    assert_true(image_next_producer_id(restored) > INT32_MAX);
    image_free(image);
    image_free(restored);
}

static void a_point_of_an_earlier_era_is_restored_above_all_later_eras(void **state)
{
    struct image *image = make_image(), *restored = image_new();
    struct restore_source source = { image, 42, POINT_OFFSET_MARGIN + 1000, 4, "1,2,3", NULL };
    struct restore_plan plan;
    OWNED_ARENA a = { 0 };
    struct why reason;
    struct uuid id;

    (void)state;
    add_config(image, RESOURCE_TOPIC, "t", TIERING_GENERATION, "7");
    add_config(image, RESOURCE_TOPIC, TIERING_STORE_ID_TOPIC, TIERING_OWNER_ID, "BAAAAAAAAAAAAAAAAAAAAg");
    assert_int_equal(restore_make_plan(&source, &a, &plan, &reason), ERR_OK);
    assert_int_equal(restore_exceed_epoch(&plan.partitions[5], 2 * RESTORE_EPOCH_MARGIN + 900, &reason), 0);
    assert_int_equal(plan.partitions[5].epoch, 5 + 3 * RESTORE_EPOCH_MARGIN);
    for (int32_t later = 0; later < 2000; later += 500) {
        assert_int_equal(restore_exceed_epoch(&plan.partitions[5], 4 * RESTORE_EPOCH_MARGIN + later, &reason),
                         ERR_OK);
        assert_int_equal(plan.partitions[5].epoch, 5 + 5 * RESTORE_EPOCH_MARGIN);
    }
    assert_int_equal(restore_exceed_epoch(&plan.partitions[6], INT32_MAX, &reason), ERR_CORRUPT);
    assert_int_equal(restore_emit_records(&plan, apply_record, restored), ERR_OK);
    assert_int_equal(tiering_find_generation_base(restored), 4 * POINT_OFFSET_MARGIN + 1000);
    assert_int_equal(tiering_find_generation(restored, str_of("t")), 4 * POINT_OFFSET_MARGIN + 1000);
    assert_int_equal(tiering_find_number(restored, TIERING_POINT_BASE), 4 * POINT_NUMBER_MARGIN);
    assert_int_equal(image_next_producer_id(restored), 3 * POINT_OFFSET_MARGIN);
    assert_false(tiering_find_owner_id(restored, &id));
    image_free(image);
    image_free(restored);
}

static void only_the_named_topics_are_restored(void **state)
{
    struct image *image = make_image(), *restored = image_new();
    struct restore_source source = { image, 42, 1000, 1, "1,2,3", "u,typo" };
    struct restore_plan plan;
    OWNED_ARENA a = { 0 };
    struct why reason;

    (void)state;
    add_record(image, RECORD_TOPIC, &(struct kf_topic_record){ str_of("u"), { { 8, 8 } } });
    assert_int_equal(restore_make_plan(&source, &a, &plan, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "typo"));
    source.topics = "";
    assert_int_equal(restore_make_plan(&source, &a, &plan, &reason), ERR_INVALID);
    source.topics = "u";
    assert_int_equal(restore_make_plan(&source, &a, &plan, &reason), ERR_OK);
    assert_int_equal(restore_emit_records(&plan, apply_record, restored), ERR_OK);
    assert_non_null(image_topic(restored, str_of("u")));
    assert_null(image_topic(restored, str_of("t")));
    assert_null(image_config(restored, RESOURCE_TOPIC, str_of("t"), "retention.ms"));
    assert_int_equal(tiering_find_number(restored, TIERING_RESTORED_PARTLY), 1);
    image_free(image);
    image_free(restored);
}

TEST_MAIN(TEST(leaders_are_even_and_replicas_span_the_racks), TEST(an_invalid_list_of_brokers_is_refused),
          TEST(the_new_metadata_keeps_the_topics_but_not_the_brokers),
          TEST(a_point_of_an_earlier_era_is_restored_above_all_later_eras),
          TEST(only_the_named_topics_are_restored))
