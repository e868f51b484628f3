/* Every request goes to the test's own server. Default addresses are only compared as strings. */
#include "api/objects/s3_credentials.h"

#include <stdlib.h>

#include "api/objects/credential_source.h"
#include "common/fs.h"
#include "tests/lib/object_checks.h"
#include "tests/lib/scripted_http.h"

#define FULL_URI "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define STORED { .status = 200, .headers = "ETag: e\r\n" }
#define STS_KEY                                                                                           \
    "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>WEB"   \
    "</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>\n session </SessionToken>"          \
    "<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult>"       \
    "</AssumeRoleWithWebIdentityResponse>"
#define STS_ERROR(code, message) \
    "<ErrorResponse><Error><Code>" code "</Code><Message>" message "</Message></Error></ErrorResponse>"
#define CONTAINER_KEY(id, expiry)                                                         \
    "{\"AccessKeyId\": \"" id "\", \"SecretAccessKey\": \"s\", \"Token\": \"session\", " \
    "\"Expiration\": \"" expiry "\"}"

#define SCRIPT(...)                                              \
    do {                                                         \
        const struct scripted_reply replies[] = { __VA_ARGS__ }; \
        scripted_http_set(server, replies, ARRAY_LEN(replies));  \
    } while (0)
#define assert_sent(index, part) assert_non_null(strstr(scripted_http_get_request(server, (index)), (part)))

static struct scripted_http *server;
static char *endpoint, *token_file;
static struct object_store_options options;

static void set_variable(const char *name, const char *value)
{
    assert_int_equal(setenv(name, value, 1), 0);
}

static void write_token(const char *text)
{
    assert_ok(fs_put(token_file, slice_of_text(text), 0600));
}

static int start_server(void **state)
{
    OWNED_MEM char *home = test_dir();

    (void)state;
    assert_int_equal(clearenv(), 0);
    set_variable("HOME", home);
    server = scripted_http_start();
    endpoint = mem_printf("http://127.0.0.1:%u", scripted_http_port(server));
    token_file = mem_printf("%s/token", home);
    options = (struct object_store_options){ .endpoint = endpoint, .bucket = "b", .timeout_ms = 600000 };
    write_token("first+token\n");
    return 0;
}

static int stop_server(void **state)
{
    (void)state;
    scripted_http_stop(server);
    s3_credentials_forget();
    mem_free(endpoint);
    mem_free(token_file);
    return 0;
}

static void use_web_identity(const char *sts)
{
    set_variable("AWS_WEB_IDENTITY_TOKEN_FILE", token_file);
    set_variable("AWS_ROLE_ARN", "arn:role/r");
    set_variable("AWS_ENDPOINT_URL_STS", sts);
}

/* Each call has a store of its own, as each job of klammd has. */
static err_t put_hello(struct why *reterr)
{
    struct object_store *s = NULL;
    err_t e;

    assert_ok(object_store_new(&options, &s, NULL));
    e = object_put_bytes(s, "a", slice_of_text("hello"), reterr);
    object_store_free(s);
    return e;
}

static void a_web_identity_token_is_exchanged_once(void **state)
{
    (void)state;
    use_web_identity(endpoint);
    options.retry_ms = 600000;
    SCRIPT({ .status = 400, .body = STS_ERROR("IDPCommunicationError", "") },
           { .status = 200, .body = STS_KEY }, STORED);
    assert_object_ok(put_hello(&reason));
    assert_object_ok(put_hello(&reason));
    assert_sent(1, "POST / HTTP");
    assert_sent(1, "\r\n\r\nAction=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=arn%3Arole%2Fr&"
                   "RoleSessionName=klamm&WebIdentityToken=first%2Btoken");
    assert_sent(3, "Credential=WEB/");
    assert_sent(3, "\r\nX-Amz-Security-Token: session\r\n");
    assert_int_equal(scripted_http_count_requests(server), 4);
}

static void a_refusal_names_its_cause_but_not_the_token(void **state)
{
    (void)state;
    use_web_identity(endpoint);
    SCRIPT({ .status = 403, .body = STS_ERROR("AccessDenied", "Not trusted.") });
    assert_object_result(ERR_UNAUTHENTICATED, "from STS: Not trusted. (HTTP 403 AccessDenied)",
                         put_hello(&reason));
    s3_credentials_forget();
    SCRIPT({ .status = 400, .body = STS_ERROR("InvalidIdentityToken", "Bad: first+token") });
    assert_object_result(ERR_UNAUTHENTICATED, "from STS: the request was refused (HTTP 400 InvalidIdentity",
                         put_hello(&reason));
}

