#include "api/iam/condition_keys.h"

#include "api/iam/pattern.h"
#include "tests/lib/test.h"

#define DENY "'Effect':'Deny','Action':'*','Resource':'*'"
#define ALLOW "'Effect':'Allow','Action':'*','Resource':'*'"
#define IF(operator, key, value) ",'Condition':{'" operator "':{'" key "':'" value "'}}"
#define UNKNOWN IF("StringEquals", "aws:Nope", "x")
#define AGENT IF("StringLike", "aws:UserAgent", "x")

/* In `statements`, ' stands for " and ` for '. */
static struct iam_policy *parse(const char *statements, enum iam_policy_kind kind)
{
    OWNED_MEM char *text = mem_printf("{'Version':'2012-10-17','Statement':[{%s}]}", statements);
    struct iam_policy *p = NULL;
    struct why reason = { "" };

    for (char *c = text; *c; c++)
        *c = (char)(*c == '\'' ? '"' : *c == '`' ? '\'' : *c);
    if (iam_policy_parse(str_of(text), kind, &p, &reason))
        fail_msg("%s: %s", reason.text, text);
    return p;
}

/* `words` must be in the refusal; NULL means that the policy must be accepted. */
static void check(const char *statements, enum iam_policy_kind kind, const char *words)
{
    OWNED(iam_policy) p = parse(statements, kind);
    struct why reason = { "" };
    err_t e = iam_policy_check_keys(p, &reason);

    if (e != (words ? ERR_UNSUPPORTED : ERR_OK) || (words && !strstr(reason.text, words)))
        fail_msg("%s: \"%s\"", statements, reason.text);
}

static void keys_are_classified_in_any_case(void **state)
{
    static const char *const unknown[] = {
        "", "aws:", "aws:SourceIpp", "asw:SourceIp", "aws:SourceIp ", "aws:ResourceTag", "aws:ResourceTag/",
        "aws:ResourceTag/*", "aws:PrincipalTag/${aws:username}", "aws:PrincipalTag/a,'b'",
        "kms:TrailingDaysWithoutKeyUsage",
    };

    (void)state;
    assert_int_equal(iam_key_classify(str_of("AWS:sourceip")), IAM_KEY_SUPPLIED);
    assert_int_equal(iam_key_classify(str_of("aws:resourcetag/a b")), IAM_KEY_SUPPLIED);
    assert_int_equal(iam_key_classify(str_of("kms:EncryptionContext:SecretARN")), IAM_KEY_SUPPLIED);
    assert_int_equal(iam_key_classify(str_of("aws:UserAgent")), IAM_KEY_API_ONLY);
    assert_int_equal(iam_key_classify(str_of("aws:PrincipalOrgID")), IAM_KEY_ABSENT);
    for (size_t i = 0; i < ARRAY_LEN(unknown); i++)
        assert_int_equal(iam_key_classify(str_of(unknown[i])), IAM_KEY_UNKNOWN);
}

