#include "api/replicator/names.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static void an_alias_is_recognized_whatever_the_cluster_is_called(void **state)
{
    OWNED_MEM char *named = replicator_alias("east", "abc"), *external = replicator_alias(NULL, "abc");

    (void)state;
    assert_string_equal(named, "east-ba7816bf");
    assert_string_equal(external, "kafka-ba7816bf");
    assert_true(replicator_topic_came_from(str_of("east-ba7816bf.orders"), "abc"));
    assert_true(replicator_topic_came_from(str_of("west-00000000.kafka-ba7816bf.orders"), "abc"));
    assert_false(replicator_topic_came_from(str_of("east-ba7816bf.orders"), "abd"));
    assert_false(replicator_topic_came_from(str_of("orders-ba7816bf"), "abc"));
}

static void only_known_internal_topics_are_left_out(void **state)
{
    (void)state;
    assert_true(replicator_topic_is_internal(str_of("__consumer_offsets")));
    assert_true(replicator_topic_is_internal(str_of("mm2-offsets.east.internal")));
    assert_true(replicator_topic_is_internal(str_of("east.checkpoints.internal")));
    assert_false(replicator_topic_is_internal(str_of("billing.internal")));
    assert_false(replicator_topic_is_internal(str_of("_schemas")));
}

static void a_filter_matches_whole_names_and_exclusions_win(void **state)
{
    json_t *included = json_pack("[s, s]", "orders", "logs\\..*"), *excluded = json_pack("[s]", ".*debug");
    struct replicator_filter *filter;
    struct why reason;

    (void)state;
    assert_ok(replicator_filter_new(included, excluded, &filter, &reason));
    assert_true(replicator_filter_selects(filter, str_of("orders")));
    assert_true(replicator_filter_selects(filter, str_of("logs.web")));
    assert_false(replicator_filter_selects(filter, str_of("orders2")));
    assert_false(replicator_filter_selects(filter, str_of("logs.debug")));
    replicator_filter_free(filter);
    json_array_append_new(excluded, json_string("*"));
    assert_int_equal(replicator_filter_new(included, excluded, &filter, &reason), ERR_INVALID);
    assert_non_null(strstr(reason.text, "'*' is not a valid regular expression"));
    json_decref(included);
    json_decref(excluded);
}

TEST_MAIN(TEST(an_alias_is_recognized_whatever_the_cluster_is_called),
          TEST(only_known_internal_topics_are_left_out),
          TEST(a_filter_matches_whole_names_and_exclusions_win))
