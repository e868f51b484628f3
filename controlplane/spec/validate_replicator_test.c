#include "controlplane/spec/validate_replicator.h"

#include "common/buf.h"
#include "common/mem.h"
#include "tests/lib/test.h"

#define SECRET "'arn:aws:secretsmanager:r:1:secret:s'"
#define SIDE "kafkaClusters.0"
#define FLOW "replicationInfoList.0"

static const char example[] =
    "{'replicatorName': 'r', 'serviceExecutionRoleArn': 'role',"
    " 'kafkaClusters': [{'apacheKafkaCluster': {'apacheKafkaClusterId': 'id', 'bootstrapBrokerString': "
    "'h:1'}},"
    "                   {'amazonMskCluster': {'mskClusterArn': 'arn'}}],"
    " 'replicationInfoList': [{'sourceKafkaClusterArn': 'arn', 'targetKafkaClusterId': 'id',"
    "   'targetCompressionType': 'LZ4', 'topicReplication': {'topicsToReplicate': ['.*']},"
    "   'consumerGroupReplication': {'consumerGroupsToReplicate': []}}]}";

/* Parses JSON with single quotes. */
static json_t *parse(const char *text)
{
    OWNED_MEM char *copy = mem_strdup(text);
    json_t *value;

    for (char *quote; (quote = strchr(copy, '\''));)
        *quote = '"';
    value = json_loads(copy, JSON_DECODE_ANY, NULL);
    assert_non_null(value);
    return value;
}

/* Returns the example with another value, which is taken over, at a path such as "a.0.b". */
static json_t *change_example(const char *path, json_t *value)
{
    OWNED_MEM char *copy = mem_strdup(path);
    json_t *request = parse(example), *parent = request;
    char *rest = copy, *name = strsep(&rest, ".");

    for (; rest; name = strsep(&rest, "."))
        parent = json_is_array(parent) ? json_array_get(parent, *name == '1') : json_object_get(parent, name);
    assert_int_equal(json_is_array(parent) ? json_array_set_new(parent, *name == '1', value)
                                           : json_object_set_new(parent, name, value),
                     0);
    return request;
}

/* `words` is NULL if the request must be accepted. */
static void expect_result(const char *path, json_t *value, const char *words)
{
    json_auto_t *request = change_example(path, value), *result = NULL;
    size_t indexes[REPLICATOR_SIDES];
    struct refusal refusal = { 0 };

    result = validate_replicator(request, indexes, &refusal);
    if (words ? result || !strstr(refusal.why.text, words) : !result)
        fail_msg("%s: expected \"%s\", got \"%s\"", path, words ? words : "", refusal.why.text);
    assert_null(strstr(refusal.why.text, "hunter2"));
}

static void sides_are_found_in_either_order(void **state)
{
    json_auto_t *request = change_example(FLOW ".targetKafkaClusterArn", json_string("")), *result = NULL;
    size_t indexes[REPLICATOR_SIDES];
    struct refusal refusal = { 0 };

    (void)state;
    result = validate_replicator(request, indexes, &refusal);
    assert_non_null(result);
    assert_int_equal(indexes[REPLICATOR_SOURCE], 1);
    assert_int_equal(indexes[REPLICATOR_TARGET], 0);
    assert_int_equal(json_object_size(json_object_get(result, "flow")), 3);
}

