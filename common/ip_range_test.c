#include "common/ip_range.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static void assert_prints(const struct ip_range *range, const char *expected)
{
    char text[IP_RANGE_TEXT_BYTES];

    ip_range_print(range, text);
    assert_string_equal(text, expected);
}

static void ranges_are_printed_in_canonical_form(void **state)
{
    static const char *const cases[][2] = {
        { "10.1.2.3", "10.1.2.3/32" }, { "10.1.255.3/17", "10.1.128.0/17" }, { "1.2.3.4/0", "0.0.0.0/0" },
        { "FD00:0::1", "fd00::1/128" }, { "fd00::ffff/116", "fd00::f000/116" },
    };
    struct ip_range range;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_true(ip_range_parse(cases[i][0], &range));
        assert_prints(&range, cases[i][1]);
    }
}

static void other_text_is_refused(void **state)
{
    static const char *const cases[] = { NULL, "", "/8", "10.0.0.0/", "10.0.0.0/33", "::/129", "10.0.0/8",
                                         "10.0.0.0/8 } accept", "10.0.0.0/4294967304", "example.org" };
    struct ip_range range;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_false(ip_range_parse(cases[i], &range));
}

static void contained_ranges_are_removed(void **state)
{
    static const char *const texts[] = { "::/0", "10.0.0.0/24", "11.0.0.1", "10.0.0.0/8", "10.9.9.9",
                                         "fd00::1", "11.0.0.1" };
    struct ip_range ranges[ARRAY_LEN(texts)];

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_true(ip_range_parse(texts[i], &ranges[i]));
    assert_int_equal(ip_ranges_reduce(ranges, ARRAY_LEN(ranges)), 3);
    assert_prints(&ranges[0], "10.0.0.0/8");
    assert_prints(&ranges[1], "11.0.0.1/32");
    assert_prints(&ranges[2], "::/0");
}

TEST_MAIN(TEST(ranges_are_printed_in_canonical_form), TEST(other_text_is_refused),
          TEST(contained_ranges_are_removed))
