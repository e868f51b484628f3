#include "broker/group/streams/streams_topology.h"

#include "api/kafka/errors.h"
#include "tests/lib/group_world.h"
#include "tests/lib/test.h"

typedef struct kf_streams_group_topology_value_topic_info topic_info;
typedef struct kf_streams_group_topology_value_copartition_group copartition_group;

/* a -> 0 -> r -> 1 (state: c) */
struct app {
    struct group_world w;
    struct str source[2], sink[1];
    topic_info repartition[2], changelog[1];
    copartition_group together;
    int16_t sources[2], repartitions[2];
    streams_subtopology v[2];
    streams_topology t;
    struct streams_configured c;
    struct refusal refused;
};

static void open(struct app *a)
{
    *a = (struct app){ .source = { STR_LIT("a"), STR_LIT("b") },
                       .sink = { STR_LIT("r") },
                       .repartition = { { .name = STR_LIT("r") }, { .name = STR_LIT("s") } },
                       .changelog = { { .name = STR_LIT("c") } },
                       .sources = { 0, 1 },
                       .repartitions = { 0, 1 } };
    a->v[0] = (streams_subtopology){ .subtopology_id = STR_LIT("0"),
                                     .source_topics = a->source,
                                     .source_topics_n = 1,
                                     .repartition_sink_topics = a->sink,
                                     .repartition_sink_topics_n = 1 };
    a->v[1] = (streams_subtopology){ .subtopology_id = STR_LIT("1"),
                                     .repartition_source_topics = a->repartition,
                                     .repartition_source_topics_n = 1,
                                     .state_changelog_topics = a->changelog,
                                     .state_changelog_topics_n = 1 };
    a->t = (streams_topology){ .subtopologies = a->v, .subtopologies_n = 2 };
    group_world_open(&a->w);
}

static enum streams_status configure(struct app *a)
{
    a->refused = streams_configure(&a->w.arena, &a->t, a->w.image, &a->c);
    return a->c.status;
}

/* Subtopology 1 reads what `sources` and `repartitions` of its topics are joined. */
static void join(struct app *a, int32_t sources, int32_t repartitions)
{
    a->together = (copartition_group){ .source_topics = a->sources,
                                       .source_topics_n = sources,
                                       .repartition_source_topics = a->repartitions,
                                       .repartition_source_topics_n = repartitions };
    a->v[1].source_topics = a->source;
    a->v[1].source_topics_n = sources;
    a->v[1].repartition_source_topics_n = repartitions;
    a->v[1].copartition_groups = &a->together;
    a->v[1].copartition_groups_n = 1;
}

static void internal_topics_have_the_partitions_of_what_feeds_them(void **state)
{
    struct app a;

    (void)state;
    open(&a);
    assert_int_equal(configure(&a), STREAMS_MISSING_SOURCE_TOPICS);
    assert_int_equal(a.c.n, 0);
    group_world_topic(&a.w, "a", 5);
    assert_int_equal(configure(&a), STREAMS_MISSING_INTERNAL_TOPICS);
    assert_int_equal(a.c.missing_n, 2);
    assert_true(str_is(a.c.missing[0].name, "c"));
    assert_int_equal(a.c.missing[0].num_partitions, 5);
    assert_int_equal(a.c.missing[0].replication_factor, -1);
    assert_int_equal(a.c.missing[1].num_partitions, 5);
    group_world_topic(&a.w, "r", 5);
    group_world_topic(&a.w, "c", 5);
    assert_int_equal(configure(&a), STREAMS_READY);
    assert_int_equal(streams_configured_find(&a.c, str_of("1"))->tasks_n, 5);
    assert_null(streams_configured_find(&a.c, str_of("2")));
    group_world_close(&a.w);
}

