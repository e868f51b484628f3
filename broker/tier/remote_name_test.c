#include "tests/lib/test.h"

#include "broker/tier/remote_name.h"
#include "common/mem.h"

static const struct remote_key root;
static const struct remote_segment segment = { .base = 5, .end = 12, .max_timestamp = 1000, .nonce = 0xab,
                                               .record_bytes = 70, .object_bytes = 99, .epoch = 2,
                                               .writer_epoch = 3 };

static struct str make_str(const char *text)
{
    return str_make(text, strlen(text));
}

static void names_are_stable_and_can_be_parsed(void **state)
{
    const struct {
        struct remote_segment s;
        const char *name;
    } cases[] = {
        { segment, "00000000000000000012_5_2_3_1000_70_00000000000000ab.segment" },
        { remote_make_marker(12, 3), "00000000000000000012_3.start" },
        { { .end = 1, .epoch = -1 }, "00000000000000000001_0_-1_0_0_0_0000000000000000.segment" },
        { { INT64_MAX - 1, INT64_MAX, INT64_MAX, UINT64_MAX, UINT32_MAX, UINT32_MAX, INT32_MAX, INT32_MAX },
          "09223372036854775807_9223372036854775806_2147483647_2147483647_9223372036854775807_4294967295_"
          "ffffffffffffffff.segment" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct remote_segment parsed;

        assert_string_equal(remote_print_key(&root, &cases[i].s).text, cases[i].name);
        assert_true(remote_parse_name(make_str(cases[i].name), cases[i].s.object_bytes, &parsed));
        assert_memory_equal(&parsed, &cases[i].s, sizeof(parsed));
    }
}

static void other_names_are_rejected(void **state)
{
    static const char *const names[] = {
        "",
        "12_3.start",
        "00000000000000000012_03.start",
        "00000000000000000012_-1.start",
        "00000000000000000012_3.start.tmp",
        "00000000000000000012_4294967299.start",
        "99999999999999999999_3.start",
        "00000000000000000012_5_2_3_1000_70_00000000000000AB.segment",
        "00000000000000000012_12_2_3_1000_70_00000000000000ab.segment",
        "00000000000000000012_13_2_3_1000_70_00000000000000ab.segment",
        "00000000000000000012_-5_2_3_1000_70_00000000000000ab.segment",
        "00000000000000000012_5_4_3_1000_70_00000000000000ab.segment",
        "00000000000000000012_5_2_3_-1_70_00000000000000ab.segment",
        "00000000000000000012_5_2_3_1000_4294967296_00000000000000ab.segment",
        "00000000000000000012_5_2_3_1000_70.segment",
    };
    struct remote_key valid = remote_print_key(&root, &segment);
    struct remote_segment parsed;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (remote_parse_name(make_str(names[i]), 99, &parsed))
            fail_msg("accepted: %s", names[i]);
    assert_false(remote_parse_name(make_str(valid.text), -1, &parsed));
    assert_false(remote_parse_name(make_str(valid.text), (int64_t)UINT32_MAX + 1, &parsed));
}

static void a_bound_separates_names_by_their_end(void **state)
{
    static const int64_t offsets[] = { 1, 9, 10, 11, 99, 100, INT64_MAX - 1, INT64_MAX };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(offsets); i++)
        for (size_t k = 0; k < ARRAY_LEN(offsets); k++) {
            struct remote_segment marker = remote_make_marker(offsets[k], 0), s = { .end = offsets[k] };
            struct remote_key bound = remote_print_bound(offsets[i]);

            assert_int_equal(strcmp(remote_print_key(&root, &marker).text, bound.text) > 0, k > i);
            assert_int_equal(strcmp(remote_print_key(&root, &s).text, bound.text) > 0, k > i);
        }
}

static void folders_name_the_topic_and_its_generation(void **state)
{
    static const char *const invalid[] = { "", ".", ".0", ".-1", ".07", ".7/", "_7",
                                           ".99999999999999999999" };
    struct uuid store_id, topic_id, parsed;
    int64_t generation;

    (void)state;
    assert_true(uuid_parse(make_str("AQEBAQEBAQEBAQEBAQEBAQ"), &store_id));
    assert_true(uuid_parse(make_str("AgICAgICAgICAgICAgICAg"), &topic_id));
    assert_string_equal(remote_partition_folder(&store_id, &topic_id, 7, 3).text,
                        "v1/AQEBAQEBAQEBAQEBAQEBAQ/topics/AgICAgICAgICAgICAgICAg.7/3/");
    assert_true(remote_parse_topic(make_str("AgICAgICAgICAgICAgICAg.7"), &parsed, &generation));
    assert_memory_equal(&parsed, &topic_id, sizeof(parsed));
    assert_int_equal(generation, 7);
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
        OWNED_MEM char *name = mem_printf("AgICAgICAgICAgICAgICAg%s", invalid[i]);

        assert_false(remote_parse_topic(make_str(name), &parsed, &generation));
    }
}

TEST_MAIN(TEST(names_are_stable_and_can_be_parsed), TEST(other_names_are_rejected),
          TEST(a_bound_separates_names_by_their_end), TEST(folders_name_the_topic_and_its_generation))
