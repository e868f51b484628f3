#include "api/agent/cluster_view.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static json_t *encode_example(void)
{
    struct cluster_view v = { .observed_ms = 700, .quorum = VIEW_QUORUM_UNREACHABLE, .partitions = 100 };

    for (int32_t id = 3; id > 0; id--)
        view_ids_add(&v.brokers, id);
    view_ids_add(&v.brokers, 2);
    for (int32_t i = 0; i < 100; i++)
        view_partitions_add(&v.offline, str_of("orders"), i);
    return cluster_view_encode(&v, 1000);
}

static void a_view_is_bounded_and_keeps_its_age_across_clocks(void **state)
{
    json_t *o = encode_example();
    struct cluster_view v;

    (void)state;
    assert_true(cluster_view_decode(o, 50000, &v));
    assert_int_equal(v.observed_ms, 49700);
    assert_int_equal(v.quorum, VIEW_QUORUM_UNREACHABLE);
    assert_int_equal(v.brokers.n, 3);
    assert_int_equal(v.brokers.ids[0], 1);
    assert_int_equal(v.offline.count, 100);
    assert_int_equal(v.offline.names_n, VIEW_NAMES_MAX);
    assert_string_equal(v.offline.names[4], "orders-4");
    json_decref(o);
}

static void malformed_views_are_rejected(void **state)
{
    static const char *const changes[] = {
        "{\"ageMs\": -1}",
        "{\"quorum\": 1}",
        "{\"brokers\": [\"1\"]}",
        "{\"voters\": [4294967296]}",
        "{\"partitions\": null}",
        "{\"led\": {\"count\": 0, \"names\": [\"a-0\"], \"brokers\": []}}",
        "{\"led\": {\"count\": 1, \"names\": [\"a\\n-0\"], \"brokers\": []}}",
        "{\"led\": {\"count\": 9, \"names\": [\"a\", \"a\", \"a\", \"a\", \"a\", \"a\"], \"brokers\": []}}",
    };
    struct cluster_view v;

    (void)state;
    assert_false(cluster_view_decode(NULL, 0, &v));
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        json_t *o = encode_example();

        assert_int_equal(json_object_update_new(o, json_loads(changes[i], 0, NULL)), 0);
        assert_false(cluster_view_decode(o, 0, &v));
        json_decref(o);
    }
}

TEST_MAIN(TEST(a_view_is_bounded_and_keeps_its_age_across_clocks), TEST(malformed_views_are_rejected))