static void a_deny_needs_evaluable_keys(void **state)
{
    static const char *const refused[] = {
        DENY UNKNOWN,
        DENY IF("StringNotEquals", "aws:Nope", "x"),
        DENY IF("Null", "aws:Nope", "false"),
        DENY IF("StringEquals", "aws:username", "a-${aws:Nope}"),
        DENY IF("ArnLike", "aws:PrincipalArn", "arn:aws:iam::${aws:Nope}:user/*"),
        DENY IF("Bool", "aws:SecureTransport", "${aws:Nope}"),
        "'Effect':'Deny','Action':'*','Resource':['*','arn:aws:kafka:*:*:topic/${aws:Nope}']",
        "'Effect':'Deny','Action':'*','NotResource':'arn:aws:kafka:*:*:topic/${aws:Nope, `x`}'",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        check(refused[i], IAM_IDENTITY_POLICY, "condition key aws:Nope,");
    check(ALLOW "},{" DENY UNKNOWN, IAM_IDENTITY_POLICY, "Statement 2 (Deny)");
    check("'Effect':'Deny','Action':'*','Resource':'arn:aws:kafka:*:${aws:PrincipalAccount}:*'",
          IAM_IDENTITY_POLICY, "fifth colon");
    check(DENY IF("StringNotEquals", "aws:SourceVpc", "${aws:Ec2InstanceSourceVpc}"),
          IAM_IDENTITY_POLICY, NULL);
    check(DENY IF("StringLike", "aws:username", "${*}${aws:PrincipalTag/a, `b`}"), IAM_IDENTITY_POLICY, NULL);
}

static void an_allow_must_not_widen_when_a_key_is_missing(void **state)
{
    static const char *const refused[] = {
        ALLOW IF("StringNotEquals", "aws:Nope", "x"),
        ALLOW IF("StringEqualsIfExists", "aws:Nope", "x"),
        ALLOW IF("ForAllValues:StringEquals", "aws:Nope", "x"),
        ALLOW IF("Null", "aws:Nope", "true"),
        ALLOW IF("StringNotEquals", "aws:username", "${aws:Nope}"),
        ALLOW IF("StringEquals", "aws:username", "${aws:Nope, `x`}"),
        "'Effect':'Allow','Action':'*','Resource':'arn:aws:kafka:*:*:topic/${aws:Nope, `x`}'",
    };
    static const char *const accepted[] = {
        ALLOW UNKNOWN,
        ALLOW IF("Null", "aws:Nope", "false"),
        ALLOW IF("ForAnyValue:StringNotEquals", "aws:Nope", "x"),
        ALLOW IF("StringEquals", "aws:username", "${aws:Nope}"),
        ALLOW IF("StringNotEquals", "aws:PrincipalOrgID", "x"),
        "'Effect':'Allow','Action':'*','NotResource':'arn:aws:kafka:*:*:topic/${aws:Nope}'",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        check(refused[i], IAM_IDENTITY_POLICY, "(Allow) depends on the condition key aws:Nope,");
    for (size_t i = 0; i < ARRAY_LEN(accepted); i++)
        check(accepted[i], IAM_IDENTITY_POLICY, NULL);
}

static void only_statements_that_can_match_are_checked(void **state)
{
    (void)state;
    check("'Effect':'Deny','Resource':'*','Action':['s3:*','kafkaconnect:*']" UNKNOWN,
          IAM_IDENTITY_POLICY, NULL);
    check("'Effect':'Deny','Resource':'*','Action':['s3:*','KMS:De*']" UNKNOWN, IAM_IDENTITY_POLICY, "Nope");
    check("'Effect':'Deny','Resource':'*','NotAction':'s3:*'" UNKNOWN, IAM_IDENTITY_POLICY, "Nope");
    check("'Effect':'Deny','Action':'*','Principal':{'Federated':'x'}" UNKNOWN, IAM_TRUST_POLICY, NULL);
    check("'Effect':'Deny','Action':'*','NotPrincipal':{'Service':'x'}" UNKNOWN, IAM_TRUST_POLICY, "Nope");
    check(DENY ",'Principal':{'Service':'x','AWS':'*'}" UNKNOWN, IAM_RESOURCE_POLICY, "Nope");

    check(DENY AGENT, IAM_IDENTITY_POLICY, "brokers cannot evaluate");
    check("'Effect':'Deny','Resource':'*','NotAction':'kafka-cluster:R*'" AGENT,
          IAM_IDENTITY_POLICY, "brokers");
    check("'Effect':'Deny','Resource':'*','NotAction':'kafka-cluster:*'" AGENT, IAM_IDENTITY_POLICY, NULL);
    check("'Effect':'Deny','Resource':'*','Action':'kafka:*'" AGENT, IAM_IDENTITY_POLICY, NULL);
    check("'Effect':'Deny','Action':'*','Principal':'*'" AGENT, IAM_TRUST_POLICY, NULL);
}

/* NULL means that the key must be absent. */
static void assert_key(const struct iam_request *r, const char *name, const char *value)
{
    const struct iam_key *k = iam_key_find(r, str_of(name));

    if (value ? !k || k->n != 1 || !str_is(k->values[0], value) : k != NULL)
        fail_msg("%s is not %s", name, value ? value : "absent");
}

static void a_long_term_key_has_no_session_keys(void **state)
{
    struct iam_facts f = { .principal_arn = STR_LIT("arn:aws:iam::111122223333:user/alice"),
                           .user_name = STR_LIT("alice"),
                           .resource = STR_LIT("*") };
    struct str yes = STR_LIT("true");
    struct iam_key own = { STR_LIT("aws:ViaAWSService"), &yes, 1 };
    struct iam_request r = { 0 };
    OWNED_ARENA a = { 0 };

    (void)state;
    iam_global_keys(&f, &own, 1, &a, &r);
    assert_key(&r, "aws:PrincipalType", "User");
    assert_key(&r, "aws:ResourceAccount", "111122223333");
    assert_key(&r, "aws:ViaAWSService", "true");
    assert_key(&r, "aws:TokenIssueTime", NULL);
    assert_key(&r, "aws:MultiFactorAuthPresent", NULL);
    assert_key(&r, "aws:TagKeys", NULL);
}

static void a_session_has_every_kind_of_key(void **state)
{
    json_t *tags = json_pack("{s:{s:s}, s:{s:s}, s:{s:s, s:n}}", "session", "TEAM", "red", "role", "team",
                             "blue", "request", "added", "1", "removed");
    struct iam_facts f = { .principal_arn = STR_LIT("arn:aws:iam::111122223333:role/ops"),
                           .user_id = STR_LIT("AROA1:me"),
                           .temporary = true,
                           .issued_ms = 1798070400007,
                           .source_identity = STR_LIT("alice"),
                           .session_tags = json_object_get(tags, "session"),
                           .principal_tags = json_object_get(tags, "role"),
                           .now_ms = 1798070461999,
                           .region = STR_LIT("eu-west-1"),
                           .source_ip = STR_LIT("fe80::1%eth0"),
                           .user_agent = STR_LIT("agent"),
                           .referer = STR_LIT("page"),
                           .request_tags = json_object_get(tags, "request"),
                           .resource = STR_LIT("arn:aws:kafka:eu-west-1:444455556666:cluster/c/1"),
                           .resource_tags = json_object_get(tags, "role") };
    struct iam_request r = { 0 };
    OWNED_ARENA a = { 0 };

    (void)state;
    iam_global_keys(&f, NULL, 0, &a, &r);
    assert_key(&r, "aws:PrincipalType", "AssumedRole");
    assert_key(&r, "aws:username", NULL);
    assert_key(&r, "aws:TokenIssueTime", "2026-12-24T00:00:00.007Z");
    assert_key(&r, "aws:MultiFactorAuthPresent", "false");
    assert_key(&r, "aws:SourceIdentity", "alice");
    assert_key(&r, "aws:PrincipalTag/team", "red");
    assert_key(&r, "aws:CurrentTime", "2026-12-24T00:01:01Z");
    assert_key(&r, "aws:EpochTime", "1798070461");
    assert_key(&r, "aws:SourceIp", "fe80::1");
    assert_key(&r, "aws:ViaAWSService", "false");
    assert_key(&r, "aws:ResourceAccount", "444455556666");
    assert_key(&r, "aws:ResourceTag/team", "blue");
    assert_key(&r, "aws:RequestTag/added", "1");
    assert_key(&r, "aws:RequestTag/removed", NULL);
    assert_int_equal(iam_key_find(&r, str_of("aws:TagKeys"))->n, 2);
    for (unsigned i = 0; i < r.keys_n; i++)
        assert_int_equal(iam_key_classify(r.keys[i].name),
                         str_is(r.keys[i].name, "aws:UserAgent") ? IAM_KEY_API_ONLY : IAM_KEY_SUPPLIED);
    json_decref(tags);
}

TEST_MAIN(TEST(keys_are_classified_in_any_case), TEST(a_deny_needs_evaluable_keys),
          TEST(an_allow_must_not_widen_when_a_key_is_missing),
          TEST(only_statements_that_can_match_are_checked),
          TEST(a_long_term_key_has_no_session_keys), TEST(a_session_has_every_kind_of_key))
