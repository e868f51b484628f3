/* Unsecured tokens: those with signatures are in jwt_test.c. */
#include "broker/security/sasl_oauth.h"

#include "common/base64.h"
#include "tests/lib/test.h"

enum { NOW = 1000000 };

static const struct sasl_oauth rules = {
    .name_claim = "sub", .scope_claim = "scope", .scope = "KAFKA", .skew_ms = 5000
};

static void put_part(struct buf *b, const char *json)
{
    base64_put(b, slice_make(json, strlen(json)));
    while (b->p[b->n - 1] == '=')
        b->n--;
    buf_put_u8(b, '.');
}

static const char *message(struct buf *b, const char *authzid, const char *claims)
{
    buf_clear(b);
    buf_printf(b, "n,%s,\1auth=Bearer ", authzid);
    put_part(b, "{\"alg\":\"none\"}");
    put_part(b, claims);
    buf_put(b, "\1\1", 2);
    return buf_text(b);
}

static enum sasl_verdict say(struct sasl_login *l, const char *text)
{
    l->now_ms = NOW;
    l->answer = slice_make(NULL, 0);
    return sasl_oauth_token((void *)(uintptr_t)&rules, l, slice_make(text, strlen(text)));
}

#define GOOD "{\"sub\":\"alice\",\"exp\":1010,\"iat\":990,\"scope\":[\"A\",\"KAFKA\"]}"

static void a_token_says_who_it_is_and_until_when(void **state)
{
    OWNED_ARENA a = { 0 };
    OWNED_BUF b = { 0 };
    struct sasl_login l = { .arena = &a }, other = { .arena = &a };

    (void)state;
    assert_int_equal(say(&l, message(&b, "", GOOD)), SASL_PROVED);
    assert_true(str_is(l.name, "alice"));
    assert_int_equal(l.expires_ms, 1010000);
    assert_int_equal(say(&other, message(&b, "a=alice", GOOD)), SASL_PROVED);
    assert_int_equal(say(&other, message(&b, "a=bob", GOOD)), SASL_REFUSED);
    assert_non_null(strstr(other.refusal, "different from the token's principal name (alice)"));
}

static void a_bad_token_is_refused_once_the_client_has_read_why(void **state)
{
    static const struct {
        const char *claims, *detail;
    } cases[] = {
        { "{\"exp\":1010,\"scope\":\"KAFKA\"}", "subject claim" },
        { "{\"sub\":\" \",\"exp\":1010,\"scope\":\"KAFKA\"}", "subject claim" },
        { "{\"sub\":\"alice\",\"scope\":\"KAFKA\"}", "exp" },
        { "{\"sub\":\"alice\",\"exp\":1e300,\"scope\":\"KAFKA\"}", "exp" },
        { "{\"sub\":\"alice\",\"exp\":995,\"scope\":\"KAFKA\"}", "expired" },
        { "{\"sub\":\"alice\",\"exp\":1010,\"iat\":1006,\"scope\":\"KAFKA\"}", "future" },
        { "{\"sub\":\"alice\",\"exp\":1010,\"scope\":\"KAFKAS\"}", "scope" },
        { "[]", "not a valid JSON Web Token" },
    };
    OWNED_ARENA a = { 0 };
    OWNED_BUF b = { 0 };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct sasl_login l = { .arena = &a };

        assert_int_equal(say(&l, message(&b, "", cases[i].claims)), SASL_MORE);
        assert_int_equal(l.answer.n, strlen("{\"status\":\"invalid_token\"}"));
        if (!strstr(l.detail, cases[i].detail))
            fail_msg("%s: %s", cases[i].claims, l.detail);
        assert_int_equal(say(&l, "\1"), SASL_REFUSED);
        assert_string_equal(l.refusal, "{\"status\":\"invalid_token\"}");
    }
}

static void other_messages_are_refused(void **state)
{
    static const char *const bad[] = { "",
                                       "n",
                                       "n,,",
                                       "n,,\1\1",
                                       "n,,\1auth=\1\1",
                                       "n,,\1auth=Basic abc\1\1",
                                       "y,,\1auth=Bearer a\1\1",
                                       "n,b=c,\1auth=Bearer a\1\1",
                                       "n,,\1auth=Bearer a",
                                       "n,,auth=Bearer a\1\1" };
    OWNED_ARENA a = { 0 };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct sasl_login l = { .arena = &a };

        if (say(&l, bad[i]) != SASL_REFUSED)
            fail_msg("taken: %s", bad[i]);
    }
}

TEST_MAIN(TEST(a_token_says_who_it_is_and_until_when),
          TEST(a_bad_token_is_refused_once_the_client_has_read_why),
          TEST(other_messages_are_refused))
