#include "common/regex/regex.h"

#include "common/buf.h"
#include "common/mem.h"
#include "tests/lib/test.h"

static const char *const names[] = {
    "t1", "t2", "a", "b", "c", "ab", "aa", "aab", "abab", "A", "B", "AB", "aB", "t1x", "a.b",
    "a-b", "1", "12", "-", ".", "_", "k", "K", "z", "C", "aaaa", "bb", "orders", "x", "xx"
};

/* What RE2/J 1.8 says of them: the names above that match, or why it is none. */
static const struct {
    const char *pattern, *matches, *fault;
} known[] = {
    { "t1", "t1", NULL },
    { "t[12]", "t1 t2", NULL },
    { "(t", NULL, "missing closing )" },
    { "t)", NULL, "regexp/syntax: internal error" },
    { "((", NULL, "missing closing )" },
    { "*", NULL, "missing argument to repetition operator" },
    { "a**", NULL, "invalid nested repetition operator" },
    { "a*+", NULL, "invalid nested repetition operator" },
    { "a{2}{3}", NULL, "invalid nested repetition operator" },
    { "a*?", "a aa aaaa", NULL },
    { "(a|b)*", "a b ab aa aab abab aaaa bb", NULL },
    { "a|b|c", "a b c", NULL },
    { "|a", "a", NULL },
    { "()", "", NULL },
    { "(|a)*", "a aa aaaa", NULL },
    { "t.*", "t1 t2 t1x", NULL },
    { "^t1$", "t1", NULL },
    { "\\Aab\\z", "ab", NULL },
    { "\\bab\\b", "ab", NULL },
    { "a\\Bb", "ab", NULL },
    { "[^a]*", "t1 t2 b c A B AB t1x 1 12 - . _ k K z C bb orders x xx", NULL },
    { "[a-", NULL, "missing closing ]" },
    { "[", NULL, "missing closing ]" },
    { "[]a]", "a", NULL },
    { "[^]a]", "b c A B 1 - . _ k K z C x", NULL },
    { "[z-a]", NULL, "invalid character class range" },
    { "[a\\]b]", "a b", NULL },
    { "[[:alpha:]]+", "a b c ab aa aab abab A B AB aB k K z C aaaa bb orders x xx", NULL },
    { "[[:^alpha:]]+", "1 12 - . _", NULL },
    { "[[:foo:]]", NULL, "invalid character class range" },
    { "[[:alpha]]", "", NULL },
    { "\\d+", "1 12", NULL },
    { "\\D+", "a b c ab aa aab abab A B AB aB a.b a-b - . _ k K z C aaaa bb orders x xx", NULL },
    { "\\w+", "t1 t2 a b c ab aa aab abab A B AB aB t1x 1 12 _ k K z C aaaa bb orders x xx", NULL },
    { "\\W+", "- .", NULL },
    { "[\\w.-]+",
      "t1 t2 a b c ab aa aab abab A B AB aB t1x a.b a-b 1 12 - . _ k K z C aaaa bb orders x xx", NULL },
    { "\\pL+", "a b c ab aa aab abab A B AB aB k K z C aaaa bb orders x xx", NULL },
    { "\\PL+", "1 12 - . _", NULL },
    { "\\p{Greek}", "", NULL },
    { "\\p{^Latin}+", "1 12 - . _", NULL },
    { "\\p{Foo}", NULL, "invalid character class range" },
    { "\\p{L", NULL, "invalid character class range" },
    { "(?i)AB", "ab AB aB", NULL },
    { "(?i:A)b", "ab", NULL },
    { "(?i-s:A)B", "AB aB", NULL },
    { "(?)a", "a", NULL },
    { "(?i", NULL, "invalid or unsupported Perl syntax" },
    { "(?P<n>a)b", "ab", NULL },
    { "(?P<n>a)(?P<n>b)", NULL, "duplicate capture group name" },
    { "(?<n>a", NULL, "missing closing )" },
    { "(?P<>a)", NULL, "invalid named capture" },
    { "(?!a)", NULL, "invalid or unsupported Perl syntax" },
    { "\\1", NULL, "invalid escape sequence" },
    { "\\141b", "ab", NULL },
    { "\\x61b", "ab", NULL },
    { "\\x{61}b", "ab", NULL },
    { "\\x{110000}", NULL, "invalid escape sequence" },
    { "\\", NULL, "trailing backslash at end of expression" },
    { "\\q", NULL, "invalid escape sequence" },
    { "\\Qa.b\\E", "a.b", NULL },
    { "\\Qab\\E+", "ab", NULL },
    { "a{1000}", "", NULL },
    { "a{1001}", NULL, "invalid repeat count" },
    { "a{2,1}", NULL, "invalid repeat count" },
    { "a{", "", NULL },
    { "a{01}", "", NULL },
    { "a{2,}", "aa aaaa", NULL },
    { "a{0}", "", NULL },
    { "a{0,1}b", "b ab", NULL },
    { "(?i)\\x{212a}", "k K", NULL },
    { "(?*a)", NULL, "invalid or unsupported Perl syntax" },
    { "(a|*)", NULL, "missing argument to repetition operator" },
    { "{{1}", NULL, "invalid nested repetition operator" },
    { "A(?i)*", "A", NULL },
    { "\\Q\\E*", NULL, "missing argument to repetition operator" },
    { "x**", NULL, "invalid nested repetition operator" },
    { "[\\x41-\\x43]+", "A B AB C", NULL },
    { "(a*)*", "a aa aaaa", NULL },
    { "(a+)+b", "ab aab", NULL },
    { "(a|b|)+c", "c", NULL },
    { "[^\\x00-\\x{10FFFF}]", "", NULL },
    { ".{2,4}", "t1 t2 ab aa aab abab AB aB t1x a.b a-b 12 aaaa bb xx", NULL },
};