static void each_fault_is_refused_by_name(void **state)
{
    static const struct {
        const char *path, *value, *words;
    } cases[] = {
        { "replicatorName", "'a_b'", "only letters, digits and hyphens" },
        { "replicatorName", "''", "1 to 128" },
        { "serviceExecutionRoleArn", "null", "required parameter: serviceExecutionRoleArn" },
        { "kafkaClusters", "null", "required parameter: kafkaClusters" },
        { "kafkaClusters", "[{}]", "exactly two items" },
        { "replicationInfoList", "{}", "exactly one item" },
        { SIDE, "7", "kafkaClusters[0]: Each cluster must be an object" },
        { SIDE, "{}", "exactly one of amazonMskCluster and apacheKafkaCluster" },
        { SIDE ".amazonMskCluster", "{'mskClusterArn': 'a'}", "exactly one of amazonMskCluster" },
        { SIDE ".apacheKafkaCluster.apacheKafkaClusterId", "'id\\r\\n'", "line breaks" },
        { SIDE ".apacheKafkaCluster.bootstrapBrokerString", "'u:hunter2@h:1'", "bootstrapBrokerString" },
        { SIDE ".apacheKafkaCluster.bootstrapBrokerString", "'h:1, [::1]:2'", NULL },
        { SIDE ".clientAuthentication", "{}", "exactly one of saslScram, saslPlain," },
        { SIDE ".clientAuthentication", "{'mTLS': {'secretArn': 'hunter2'}}", "mTLS.secretArn must be" },
        { SIDE ".clientAuthentication", "{'saslScram': {'secretArn': " SECRET "}}", "parameter: mechanism" },
        { SIDE ".clientAuthentication", "{'iam': {'secretArn': " SECRET ", 'region': 'A'}}", "region must" },
        { "kafkaClusters.1.clientAuthentication", "{'iam': {'secretArn': " SECRET ", 'region': 'a'}}",
          "kafkaClusters[1]: clientAuthentication.iam is only supported for apacheKafkaCluster" },
        { SIDE ".encryptionInTransit", "{'encryptionType': 'SSL'}", "must be one of: TLS" },
        { SIDE ".encryptionInTransit", "{'encryptionType': 'PLAINTEXT', 'rootCaCertificate': '-----BEGIN '}",
          "PLAINTEXT cannot be combined with rootCaCertificate" },
        { SIDE ".encryptionInTransit", "{'encryptionType': 'TLS', 'rootCaCertificate': " SECRET "}", NULL },
        { SIDE ".encryptionInTransit", "{'encryptionType': 'TLS', 'rootCaCertificate': 'hunter2'}", "PEM" },
        { SIDE ".encryptionInTransit",
          "{'encryptionType': 'TLS', 'rootCaCertificate': '-----BEGIN PRIVATE KEY-----hunter2'}",
          "must not contain a private key" },
        { SIDE ".vpcConfig", "{'subnetIds': []}", "at least one subnet" },
        { FLOW, "[]", "required parameter: topicReplication" },
        { FLOW ".sourceKafkaClusterArn", "''", "exactly one of sourceKafkaClusterArn" },
        { FLOW ".sourceKafkaClusterId", "'id'", "exactly one of sourceKafkaClusterArn" },
        { FLOW ".targetKafkaClusterId", "'arn'", "not the apacheKafkaClusterId" },
        { FLOW ".targetCompressionType", "'lz4'", "NONE, GZIP" },
        { FLOW ".topicReplication.topicsToReplicate", "['*']", "not a valid regular expression" },
        { FLOW ".topicReplication.topicsToExclude", "['a', 'b ']", "'b ' begins or ends with a space" },
        { FLOW ".topicReplication.topicsToExclude", "['\\ufeffa']", "begins or ends" },
        { FLOW ".topicReplication.topicsToExclude", "['']", "1 to 249 characters" },
        { FLOW ".topicReplication.topicsToExclude", "[1]", "must be a string" },
        { FLOW ".consumerGroupReplication.consumerGroupsToExclude", "['(']", "consumerGroupsToExclude" },
        { FLOW ".consumerGroupReplication.consumerGroupOffsetSyncMode", "'ENHANCED'", "IDENTICAL" },
        { "logDelivery", "{'replicatorLogDelivery': {'s3': {'enabled': true}}}", "s3.bucket" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        expect_result(cases[i].path, parse(cases[i].value), cases[i].words);
}

static json_t *repeat_text(const char *piece, size_t count)
{
    OWNED_BUF text = { 0 };

    while (count--)
        buf_put_text(&text, piece);
    return json_string(buf_text(&text));
}

static json_t *repeat_item(size_t count)
{
    json_t *list = json_array();

    while (count--)
        json_array_append_new(list, json_string("a"));
    return list;
}

static void limits_are_exact_and_count_characters(void **state)
{
    (void)state;
    for (size_t more = 0; more < 2; more++) {
        expect_result("replicatorName", repeat_text("a", 128 + more), more ? "128" : NULL);
        expect_result("description", repeat_text("\xc3\xa9", 1024 + more), more ? "1024" : NULL);
        expect_result(FLOW ".topicReplication.topicsToExclude",
                      json_pack("[o]", repeat_text("a", 249 + more)), more ? "249" : NULL);
        expect_result(FLOW ".consumerGroupReplication.consumerGroupsToExclude",
                      json_pack("[o]", repeat_text("\xc3\xa9", 256 + more)), more ? "256" : NULL);
        expect_result(FLOW ".topicReplication.topicsToReplicate", repeat_item(750 + more),
                      more ? "750" : NULL);
    }
}

static void an_update_needs_every_member_of_an_object(void **state)
{
    json_auto_t *side = parse("{'amazonMskCluster': {'mskClusterArn': 'arn'}}"), *flow = json_object();
    json_auto_t *request = parse("{'topicReplication': {'topicsToReplicate': []}}");
    struct refusal refusal = { 0 };

    (void)state;
    assert_null(validate_replication_update(request, flow, (const json_t *[]){ side, side }, &refusal));
    assert_non_null(strstr(refusal.why.text, "currentVersion"));
    assert_non_null(strstr(refusal.why.text, "topicsToExclude"));
    assert_non_null(strstr(refusal.why.text, "detectAndCopyNewTopics"));
}

TEST_MAIN(TEST(sides_are_found_in_either_order), TEST(each_fault_is_refused_by_name),
          TEST(limits_are_exact_and_count_characters), TEST(an_update_needs_every_member_of_an_object))
