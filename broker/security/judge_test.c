/* What is taken out of requests, and what answers tell of it. */
#include "broker/security/judge.h"

#include "api/kafka/errors.h"
#include "api/kafka/fields.h"
#include "api/kafka/msg/alter_configs.h"
#include "api/kafka/msg/describe_groups.h"
#include "api/kafka/msg/elect_leaders.h"
#include "api/kafka/msg/list_offsets.h"
#include "api/kafka/msg/offset_fetch.h"
#include "api/kafka/resource.h"
#include "broker/security/refusal.h"
#include "tests/lib/test.h"

static const uint8_t local[4] = { 127, 0, 0, 1 };

/* A client that may do `what` to one resource. */
struct world {
    struct authorizer *authorizer;
    struct acls *acls;
    struct asker who;
    struct arena arena;
};

static void open_world(struct world *w, int8_t type, const char *name, int8_t what)
{
    struct why why = { "" };

    *w = (struct world){ .acls = acls_new() };
    assert_ok(authorizer_new("User:admin", "false", &w->authorizer, &why));
    acls_add(w->acls, &(struct acl){ type, ACL_LITERAL, what, ACL_ALLOW, str_of(name),
                                     str_of("User:x"), str_of("127.0.0.1") });
    asker_init(&w->who, w->authorizer, w->acls, str_of("User"), str_of("x"), local, sizeof(local),
               "Test");
}

static void close_world(struct world *w)
{
    acls_free(w->acls);
    authorizer_free(w->authorizer);
    arena_done(&w->arena);
}

static struct judging judging(struct world *w, int16_t api, const struct judge_rule *rule)
{
    return (struct judging){ .who = &w->who, .rule = rule, .api = kf_api(api), .version = 1,
                             .arena = &w->arena };
}