static bool listed(const char *list, const char *name)
{
    size_t n = strlen(name);

    for (const char *at = list; (at = strstr(at, name)); at += n)
        if ((at == list || at[-1] == ' ') && (at[n] == ' ' || !at[n]))
            return true;
    return false;
}

static void expressions_mean_what_they_mean_to_re2j(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        struct why why = { "" };
        struct regex *r = NULL;

        if (known[i].fault) {
            assert_true(regex_fault(str_of(known[i].pattern), &why));
            assert_string_equal(why.text, known[i].fault);
            continue;
        }
        assert_ok(regex_new(str_of(known[i].pattern), &r, &why));
        for (size_t k = 0; k < ARRAY_LEN(names); k++)
            if (regex_matches(r, str_of(names[k])) != listed(known[i].matches, names[k]))
                fail_msg("%s and %s", known[i].pattern, names[k]);
        regex_free(r);
    }
}

static void evil_expressions_take_no_longer(void **state)
{
    char name[250];
    struct why why;
    struct regex *r;

    (void)state;
    memset(name, 'a', sizeof(name) - 1);
    name[sizeof(name) - 1] = 0;
    assert_ok(regex_new(str_of("(a*)*(a*)*(a*)*(a|aa)*b"), &r, &why));
    assert_false(regex_matches(r, str_of(name)));
    r = regex_free(r);
    assert_true(regex_fault(str_of("((((.{1000}){1000}){1000}){1000}){1000}"), &why));
}

static void depth_is_bounded(void **state)
{
    char *deep = mem_zero(100001);
    struct why why;

    (void)state;
    memset(deep, '(', 100000);
    assert_true(regex_fault(str_of(deep), &why));
    mem_free(deep);
}

static bool matches(const char *pattern, const char *text, size_t *work)
{
    struct why why;
    struct regex_progress p = { 0 };
    struct regex *r;
    bool found;

    assert_ok(regex_new(str_of(pattern), &r, &why));
    found = regex_continue_match(r, str_of(text), &p, work, SIZE_MAX) == REGEX_MATCHED;
    regex_free(r);
    return found;
}

static void characters_outside_ascii_match_literals_and_negated_sets(void **state)
{
    size_t work = 0;

    (void)state;
    assert_true(matches("caf\u00e9-.*", "caf\u00e9-\u65e5\u672c", &work));
    assert_true(matches("caf[^e]", "caf\u00e9", &work));
    assert_false(matches("caf\u00e8", "caf\u00e9", &work));
    assert_false(matches("caf\\w", "caf\u00e9", &work));
}

static void the_work_for_a_long_text_is_bounded(void **state)
{
    OWNED_MEM char *text = memset(mem_zero(32768), 'a', 32767);
    size_t work = 0;

    (void)state;
    assert_true(matches("a*", text, &work));
    assert_in_range(work, 32767, 8 * 32767);
    work = 0;
    assert_false(matches("(a*){1000}", text, &work));
    assert_in_range(work, REGEX_WORK_MAX, REGEX_WORK_MAX + 20000);
}

/* Compiles the pattern for each step, as regex_scan does. */
static enum regex_result match_in_steps(const char *pattern, const char *text, size_t step_work, int *steps)
{
    enum regex_result result = REGEX_PAUSED;
    struct regex_progress p = { 0 };

    for (*steps = 0; result == REGEX_PAUSED; ++*steps) {
        size_t work = 0;
        struct why why;
        struct regex *r;

        assert_ok(regex_new(str_of(pattern), &r, &why));
        result = regex_continue_match(r, str_of(text), &p, &work, step_work);
        assert_in_range(work, 1, step_work + 5000);
        regex_free(r);
    }
    assert_null(p.places);
    return result;
}

