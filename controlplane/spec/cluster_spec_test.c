#include "controlplane/spec/cluster_spec.h"

#include "tests/lib/test.h"

static json_t *make_spec(void)
{
    return json_pack("{s:{s:s, s:[s,s], s:{s:{s:i, s:{s:b, s:i}}}}, s:s, s:{s:s, s:i}, s:{s:{s:{s:b}}}}",
                     SPEC_GROUP, "instanceType", "kafka.m5.4xlarge", "clientSubnets", "a", "b", "storageInfo",
                     "ebsStorageInfo", "volumeSize", 20, "provisionedThroughput", "enabled", true,
                     "volumeThroughput", 300, "storageMode", "TIERED", "configurationInfo", "arn", "k",
                     "revision", 2, "openMonitoring", "prometheus", "nodeExporter", "enabledInBroker", true);
}

static void members_are_parsed(void **state)
{
    json_auto_t *json = make_spec();
    json_auto_t *express = json_pack("{s:{s:s}, s:i, s:{s:s}}", SPEC_GROUP, "instanceType",
                                     "express.m7g.large", SPEC_CACHE_GIB, 100, "rebalancing", "status",
                                     "PAUSED");
    struct cluster_spec spec;

    (void)state;
    cluster_spec_parse(json, &spec);
    assert_int_equal(spec.type->vcpus, 16);
    assert_int_equal(json_array_size(spec.subnets), 2);
    assert_int_equal(spec.volume_gib, 20);
    assert_int_equal(spec.throughput_mib, 300);
    assert_string_equal(spec.configuration_arn, "k");
    assert_int_equal(spec.configuration_revision, 2);
    assert_true(spec.is_tiered && !spec.is_express && spec.exports_node && !spec.exports_jmx);
    cluster_spec_parse(express, &spec);
    assert_true(spec.is_express && spec.is_rebalancing_paused && !spec.is_rebalancing_active);
    assert_int_equal(spec.volume_gib, 100);
    cluster_spec_parse(NULL, &spec);
    assert_true(!spec.type && !*spec.type_name && !*spec.configuration_arn && spec.security.plaintext);
}

static void a_change_leaves_the_original_as_it_was(void **state)
{
    json_auto_t *json = make_spec(), *original = make_spec();
    json_auto_t *off = cluster_spec_copy_with(json, SPEC_EBS ".provisionedThroughput.enabled", json_false());
    json_auto_t *untyped = cluster_spec_copy_with(json, SPEC_GROUP ".instanceType", NULL);
    json_auto_t *same = cluster_spec_copy_with(json, "missing.member", json_integer(1));
    json_auto_t *members = json_pack("{s:n, s:s}", "storageMode", "kafkaVersion", "4.3.0");
    json_auto_t *merged = cluster_spec_merge(json, members);
    struct cluster_spec spec;

    (void)state;
    assert_true(json_equal(json, original) && json_equal(same, original));
    cluster_spec_parse(off, &spec);
    assert_true(spec.volume_gib == 20 && spec.throughput_mib == 0);
    cluster_spec_parse(untyped, &spec);
    assert_true(!spec.type && spec.subnets);
    cluster_spec_parse(merged, &spec);
    assert_null(json_object_get(merged, "storageMode"));
    assert_string_equal(spec.kafka_version, "4.3.0");
    assert_int_equal(spec.throughput_mib, 300);
}

TEST_MAIN(TEST(members_are_parsed), TEST(a_change_leaves_the_original_as_it_was))