static void refused_topics_are_answered_for_and_the_others_served(void **state)
{
    static const struct judge_rule rule = { .items = "topics",
                                            .each = { ACL_DESCRIBE, ACL_TOPIC, "name" } };
    struct kf_list_offsets_request_list_offsets_partition parts[] = { { .partition_index = 3 },
                                                                      { .partition_index = 5 } };
    struct kf_list_offsets_request_list_offsets_topic topics[] = {
        { STR_LIT("no"), parts, 2 }, { STR_LIT("yes"), parts, 1 }, { STR_LIT("nor"), parts, 1 }
    };
    struct kf_list_offsets_request q = { .topics = topics, .topics_n = 3 };
    struct kf_list_offsets_response_list_offsets_topic_response served = { .name = STR_LIT("yes") };
    struct kf_list_offsets_response m = { .topics = &served, .topics_n = 1 };
    const struct kf_list_offsets_response *answer;
    struct judging j;
    struct world w;

    (void)state;
    open_world(&w, ACL_TOPIC, "yes", ACL_READ);
    j = judging(&w, KF_API_LIST_OFFSETS, &rule);
    assert_null(judge_request(&j, &q));
    assert_int_equal(q.topics_n, 1);
    assert_true(str_is(q.topics[0].name, "yes"));
    answer = judge_answer(&j, &m);
    assert_int_equal(answer->topics_n, 3);
    assert_true(str_is(answer->topics[1].name, "no"));
    assert_int_equal(answer->topics[1].partitions_n, 2);
    assert_int_equal(answer->topics[1].partitions[1].partition_index, 5);
    assert_int_equal(answer->topics[1].partitions[1].error_code,
                     KF_ERR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(answer->topics[1].partitions[1].offset, -1);
    close_world(&w);
}

static void names_alone_are_items_too(void **state)
{
    static const struct judge_rule rule = { .items = "groups",
                                            .each = { ACL_DESCRIBE, ACL_GROUP, NULL } };
    struct str groups[] = { STR_LIT("g"), STR_LIT("h") };
    struct kf_describe_groups_request q = { .groups = groups, .groups_n = 2 };
    const struct kf_describe_groups_response *answer;
    struct kf_describe_groups_response m = { 0 };
    struct judging j;
    struct world w;

    (void)state;
    open_world(&w, ACL_GROUP, "h", ACL_ALL);
    j = judging(&w, KF_API_DESCRIBE_GROUPS, &rule);
    assert_null(judge_request(&j, &q));
    answer = judge_answer(&j, &m);
    assert_int_equal(answer->groups_n, 1);
    assert_true(str_is(answer->groups[0].group_id, "g"));
    assert_int_equal(answer->groups[0].error_code, KF_ERR_GROUP_AUTHORIZATION_FAILED);
    close_world(&w);
}

static void a_configs_resource_says_who_is_asked(void **state)
{
    static const struct judge_rule rule = { .items = "resources",
                                            .each = { ACL_ALTER_CONFIGS, 0, "resource_name" } };
    struct kf_alter_configs_request_alter_configs_resource resources[] = {
        { .resource_type = RESOURCE_TOPIC, .resource_name = STR_LIT("t") },
        { .resource_type = RESOURCE_BROKER, .resource_name = STR_LIT("1") },
        { .resource_type = RESOURCE_GROUP, .resource_name = STR_LIT("g") },
        { .resource_type = 99, .resource_name = STR_LIT("what") },
    };
    struct kf_alter_configs_request q = { .resources = resources, .resources_n = 4 };
    const struct kf_alter_configs_response *answer;
    struct kf_alter_configs_response m = { 0 };
    struct judging j;
    struct world w;

    (void)state;
    open_world(&w, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALTER_CONFIGS);
    j = judging(&w, KF_API_ALTER_CONFIGS, &rule);
    assert_null(judge_request(&j, &q));
    assert_int_equal(q.resources_n, 2);
    answer = judge_answer(&j, &m);
    assert_int_equal(answer->responses_n, 2);
    assert_int_equal(answer->responses[0].error_code, KF_ERR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(answer->responses[1].error_code, KF_ERR_GROUP_AUTHORIZATION_FAILED);
    assert_int_equal(answer->responses[1].resource_type, RESOURCE_GROUP);
    close_world(&w);
}

static void a_refused_whole_names_its_items_where_kafka_does(void **state)
{
    static const struct judge_rule rule = { .whole = { { ACL_ALTER, ACL_CLUSTER, NULL } },
                                            .named = true };
    int32_t partitions[] = { 0, 4 };
    struct kf_elect_leaders_request_topic_partitions topic = { STR_LIT("t"), partitions, 2 };
    struct kf_elect_leaders_request q = { .topic_partitions = &topic, .topic_partitions_n = 1 };
    const struct kf_elect_leaders_response *answer;
    struct judging j;
    struct world w;

    (void)state;
    open_world(&w, ACL_TOPIC, "t", ACL_ALL);
    j = judging(&w, KF_API_ELECT_LEADERS, &rule);
    answer = judge_request(&j, &q);
    assert_non_null(answer);
    assert_int_equal(answer->error_code, KF_ERR_CLUSTER_AUTHORIZATION_FAILED);
    assert_int_equal(answer->replica_election_results_n, 1);
    assert_int_equal(answer->replica_election_results[0].partition_result[1].partition_id, 4);
    close_world(&w);
}

static void an_id_that_nobody_knows_hides_nothing(void **state)
{
    static const struct kf_api api = {
        .request = &kf_offset_fetch_request_offset_fetch_request_group_schema,
        .response = &kf_offset_fetch_response_offset_fetch_response_group_schema,
    };
    static const struct judge_rule rule = { .items = "topics" };
    struct kf_offset_fetch_response_offset_fetch_response_topics topics[] = {
        { .name = STR_LIT("hidden") }, { .name = STR_LIT("") }, { .name = STR_LIT("seen") }
    };
    struct kf_offset_fetch_response_offset_fetch_response_group m = { .topics = topics,
                                                                      .topics_n = 3 };
    struct judging j;
    struct world w;

    (void)state;
    open_world(&w, ACL_TOPIC, "seen", ACL_READ);
    j = judging(&w, KF_API_OFFSET_FETCH, &rule);
    j.api = &api;
    judge_show(&j, &m, "topics", (struct judge_question){ ACL_DESCRIBE, ACL_TOPIC, "name" });
    assert_int_equal(m.topics_n, 2);
    assert_true(str_is(m.topics[0].name, "") && str_is(m.topics[1].name, "seen"));
    close_world(&w);
}

/* Every response can be made from its request, whatever the fields are. */
static void every_api_can_be_refused(void **state)
{
    const struct kf_api *api;
    struct arena a = { 0 };
    int at = 0;

    (void)state;
    while ((api = kf_api_next(&at))) {
        void *q = message_new(&a, api->request, api->request->size);

        for (int each = 0; each < 2; each++) {
            const struct kf_field *error = kf_find_field(api->response, "error_code");
            uint8_t *m = refusal_new(&a, api, api->max, q,
                                     KF_ERR_CLUSTER_AUTHORIZATION_FAILED, each);
            struct buf b = { 0 };
            struct why why = { "" };

            if (error && error->until >= api->max)
                assert_int_equal(*(int16_t *)(void *)(m + error->offset),
                                 KF_ERR_CLUSTER_AUTHORIZATION_FAILED);
            if (kf_encode(api->response, api->max, m, &b, &why))
                fail_msg("%s: %s", api->name, why.text);
            buf_done(&b);
        }
        arena_clear(&a);
    }
    arena_done(&a);
}

TEST_MAIN(TEST(refused_topics_are_answered_for_and_the_others_served),
          TEST(names_alone_are_items_too), TEST(a_configs_resource_says_who_is_asked),
          TEST(a_refused_whole_names_its_items_where_kafka_does), TEST(an_id_that_nobody_knows_hides_nothing),
          TEST(every_api_can_be_refused))