static void a_container_endpoint_is_reached_without_the_proxy(void **state)
{
    OWNED_MEM char *url = mem_printf("%s/v1/key?x=1", endpoint);

    (void)state;
    set_variable(FULL_URI, url);
    set_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN", "ignored");
    set_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token_file);
    options.proxy = endpoint;
    SCRIPT({ .status = 200, .body = CONTAINER_KEY("TASK", "2100-01-01T00:00:00Z") }, STORED);
    assert_object_ok(put_hello(&reason));
    assert_sent(0, "GET /v1/key?x=1 HTTP");
    assert_sent(0, "\r\nAuthorization: first+token\r\n");
    assert_sent(1, "PUT http://");
    assert_sent(1, "Credential=TASK/");
}

static void a_static_key_comes_first_unless_it_is_excluded(void **state)
{
    (void)state;
    set_variable(FULL_URI, endpoint);
    set_variable("AWS_ACCESS_KEY_ID", "STATIC");
    set_variable("AWS_SECRET_ACCESS_KEY", "s");
    SCRIPT(STORED, { .status = 200, .body = CONTAINER_KEY("TASK", "2100-01-01T00:00:00Z") }, STORED);
    assert_object_ok(put_hello(&reason));
    options.temporary_credentials = true;
    assert_object_ok(put_hello(&reason));
    assert_sent(0, "Credential=STATIC/");
    assert_sent(2, "Credential=TASK/");
}

/* `expected` is the URL, or a part of the error message. Nothing is sent. */
static void check_request(const char *region, err_t result, const char *expected)
{
    struct credential_request r;
    struct why cause;

    assert_int_equal(credential_request_init(&r, region, &cause), result);
    if (result)
        assert_non_null(strstr(cause.text, expected));
    else
        assert_string_equal(r.url, expected);
    credential_request_done(&r);
}

static void the_environment_selects_the_url(void **state)
{
    static const char *const safe[] = { "http://127.1.2.3:1/a", "http://localhost/", "http://[::1]:1",
                                        "http://169.254.170.23/v1", "https://keys.example/a" };
    static const char *const unsafe[] = { "http://keys.example/a", "http://127.0.0.1.example/", "file:///a",
                                          "http://127.0.0.1:1@keys.example/", "http://169.254.169.254/" };

    (void)state;
    check_request("r", ERR_UNAUTHENTICATED, "the environment has none");
    for (size_t i = 0; i < ARRAY_LEN(safe); i++) {
        set_variable(FULL_URI, unsafe[i]);
        check_request("r", ERR_UNAUTHENTICATED, FULL_URI);
        set_variable(FULL_URI, safe[i]);
        check_request("r", ERR_OK, safe[i]);
    }
    set_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/x");
    check_request("r", ERR_OK, "http://169.254.170.2/v2/x");
    set_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN", "a\r\nX: y");
    check_request("r", ERR_UNAUTHENTICATED, "line break");
    set_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "3/v2/x");
    check_request("r", ERR_UNAUTHENTICATED, "must begin with '/'");
    use_web_identity("");
    check_request("eu-west-1", ERR_OK, "https://sts.eu-west-1.amazonaws.com/");
    check_request("cn-north-1", ERR_OK, "https://sts.cn-north-1.amazonaws.com.cn/");
    write_token("\n");
    check_request("r", ERR_UNAUTHENTICATED, "the file is empty");
    set_variable("AWS_ROLE_ARN", "");
    check_request("r", ERR_UNAUTHENTICATED, "AWS_ROLE_ARN");
}

static void only_complete_credentials_are_accepted(void **state)
{
    static const char *const invalid[] = {
        "", "<html>", "[]", "{\"AccessKeyId\": \"A\"}", CONTAINER_KEY("", "2100-01-01T00:00:00Z"),
        CONTAINER_KEY("A\\nB", "2100-01-01T00:00:00Z"), CONTAINER_KEY("A", "soon"),
    };
    const struct credential_request request = { .is_sts = false };
    struct slice valid = slice_of_text(CONTAINER_KEY("A", "2001-09-09T01:46:40.5Z"));
    OWNED(credentials) c = NULL;
    int64_t expiry_ms;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        assert_int_equal(
            credential_parse_response(&request, 200, slice_of_text(invalid[i]), &c, &expiry_ms, NULL).error,
            ERR_IO);
    assert_ok(credential_parse_response(&request, 200, valid, &c, &expiry_ms, NULL).error);
    assert_int_equal(expiry_ms, INT64_C(1000000000500));
}

#define SERVER_TEST(name) cmocka_unit_test_setup_teardown(name, start_server, stop_server)

TEST_MAIN(SERVER_TEST(a_web_identity_token_is_exchanged_once),
          SERVER_TEST(a_refusal_names_its_cause_but_not_the_token),
          SERVER_TEST(a_container_endpoint_is_reached_without_the_proxy),
          SERVER_TEST(a_static_key_comes_first_unless_it_is_excluded),
          SERVER_TEST(the_environment_selects_the_url), SERVER_TEST(only_complete_credentials_are_accepted))
