/* The signatures were computed by botocore's SigV4QueryAuth. broker/security/sasl_iam_test.c logs in to the
 * broker with the same code. */
#include "api/kafka/msk_iam.h"

#include <jansson.h>

#include "tests/lib/test.h"

#define HOST "b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com"

static void check_request(const char *token, const char *signature)
{
    struct msk_iam_key key = { "eu-west-1", "AKIDEXAMPLE", "example/secret+key", token };
    json_t *found, *expected = json_pack(
        "{ss ss ss ss ss ss ss ss ss ss* ss}", "version", "2020_10_22", "host", HOST, "user-agent", "klamm",
        "action", "kafka-cluster:Connect", "x-amz-algorithm", "AWS4-HMAC-SHA256", "x-amz-credential",
        "AKIDEXAMPLE/20260102/eu-west-1/kafka-cluster/aws4_request", "x-amz-date", "20260102T030405Z",
        "x-amz-expires", "900", "x-amz-signedheaders", "host", "x-amz-security-token", token,
        "x-amz-signature", signature);
    OWNED_BUF request = { 0 };

    msk_iam_put_request(&key, HOST, 1767323045678, &request);
    found = json_loads(buf_text(&request), 0, NULL);
    if (!json_equal(found, expected))
        fail_msg("%s", buf_text(&request));
    json_decref(found);
    json_decref(expected);
}

static void requests_are_signed_as_by_the_aws_sdk(void **state)
{
    (void)state;
    check_request(NULL, "d150dc7b85c7c3794b53debf6e1cd8bbf9503ea2fa33d465556c728b2116b550");
    check_request("Fwo+Z/x==", "e1cd2c639109797a472523313020c435519c4d0559fccc268cddb03ca9258645");
}

static bool is_acceptance(const char *text)
{
    return msk_iam_is_acceptance(slice_make(text, strlen(text)));
}

static void only_an_answer_of_the_known_version_is_accepted(void **state)
{
    (void)state;
    assert_true(is_acceptance("{\"version\":\"2020_10_22\",\"request-id\":\"1\"}"));
    assert_false(is_acceptance("") || is_acceptance("[]") || is_acceptance("{\"version\":\"1\"}"));
}

TEST_MAIN(TEST(requests_are_signed_as_by_the_aws_sdk), TEST(only_an_answer_of_the_known_version_is_accepted))
