#include "api/replicator/spec.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static json_t *parse_json(const char *text)
{
    OWNED_MEM char *copy = mem_strdup(text);
    json_t *value;

    for (char *p = copy; (p = strchr(p, '\''));)
        *p = '"';
    value = json_loads(copy, JSON_ALLOW_NUL, NULL);
    assert_non_null(value);
    return value;
}

/* The smallest valid document, with `changes` merged into it. */
static json_t *make_document(const char *changes)
{
    json_t *document = parse_json("{'id':'r-1', 'name':'n', 'source':{'alias':'a', 'bootstrap':'a:1'},"
                                  " 'target':{'alias':'b', 'bootstrap':'b:1'},"
                                  " 'topicReplication':{'topicsToReplicate':['.*']}}");
    json_t *patch = parse_json(changes);

    assert_int_equal(json_object_update_recursive(document, patch), 0);
    json_decref(patch);
    return document;
}

static void absent_members_have_the_defaults_of_msk(void **state)
{
    json_t *document = make_document("{'cutover':null, 'futureMember':1}");
    struct replicator_spec s;

    (void)state;
    assert_ok(replicator_spec_decode(document, &s, NULL));
    assert_true(s.copies_acls && s.copies_configs && s.detects_topics && s.syncs_groups && s.detects_groups);
    assert_false(s.starts_at_earliest || s.has_identical_names || s.has_enhanced_sync || s.cutover_id);
    assert_false(s.clusters[0].has_tls || s.clusters[0].mechanism || s.clusters[0].cluster_id);
    assert_false(s.topics_excluded || s.groups_included || s.resolutions);
    assert_int_equal(s.codec, KF_CODEC_NONE);
    json_decref(document);
}

static void every_member_is_decoded(void **state)
{
    json_t *document = make_document(
        "{'generation':2, 'revision':3, 'targetCompressionType':'lz4', 'resolutions':['x'],"
        " 'cutover':{'id':4, 'quietMs':0},"
        " 'source':{'clusterId':'c', 'tls':{},"
        "           'sasl':{'mechanism':'scram-sha-512', 'username':'u', 'password':' p '}},"
        " 'target':{'tls':{'caPem':'ca', 'certificatePem':'crt', 'privateKeyPem':'k', "
        "'privateKeyPassword':''},"
        "           'sasl':{'mechanism':'AWS_MSK_IAM', 'region':'r', 'accessKeyId':'i', "
        "'secretAccessKey':'s',"
        "                   'sessionToken':'t'}},"
        " 'topicReplication':{'topicsToExclude':['a', 'b'], 'copyAccessControlListsForTopics':false,"
        "    'copyTopicConfigurations':false, 'detectAndCopyNewTopics':false,"
        "    'startingPosition':{'type':'EARLIEST'}, 'topicNameConfiguration':{'type':'IDENTICAL'}},"
        " 'consumerGroupReplication':{'consumerGroupsToReplicate':['g'], 'consumerGroupsToExclude':[],"
        "    'synchroniseConsumerGroupOffsets':false, 'detectAndCopyNewConsumerGroups':false,"
        "    'consumerGroupOffsetSyncMode':'ENHANCED'}}");
    struct replicator_spec s;
    const struct replicator_cluster *from = &s.clusters[REPLICATOR_SOURCE],
                                    *to = &s.clusters[REPLICATOR_TARGET];
    OWNED_MEM char *texts = NULL;

    (void)state;
    assert_ok(replicator_spec_decode(document, &s, NULL));
    texts = mem_printf("%s|%s|%s|%s|%s|%s|%s|%s|%s|%s|%s", from->cluster_id, from->mechanism, from->username,
                       from->password, to->ca_pem, to->certificate_pem, to->private_key_pem, to->region,
                       to->access_key_id, to->secret_access_key, to->session_token);
    assert_string_equal(texts, "c|SCRAM-SHA-512|u| p |ca|crt|k|r|i|s|t");
    assert_true(from->has_tls && !from->ca_pem && !to->private_key_password);
    assert_true(s.generation == 2 && s.revision == 3 && s.cutover_id == 4 && s.cutover_quiet_ms == 0);
    assert_false(s.copies_acls || s.copies_configs || s.detects_topics || s.syncs_groups || s.detects_groups);
    assert_true(s.starts_at_earliest && s.has_identical_names && s.has_enhanced_sync);
    assert_true(json_array_size(s.topics_excluded) == 2 && json_array_size(s.groups_included) == 1);
    assert_true(s.groups_excluded && s.resolutions && s.codec == KF_CODEC_LZ4);
    json_decref(document);
}

static void a_refusal_names_the_member(void **state)
{
    static const char *const cases[][2] = {
        { "{'id':null}", "id is required" },
        { "{'id':'a/b'}", "id must have at most 64 letters, digits and '-'" },
        { "{'name':''}", "name must not be empty" },
        { "{'generation':-1}", "generation must be an integer that is not negative" },
        { "{'target':[]}", "target must be an object" },
        { "{'source':{'alias':'a b'}}",
          "source.alias must have at most 247 letters, digits, '.', '_' and '-'" },
        { "{'source':{'bootstrap':'a'}}",
          "source.bootstrap is invalid: the bootstrap broker 'a' has no port; use host:port" },
        { "{'source':{'tls':true}}", "source.tls must be an object" },
        { "{'source':{'tls':{'certificatePem':'c'}}}", "source.tls.privateKeyPem is required" },
        { "{'source':{'tls':{'privateKeyPem':'secret'}}}", "source.tls.certificatePem is required" },
        { "{'target':{'sasl':{'mechanism':'GSSAPI'}}}",
          "target.sasl.mechanism must be one of SCRAM-SHA-256, SCRAM-SHA-512, AWS_MSK_IAM, PLAIN, "
          "OAUTHBEARER" },
        { "{'target':{'sasl':{'mechanism':'SCRAM-SHA-256', 'username':'u', 'password':'secret\\u0000'}}}",
          "target.sasl.password must be a string without NUL characters" },
        { "{'target':{'sasl':{'mechanism':'AWS_MSK_IAM'}}}", "target.sasl.region is required" },
        { "{'topicReplication':{'topicsToExclude':[1]}}",
          "topicReplication.topicsToExclude must be a list of strings" },
        { "{'topicReplication':{'detectAndCopyNewTopics':'no'}}",
          "topicReplication.detectAndCopyNewTopics must be true or false" },
        { "{'topicReplication':{'startingPosition':{'type':'FIRST'}}}",
          "topicReplication.startingPosition.type must be one of LATEST, EARLIEST" },
        { "{'cutover':{}}", "cutover.id is required" },
    };
    struct replicator_spec s;
    struct why reason;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *document = make_document(cases[i][0]);

        assert_int_equal(replicator_spec_decode(document, &s, &reason), ERR_INVALID);
        assert_string_equal(reason.text, cases[i][1]);
        json_decref(document);
    }
    assert_int_equal(replicator_spec_decode(NULL, &s, &reason), ERR_INVALID);
}

TEST_MAIN(TEST(absent_members_have_the_defaults_of_msk), TEST(every_member_is_decoded),
          TEST(a_refusal_names_the_member))
