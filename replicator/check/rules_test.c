/* The cases that the clusters of tests/replicator/check_test.py cannot produce. */
#include "replicator/check/rules.h"

#include "common/json.h"
#include "tests/lib/test.h"

static const struct kf_metadata_response metadata = { .brokers_n = 6 };

static void expect_findings(void (*judge)(const struct facts *, json_t *), const struct facts *f,
                            const char *expected)
{
    json_auto_t *findings = json_array();
    OWNED_BUF text = { 0 };
    json_t *one;
    size_t i;

    judge(f, findings);
    json_array_foreach (findings, i, one)
        buf_printf(&text, "%s %s;", json_get_text(one, "severity"), json_get_text(one, "check"));
    assert_string_equal(buf_text(&text), expected);
}

static void the_release_follows_from_the_api_versions(void **state)
{
    const struct cluster_facts kafka_2_8 = { .metadata = &metadata,
                                             .metadata_version = 11,
                                             .offset_fetch_version = 7 };
    struct facts f = { .clusters = { kafka_2_8, kafka_2_8 } };

    (void)state;
    expect_findings(rules_judge_clusters, &f, "");
    f.clusters[REPLICATOR_SOURCE].metadata_version = 9;
    expect_findings(rules_judge_clusters, &f, "warning release;");
    f.clusters[REPLICATOR_SOURCE].offset_fetch_version = 6;
    expect_findings(rules_judge_clusters, &f, "error release;");
}

static void three_replicas_of_the_larger_copy_must_fit(void **state)
{
    struct seen_topic t = { "t", { { .offsets = 1 } }, .bytes = 100, .sample_bytes = 1, .rebuilt_bytes = 2 };
    struct facts f = { .spec = &(struct replicator_spec){ .starts_at_earliest = true },
                       .topics = &t,
                       .topics_n = 1 };
    struct cluster_facts *target = &f.clusters[REPLICATOR_TARGET];

    (void)state;
    f.clusters[REPLICATOR_SOURCE].has_listed_logs = true;
    *target = (struct cluster_facts){ .metadata = &metadata, .free_bytes = 600 };
    expect_findings(rules_judge_sizes, &f, "warning size;");
    target->free_bytes = 599;
    expect_findings(rules_judge_sizes, &f, "warning size;error disk;");
    target->free_bytes = -1;
    t.rebuilt_bytes = 0;
    expect_findings(rules_judge_sizes, &f, "unknown size;unknown disk;");
}

static void clusters_that_do_not_respond_leave_the_access_unknown(void **state)
{
    struct facts f = { .spec = &(struct replicator_spec){ .expects_state = true },
                       .state_operations = OPERATIONS_UNKNOWN };

    (void)state;
    expect_findings(rules_judge_access, &f,
                    "unknown permission;unknown permission;unknown hidden;unknown hidden;unknown acl;");
}

static void share_groups_and_stateless_streams_applications_are_named(void **state)
{
    struct group_facts groups[] = { { "a", .listed.kind = GROUP_SHARE },
                                    { "b", .has_streams_member = true } };
    struct facts f = { .spec = &(struct replicator_spec){ 0 },
                       .clusters = { { .metadata = &metadata } },
                       .topics = &(struct seen_topic){ 0 },
                       .topics_n = 1,
                       .groups = groups,
                       .groups_n = 2 };

    (void)state;
    expect_findings(rules_judge_selection, &f, "warning share-group;warning streams;");
}

static void records_that_cannot_be_copied_are_errors(void **state)
{
    struct topic_setting compact = { "cleanup.policy", "compact", true };
    struct seen_topic t = { "t", { { "t", .config = { &compact, 1 } }, { .name = "t" } },
                            .has_old_format = true, .has_keyless_record = true };
    struct facts f = { .spec = &(struct replicator_spec){ .copies_configs = true }, .topics = &t,
                       .topics_n = 1 };

    (void)state;
    expect_findings(rules_judge_topics, &f, "error format;error keyless;");
}

TEST_MAIN(TEST(records_that_cannot_be_copied_are_errors),
          TEST(the_release_follows_from_the_api_versions), TEST(three_replicas_of_the_larger_copy_must_fit),
          TEST(clusters_that_do_not_respond_leave_the_access_unknown),
          TEST(share_groups_and_stateless_streams_applications_are_named))
