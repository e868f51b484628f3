#include "controlplane/call/tags.h"

#include "tests/lib/test.h"

static const struct tag_rules lists = {
    "Tags", "K", "V", 2, "Invalid", .too_many = "TooMany", .malformed = "Malformed"
};
static const struct tag_rules maps = { .member = "tags", .max = 2, .invalid = "Invalid" };

/* `text` is JSON with single quotes. */
static json_t *parse_json(const char *text)
{
    OWNED_MEM char *copy = mem_strdup(text);
    json_t *value;

    for (char *quote; (quote = strchr(copy, '\''));)
        *quote = '"';
    value = json_loads(copy, JSON_DECODE_ANY, NULL);
    assert_non_null(value);
    return value;
}

/* Takes `seen` over. */
static void expect_json(json_t *seen, const char *expected)
{
    json_auto_t *value = parse_json(expected);

    assert_true(json_equal(seen, value));
    json_decref(seen);
}

static json_t *merge_texts(struct call *c, const struct tag_rules *rules, const char *old, const char *given)
{
    json_auto_t *tags = parse_json(given);
    json_t *before = parse_json(old), *merged = tags_merge(c, rules, before, tags);

    expect_json(before, old);
    return merged;
}

static void expect_merged(const struct tag_rules *rules, const char *old, const char *given,
                          const char *expected)
{
    struct call c = { 0 };

    expect_json(merge_texts(&c, rules, old, given), expected);
    assert_false(call_refused(&c));
}

static void expect_refused(const struct tag_rules *rules, const char *given, const char *type,
                           const char *words)
{
    struct call c = { 0 };

    json_decref(merge_texts(&c, rules, "{'old':''}", given));
    assert_int_equal(c.status, 400);
    assert_string_equal(c.error_type, type);
    assert_string_equal(c.invalid_parameter, rules->member);
    assert_non_null(strstr(c.why.text, words));
}

static void lists_and_maps_add_and_replace(void **state)
{
    (void)state;
    expect_merged(&lists, "{'a':'1'}", "[{'K':'a','V':'2'},{'K':'A'}]", "{'a':'2','A':''}");
    expect_merged(&lists, "{}", "[{'K':'a','V':'1'},{'K':'a','V':'2'}]", "{'a':'2'}");
    expect_merged(&maps, "{'a':'1','b':'2'}", "{'b':'3'}", "{'a':'1','b':'3'}");
    expect_merged(&maps, "{'a':'1'}", "null", "{'a':'1'}");
}

static void each_problem_has_the_services_error(void **state)
{
    (void)state;
    expect_refused(&lists, "{'a':'1'}", "Malformed", "Tags must be a list");
    expect_refused(&maps, "[{}]", "Invalid", "tags must be a map");
    expect_refused(&lists, "[{'K':'a'},{'K':'b'}]", "TooMany", "3 tags, but at most 2");
    expect_refused(&maps, "{'a':'','b':''}", "Invalid", "3 tags, but at most 2");
    expect_refused(&lists, "[{'Key':'a'}]", "Invalid", "key '' must have");
    expect_refused(&maps, "{'a':1}", "Invalid", "the value of 'a'");
}

static void lengths_are_limited_in_characters(void **state)
{
    OWNED_ARENA a = { 0 };
    const char *longest = arena_printf(&a, "{'%0128d':'%0256d'}", 0, 0);
    const char *accented = arena_printf(&a, "{'%0127d\\u00e9':'%0255d\\u00e9'}", 0, 0);

    (void)state;
    expect_merged(&maps, "{}", longest, longest);
    expect_refused(&maps, arena_printf(&a, "{'%0129d':''}", 0), "Invalid", "1 to 128");
    expect_refused(&maps, arena_printf(&a, "{'a':'%0257d'}", 0), "Invalid", "at most 256");
    expect_merged(&maps, "{}", accented, accented);
    /* The message omits the character that its own limit, which counts bytes, cuts. */
    expect_refused(&maps, arena_printf(&a, "{'%0127d\\u00e9x':''}", 0), "Invalid", "0' must have");
}

static void the_rules_decide_about_the_reserved_prefix(void **state)
{
    struct tag_rules rules = maps;

    (void)state;
    expect_refused(&rules, "{'aws:a':''}", "Invalid", "must not begin with aws:");
    rules.reserved_message = "Reserved.";
    expect_refused(&rules, "{'aws:a':''}", "Invalid", "Reserved.");
    rules.allows_reserved = true;
    expect_merged(&rules, "{}", "{'aws:a':''}", "{'aws:a':''}");
}

static void keys_can_ignore_case(void **state)
{
    json_auto_t *old = parse_json("{'Team':'1','b':'2'}"), *keys = parse_json("['TEAM']");
    struct tag_rules rules = lists;

    (void)state;
    expect_json(tags_remove_keys(&rules, old, keys), "{'Team':'1','b':'2'}");
    rules.ignores_case = true;
    expect_json(tags_remove_keys(&rules, old, keys), "{'b':'2'}");
    expect_merged(&rules, "{'Team':'1','b':'2'}", "[{'K':'TEAM','V':'3'}]", "{'TEAM':'3','b':'2'}");
    expect_refused(&rules, "[{'K':'a'},{'K':'A'}]", "Invalid", "Duplicate tag keys");
}

/* A permission check reads only the form that its operation has, so the other form must remove nothing. */
static void removal_reads_either_keys_or_items(void **state)
{
    json_auto_t *old = parse_json("{'a':'1','b':'2','c':'3','d':'4'}");
    json_auto_t *mixed = parse_json("['a',{'K':'b'},{'K':'c','V':'3'},{'K':'d','V':'other'}]");

    (void)state;
    expect_json(tags_remove_keys(&lists, old, mixed), "{'b':'2','c':'3','d':'4'}");
    expect_json(tags_remove_matching(&lists, old, mixed), "{'a':'1','d':'4'}");
    expect_json(tags_remove_keys(&lists, NULL, mixed), "{}");
}

static void a_list_has_the_services_member_names(void **state)
{
    json_auto_t *tags = parse_json("{'a':'1'}");

    (void)state;
    expect_json(tags_list(&lists, tags), "[{'K':'a','V':'1'}]");
    expect_json(tags_list(&lists, NULL), "[]");
}

TEST_MAIN(TEST(lists_and_maps_add_and_replace), TEST(each_problem_has_the_services_error),
          TEST(lengths_are_limited_in_characters), TEST(the_rules_decide_about_the_reserved_prefix),
          TEST(keys_can_ignore_case), TEST(removal_reads_either_keys_or_items),
          TEST(a_list_has_the_services_member_names))