static void pauses_do_not_change_the_result(void **state)
{
    static const char *const patterns[] = { "a*b", "(ab)+", "a\\b.b", "^t\\d\\Bx$", "(.?){100}[sx]", ".." };
    OWNED_MEM char *text = memset(mem_zero(32768), 'a', 32767);
    size_t work = 0;
    int steps;

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++)
        for (size_t k = 0; k < ARRAY_LEN(names); k++)
            assert_int_equal(match_in_steps(patterns[i], names[k], 0, &steps),
                             matches(patterns[i], names[k], &work) ? REGEX_MATCHED : REGEX_NOT_MATCHED);
    assert_int_equal(match_in_steps("...", "\u00e9\u65e5\u672c", 0, &steps), REGEX_MATCHED);
    assert_int_equal(steps, 3);
    assert_int_equal(match_in_steps("(a*){1000}", text, REGEX_WORK_MAX / 10, &steps), REGEX_TOO_COSTLY);
    assert_in_range(steps, 10, 11);
}

static void a_list_of_names_may_fill_a_kafka_string(void **state)
{
    OWNED_BUF list = { 0 };
    size_t work = 0;

    (void)state;
    for (int i = 0; i < 1000; i++)
        buf_printf(&list, "%sprod\\.payments\\.ledger-%04d\\.v1", i ? "|" : "", i);
    assert_in_range(list.n, 30000, INT16_MAX);
    assert_true(matches(buf_text(&list), "prod.payments.ledger-0999.v1", &work));
    assert_false(matches(buf_text(&list), "prod.payments.ledger-1000.v1", &work));
    assert_in_range(work, 0, 100000);
    buf_clear(&list);
    while (list.n < INT16_MAX) /* the most instructions for each byte */
        buf_put_u8(&list, '|');
    assert_true(matches(buf_text(&list), "", &work));
}

static void the_work_of_compiling_is_bounded(void **state)
{
    OWNED_BUF discarded = { 0 };
    struct why why;

    (void)state;
    for (int i = 0; i < 1000; i++)
        buf_put_text(&discarded, "((a{1000}){60}){0}");
    assert_true(regex_fault(str_of(buf_text(&discarded)), &why));
    assert_string_equal(why.text, "expression too large");
}

/* `expected` has each group in brackets, or - if it did not take part. */
static void check_groups(const char *pattern, const char *text, size_t at, bool whole, const char *expected)
{
    OWNED(regex) r = NULL;
    OWNED_BUF found = { 0 };
    struct regex_groups g;
    struct why why;
    bool matched;

    assert_ok(regex_new_java(str_of(pattern), &r, &why));
    matched = regex_capture(r, str_of(text), at, whole, &g);
    for (unsigned i = 0; matched && i <= regex_count_groups(r); i++)
        if (g.from[i] == SIZE_MAX)
            buf_put_text(&found, "-");
        else
            buf_printf(&found, "[%.*s]", (int)(g.to[i] - g.from[i]), text + g.from[i]);
    assert_string_equal(buf_text(&found), expected);
}

static void java_syntax_captures_the_preferred_match(void **state)
{
    (void)state;
    check_groups("(a|ab)(b*)", "abb", 0, false, "[abb][a][bb]");
    check_groups("a|ab", "ab", 0, false, "[a]");
    check_groups("a|ab", "ab", 0, true, "[ab]");
    check_groups("(a+?)(a*)", "aaa", 0, true, "[aaa][a][aa]");
    check_groups("(a{1,2})(a{0,2}?)", "aaaa", 0, false, "[aa][aa][]");
    check_groups("(a)x|a(y)", "ay", 0, true, "[ay]-[y]");
    check_groups("b", "ab", 0, false, "");
    check_groups("b", "ab", 1, false, "[b]");
    check_groups("^b", "ab", 1, false, "");
    check_groups("(.).", "\xc3\xa9", 0, true, "[\xc3\xa9][\xc3]");
    check_groups("\\s", "\v", 0, true, "[\v]");
    check_groups(".", "\r", 0, true, "");
}

static void check_java_fault(const char *pattern, const char *expected)
{
    OWNED(regex) r = NULL;
    struct why why;

    assert_int_equal(regex_new_java(str_of(pattern), &r, &why), ERR_INVALID);
    assert_string_equal(why.text, expected);
}

static void java_syntax_has_its_own_limits(void **state)
{
    (void)state;
    check_groups("a{3997}", "a", 0, true, "");
    check_java_fault("a{3998}", "the regular expression is too large near index 7 of a{3998}");
    check_java_fault("a*+", "possessive quantifiers are not supported near index 3 of a*+");
    check_java_fault("\\pL", "unsupported escape sequence near index 2 of \\pL");
}

TEST_MAIN(TEST(a_list_of_names_may_fill_a_kafka_string), TEST(the_work_of_compiling_is_bounded),
          TEST(expressions_mean_what_they_mean_to_re2j), TEST(evil_expressions_take_no_longer),
          TEST(depth_is_bounded), TEST(characters_outside_ascii_match_literals_and_negated_sets),
          TEST(the_work_for_a_long_text_is_bounded), TEST(pauses_do_not_change_the_result),
          TEST(java_syntax_captures_the_preferred_match), TEST(java_syntax_has_its_own_limits))
