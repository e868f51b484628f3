#include "tests/lib/test.h"

#include "api/iam/policy.h"
#include "api/iam/public.h"

#define EVERYONE "'Effect': 'Allow', 'Principal': '*'"
#define WHEN(test, key, values) EVERYONE ", 'Condition': {'" test "': {'" key "': " values "}}"
#define USER "'arn:aws:iam::123456789012:user/a'"

/* Statements with ' for ". */
static const struct {
    bool is_public;
    const char *statement;
} rows[] = {
    { true, EVERYONE },
    { true, "'Effect': 'Allow', 'Principal': {'AWS': '*'}" },
    { true, "'Effect': 'Allow', 'Principal': {'AWS': [" USER ", '*']}" },
    { true, "'Effect': 'Allow', 'Principal': {'AWS': " USER ", 'Service': '*'}" },
    { true, "'Effect': 'Allow', 'NotPrincipal': {'AWS': " USER "}" },
    { false, "'Effect': 'Allow', 'Principal': {'AWS': ['123456789012', " USER "]}" },
    { false, "'Effect': 'Allow', 'Principal': {'Service': 'kafka.amazonaws.com'}" },
    { false, "'Effect': 'Deny', 'Principal': '*'" },
    { false, WHEN("StringEquals", "aws:PrincipalAccount", "'123456789012'") },
    { false, WHEN("StringEquals", "aws:PrincipalAccount", "123456789012") },
    { false, WHEN("ForAnyValue:StringEquals", "AWS:SOURCEVPC", "['vpc-1', 'vpc-2']") },
    { true, WHEN("StringLike", "aws:SourceVpc", "['vpc-1', 'vpc-*']") },
    { true, WHEN("StringLike", "aws:SourceVpc", "'vpc-?'") },
    { true, WHEN("StringEquals", "aws:PrincipalAccount", "'${aws:PrincipalAccount}'") },
    { true, WHEN("StringNotEquals", "aws:PrincipalAccount", "'123456789012'") },
    { true, WHEN("StringEqualsIfExists", "aws:SourceVpc", "'vpc-1'") },
    { true, WHEN("ForAllValues:StringEquals", "aws:SourceVpc", "'vpc-1'") },
    { true, WHEN("Null", "aws:SourceVpc", "'false'") },
    { true, WHEN("Bool", "aws:SecureTransport", "'true'") },
    { true, WHEN("StringEquals", "aws:username", "'a'") },
    { true, WHEN("StringEquals", "aws:PrincipalTag/team", "'a'") },
    { false, WHEN("ArnEquals", "aws:PrincipalArn", USER) },
    { false, WHEN("ArnLike", "aws:PrincipalArn", "'arn:aws:iam::123456789012:role/*'") },
    { true, WHEN("ArnLike", "aws:PrincipalArn", "'arn:aws:iam::*:role/a'") },
    { true, WHEN("ArnLike", "aws:SourceArn", "'arn:aws:s3:::*'") },
    { false, WHEN("StringLike", "aws:userid", "'AROAEXAMPLE:*'") },
    { true, WHEN("StringLike", "aws:userid", "'AROA*:*'") },
    { false, WHEN("IpAddress", "aws:SourceIp", "['10.0.0.0/8', '192.0.2.1', '2001:db8::/32']") },
    { true, WHEN("IpAddress", "aws:SourceIp", "['10.0.0.0/8', '0.0.0.0/1']") },
    { true, WHEN("IpAddress", "aws:SourceIp", "'2000::/16'") },
    { true, WHEN("NotIpAddress", "aws:SourceIp", "'10.0.0.0/8'") },
};

static void each_statement_is_classified(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        OWNED_MEM char *text = mem_printf("{'Version': '2012-10-17', 'Statement': ["
                                          "{'Effect': 'Deny', 'Principal': '*', 'Action': 'a:b', "
                                          "'Resource': '*'}, {%s, 'Action': '*', 'Resource': '*'}]}",
                                          rows[i].statement);
        OWNED(iam_policy) policy = NULL;
        struct why reason;
        size_t statement = 0;
        json_t *document;

        for (char *quote = strchr(text, '\''); quote; quote = strchr(quote, '\''))
            *quote = '"';
        assert_ok(iam_policy_parse(str_of(text), IAM_RESOURCE_POLICY, &policy, &reason));
        document = json_loads(text, 0, NULL);
        if (iam_policy_is_public(document, &statement) != rows[i].is_public)
            fail_msg("%s", rows[i].statement);
        assert_int_equal(statement, rows[i].is_public);
        json_decref(document);
    }
}

TEST_MAIN(TEST(each_statement_is_classified))