static void a_topic_with_other_partitions_is_told(void **state)
{
    struct app a;

    (void)state;
    open(&a);
    group_world_topic(&a.w, "a", 5);
    group_world_topic(&a.w, "r", 4);
    assert_int_equal(configure(&a), STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
    assert_int_equal(a.c.missing_n, 0);
    group_world_close(&a.w);
}

static void a_number_of_its_own_counts(void **state)
{
    struct app a;

    (void)state;
    open(&a);
    a.repartition[0].partitions = 7;
    a.repartition[0].replication_factor = 2;
    group_world_topic(&a.w, "a", 5);
    assert_int_equal(configure(&a), STREAMS_MISSING_INTERNAL_TOPICS);
    assert_int_equal(a.c.missing[1].num_partitions, 7);
    assert_int_equal(a.c.missing[1].replication_factor, 2);
    assert_int_equal(a.c.missing[0].num_partitions, 7);
    assert_int_equal(a.c.v[0].tasks_n, 5);
    group_world_close(&a.w);
}

static void what_is_joined_has_as_many_partitions(void **state)
{
    struct app a;

    (void)state;
    open(&a);
    group_world_topic(&a.w, "a", 5);
    group_world_topic(&a.w, "b", 3);
    join(&a, 2, 0);
    assert_int_equal(configure(&a), STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
    join(&a, 1, 1);
    a.source[0] = str_of("b"); /* both subtopologies read b: r follows it */
    assert_int_equal(configure(&a), STREAMS_MISSING_INTERNAL_TOPICS);
    assert_int_equal(a.c.missing[1].num_partitions, 3);
    a.repartition[0].partitions = 4;
    assert_int_equal(configure(&a), STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
    group_world_close(&a.w);
}

/* s has a number, r takes it. */
static void joined_repartition_topics_agree(void **state)
{
    struct app a;

    (void)state;
    open(&a);
    group_world_topic(&a.w, "a", 5);
    join(&a, 0, 2);
    a.repartition[1].partitions = 8;
    assert_int_equal(configure(&a), STREAMS_MISSING_INTERNAL_TOPICS);
    assert_int_equal(a.c.missing[1].num_partitions, 8);
    assert_int_equal(a.c.missing[2].num_partitions, 8);
    a.repartition[0].partitions = 9;
    assert_int_equal(configure(&a), STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
    group_world_close(&a.w);
}

static void topologies_that_cannot_be_are_refused(void **state)
{
    struct app a;

    (void)state;
    open(&a);
    group_world_topic(&a.w, "a", 5);
    a.v[0].repartition_sink_topics_n = 0; /* nobody writes r */
    (void)configure(&a);
    assert_int_equal(a.refused.error, KF_ERR_STREAMS_INVALID_TOPOLOGY);
    a.v[0].repartition_sink_topics_n = 1;
    a.v[0].source_topics_n = 0; /* 0 reads nothing, so r waits for ever */
    (void)configure(&a);
    assert_int_equal(a.refused.error, KF_ERR_STREAMS_INVALID_TOPOLOGY);
    a.changelog[0].partitions = 1;
    assert_int_equal(streams_topology_check(&a.w.arena, &a.t).error,
                     KF_ERR_STREAMS_INVALID_TOPOLOGY);
    a.changelog[0].partitions = 0;
    assert_int_equal(streams_topology_check(&a.w.arena, &a.t).error, 0);
    join(&a, 0, 1);
    a.repartitions[0] = 1;
    assert_int_equal(streams_topology_check(&a.w.arena, &a.t).error,
                     KF_ERR_STREAMS_INVALID_TOPOLOGY);
    a.repartitions[0] = 0;
    a.v[1].subtopology_id = a.v[0].subtopology_id;
    assert_int_equal(streams_topology_check(&a.w.arena, &a.t).error,
                     KF_ERR_STREAMS_INVALID_TOPOLOGY);
    group_world_close(&a.w);
}

static void a_kept_topology_is_in_order_and_the_same(void **state)
{
    const streams_topology *x, *y;
    struct app a;

    (void)state;
    open(&a);
    x = streams_topology_keep(&a.w.arena, &a.t);
    a.t.subtopologies = (streams_subtopology[]){ a.v[1], a.v[0] };
    y = streams_topology_keep(&a.w.arena, &a.t);
    assert_true(streams_topology_same(x, y));
    struct map readers = { 0 };

    streams_index_readers(y, &readers);
    assert_ptr_equal(map_get_str(&readers, str_of("r")), streams_subtopology_find(y, str_of("1")));
    assert_null(map_get_str(&readers, str_of("c")));
    map_done(&readers);
    assert_ptr_equal(streams_subtopology_find(y, str_of("0")), &y->subtopologies[0]);
    a.changelog[0].replication_factor = 3;
    assert_false(streams_topology_same(x, streams_topology_keep(&a.w.arena, &a.t)));
    group_world_close(&a.w);
}

TEST_MAIN(TEST(internal_topics_have_the_partitions_of_what_feeds_them),
          TEST(a_topic_with_other_partitions_is_told), TEST(a_number_of_its_own_counts),
          TEST(what_is_joined_has_as_many_partitions), TEST(joined_repartition_topics_agree),
          TEST(topologies_that_cannot_be_are_refused),
          TEST(a_kept_topology_is_in_order_and_the_same))
