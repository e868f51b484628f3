#include "broker/net/throttle_field.h"

#include "api/kafka/api_keys.h"
#include "api/kafka/fields.h"
#include "tests/lib/test.h"

enum { THROTTLE_MS = 0x01020304 };

static void check_version(const struct kf_api *api, int16_t version)
{
    const struct kf_schema *s = api->response;
    const struct kf_field *f = kf_find_field(s, "throttle_time_ms");
    bool has_field = f && version >= f->since;
    OWNED_ARENA a = { 0 };
    OWNED_BUF body = { 0 };
    const void *plain = message_new(&a, s, s->size);
    const void *raised = throttle_field_raise(&a, s, version, plain, THROTTLE_MS);
    struct why why;
    size_t at;

    assert_int_equal(raised != plain, has_field);
    assert_ptr_equal(throttle_field_raise(&a, s, version, raised, 1), raised);
    assert_ok(kf_encode(s, version, raised, &body, &why));
    if (throttle_field_find(s, version, buf_slice(&body), &at))
        assert_int_equal(be32_get(body.p + at), THROTTLE_MS);
    else /* these responses are passed on as bytes */
        assert_false(has_field && (api->forwardable || api->key == KF_API_FETCH));
}

static void every_response_with_the_field_can_be_throttled(void **state)
{
    const struct kf_api *api;

    (void)state;
    for (int at = 0; (api = kf_api_next(&at));)
        for (int16_t version = api->min; version <= api->max; version++)
            check_version(api, version);
}

TEST_MAIN(TEST(every_response_with_the_field_can_be_throttled))
