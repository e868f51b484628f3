#include "tests/lib/test.h"

#include "agent/admin/stop_impact.h"
#include "common/mem.h"

/* One partition, as seen while brokers 1 and 2 are to be stopped. Lists end at the first 0. */
struct example {
    int32_t leader, replicas[6], isr[6], min_isr;
    const char *excluded, *current;
    int unsafe, lost, stale, behind, displaced;
};

static int32_t count_ids(const int32_t *ids)
{
    int32_t n = 0;

    while (ids[n])
        n++;
    return n;
}

static json_int_t count_of(const json_t *answer, const char *list)
{
    return json_integer_value(json_object_get(json_object_get(answer, list), "count"));
}

static json_t *compute(struct example e, const char *accepted)
{
    stop_partition p = { .leader_id = e.leader, .replica_nodes = e.replicas,
                         .replica_nodes_n = count_ids(e.replicas), .isr_nodes = e.isr,
                         .isr_nodes_n = count_ids(e.isr) };
    stop_topic t = { .name = str_of("t"), .partitions = &p, .partitions_n = 1 };
    struct kf_metadata_response m = { .topics = &t, .topics_n = 1 };
    json_t *request = json_pack("{s:[i,i], s:o, s:[s]}", "brokers", 1, 2, "excluded",
                                json_loads(e.excluded, 0, NULL), "acceptedTopics", accepted);
    json_t *current = json_loads(e.current, 0, NULL);
    json_t *answer = stop_impact_compute(request, &m, &e.min_isr, current);

    json_decref(request);
    json_decref(current);
    return answer;
}

static void partitions_are_classified(void **state)
{
    static const struct example examples[] = {
        { 1, { 1, 3, 4 }, { 1, 3, 4 }, 2, "[]", "[3,4]", 0, 0, 0, 0, 0 },
        { 1, { 1, 3, 4 }, { 1, 3, 4 }, 3, "[]", "[3,4]", 1, 0, 0, 0, 0 },
        { 1, { 1, 3, 4 }, { 1, 3 }, 2, "[]", "[3,4]", 1, 0, 0, 0, 0 },
        { 1, { 1, 3, 4 }, { 1, 3, 4 }, 2, "[4]", "[3,4]", 1, 0, 0, 0, 0 }, /* 4 is entering maintenance */
        { 1, { 1, 3, 4 }, { 1, 3, 4 }, 2, "[]", "[3]", 1, 0, 0, 0, 0 },    /* 4 has just failed */
        { 1, { 1, 2, 3 }, { 1, 2, 3 }, 2, "[]", "[3,4]", 1, 0, 0, 0, 0 },  /* two replicas on the node */
        { 1, { 1, 2 }, { 1, 2 }, 1, "[]", "[3,4]", 1, 1, 0, 0, 0 },
        { 1, { 1 }, { 1 }, 2, "[]", "[3,4]", 1, 1, 0, 0, 0 },
        { 3, { 3 }, { 3 }, 2, "[3]", "[4]", 0, 0, 0, 0, 0 }, /* not on the node */
        { 1, { 1, 3 }, { 1 }, 1, "[]", "[3,4]", 1, 0, 1, 0, 0 },
        { -1, { 1, 3 }, { 0 }, 1, "[]", "[3,4]", 1, 0, 1, 1, 0 },
        { 3, { 1, 3, 4 }, { 3, 4 }, 2, "[]", "[3,4]", 0, 0, 0, 1, 0 },
        { 3, { 1, 3, 4 }, { 1, 3, 4 }, 2, "[]", "[3,4]", 0, 0, 0, 0, 1 },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(examples); i++) {
        const struct example *e = &examples[i];
        json_t *plain = compute(*e, "other"), *accepted = compute(*e, "t");

        if (count_of(plain, "unsafe") != e->unsafe || count_of(plain, "accepted") ||
            count_of(plain, "lost") != e->lost || count_of(plain, "stale") != e->stale ||
            json_integer_value(json_object_get(plain, "behind")) != e->behind ||
            json_integer_value(json_object_get(plain, "displaced")) != e->displaced ||
            count_of(accepted, "unsafe") || count_of(accepted, "accepted") != e->unsafe)
            fail_msg("example %zu: %s", i, json_dumps(plain, 0));
        json_decref(plain);
        json_decref(accepted);
    }
}

static void lists_are_bounded_but_counts_are_complete(void **state)
{
    enum { TOPICS = STOP_IMPACT_TOPICS_MAX + 5 };
    int32_t one = 1, min_isr[TOPICS];
    stop_partition p = { .leader_id = 1, .replica_nodes = &one, .replica_nodes_n = 1 };
    stop_topic topics[TOPICS];
    struct kf_metadata_response m = { .topics = topics, .topics_n = TOPICS };
    json_t *request = json_pack("{s:[i]}", "brokers", 1), *answer;

    (void)state;
    for (int i = 0; i < TOPICS; i++) {
        topics[i] = (stop_topic){ .name = str_of("t"), .partitions = &p, .partitions_n = 1 };
        min_isr[i] = 1;
    }
    answer = stop_impact_compute(request, &m, min_isr, NULL);
    assert_int_equal(count_of(answer, "lost"), TOPICS);
    assert_int_equal(json_array_size(json_object_get(json_object_get(answer, "lost"), "topics")),
                     STOP_IMPACT_TOPICS_MAX);
    json_decref(answer);
    json_decref(request);
}

TEST_MAIN(TEST(partitions_are_classified), TEST(lists_are_bounded_but_counts_are_complete))
