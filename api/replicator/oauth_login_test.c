#include "api/replicator/oauth_login.h"

#include "api/kafka/errors.h"
#include "api/kafka/msg/sasl_authenticate.h"
#include "api/kafka/msg/sasl_handshake.h"
#include "api/kafka/sasl_client_oauth.h"
#include "tests/lib/scripted_http.h"
#include "tests/lib/wait.h"

static struct sasl_client *start_client(const struct scripted_http *endpoint)
{
    OWNED_MEM char *url = mem_printf("http://127.0.0.1:%u/token", scripted_http_port(endpoint));
    json_auto_t *client = json_pack("{s:s, s:s, s:s, s:s}", "client_id", "id", "client_secret", "secret",
                                    "extension.logicalCluster", "lkc-1", "extension.identityPoolId", "p-1");
    struct sasl_login *login = oauth_login_new(&(struct oauth_settings){ .url = url, .client = client });
    struct sasl_client *c = sasl_client_new(login);
    OWNED(loop) loop = NULL;

    sasl_login_free(login);
    assert_ok(loop_new(&loop));
    assert_int_equal(sasl_client_prepare(c, NULL), ERR_AGAIN);
    TURN_UNTIL(loop, sasl_client_prepare(c, NULL) == ERR_OK);
    assert_ok(sasl_client_answer(c, &(struct kf_sasl_handshake_response){ 0 }, NULL));
    return c;
}

static void expect_message(struct sasl_client *c, const char *text)
{
    const struct kf_sasl_authenticate_request *request;
    int16_t api_key;

    assert_true(sasl_client_request(c, &api_key, (const void **)&request));
    assert_true(slice_eq(request->auth_bytes, slice_make(text, strlen(text))));
}

static void extensions_are_sent_and_a_rejection_hides_the_token(void **state)
{
    const struct scripted_reply reply = { .status = 200, .body = "{\"access_token\": \"opaque\"}" };
    const struct kf_sasl_authenticate_response challenge = { .auth_bytes = slice_make("{}", 2) };
    const struct kf_sasl_authenticate_response failure = { .error_code = KF_ERR_SASL_AUTHENTICATION_FAILED,
                                                           .error_message = str_of("opaque is invalid") };
    struct scripted_http *endpoint = scripted_http_start();
    struct sasl_client *c;
    struct why reason;

    (void)state;
    scripted_http_set(endpoint, &reply, 1);
    c = start_client(endpoint);
    expect_message(c, "n,,\1auth=Bearer opaque\1logicalCluster=lkc-1\1identityPoolId=p-1\1\1");
    assert_ok(sasl_client_answer(c, &challenge, NULL));
    expect_message(c, "\1");
    assert_int_equal(sasl_client_answer(c, &failure, &reason), ERR_UNAUTHENTICATED);
    assert_null(strstr(reason.text, "opaque"));
    sasl_client_free(c);
    scripted_http_stop(endpoint);
}

TEST_MAIN(TEST(extensions_are_sent_and_a_rejection_hides_the_token))
