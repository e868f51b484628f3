#include "common/json.h"

#include "tests/lib/test.h"

static void present_members_are_returned(void **state)
{
    json_t *o = json_pack("{s:s, s:s, s:i, s:i, s:b}", "name", "a", "empty", "", "n", -7, "zero", 0, "on", 1);

    (void)state;
    assert_string_equal(json_get_text(o, "name"), "a");
    assert_string_equal(json_get_text_or_empty(o, "name"), "a");
    assert_string_equal(json_get_text_or(o, "empty", "fallback"), "");
    assert_true(str_is(json_get_str(o, "name"), "a"));
    assert_true(json_has_text(o, "name", "a"));
    assert_false(json_has_text(o, "name", "ab"));
    assert_int_equal(json_get_int(o, "n"), -7);
    assert_int_equal(json_get_int_or(o, "zero", 5), 0);
    assert_true(json_get_bool(o, "on"));
    json_decref(o);
}

static void assert_missing(const json_t *o, const char *key)
{
    assert_null(json_get_text(o, key));
    assert_string_equal(json_get_text_or(o, key, "fallback"), "fallback");
    assert_string_equal(json_get_text_or_empty(o, key), "");
    assert_null(json_get_str(o, key).p);
    assert_false(json_has_text(o, key, ""));
    assert_int_equal(json_get_int(o, key), 0);
    assert_int_equal(json_get_int_or(o, key, 5), 5);
    assert_false(json_get_bool(o, key));
}

static void missing_members_give_the_fallback(void **state)
{
    json_t *o = json_pack("{s:n, s:f, s:[]}", "null", "real", 1.5, "list");

    (void)state;
    assert_missing(o, "absent");
    assert_missing(o, "null");
    assert_missing(o, "real");
    assert_missing(json_object_get(o, "list"), "name");
    assert_missing(NULL, "name");
    json_decref(o);
}

TEST_MAIN(TEST(present_members_are_returned), TEST(missing_members_give_the_fallback))
