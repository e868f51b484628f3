#include "common/text.h"

#include <stdlib.h>

#include "tests/lib/test.h"

static void a_prefix_must_fit_in_the_text(void **state)
{
    (void)state;
    assert_true(text_has_prefix("abc", "ab"));
    assert_false(text_has_prefix("ab", "abc"));
    assert_true(str_has_prefix(str_of("abc"), "abc"));
    assert_false(str_has_prefix(str_of("abc"), "b"));
    assert_false(str_has_prefix(str_make("abc", 2), "abc"));
    assert_false(str_has_prefix(str_of(NULL), ""));
}

static void texts_sort_bytewise(void **state)
{
    const char *texts[] = { "b", "ab", "B" };

    (void)state;
    qsort((void *)texts, 3, sizeof(*texts), text_compare);
    assert_string_equal(texts[0], "B");
    assert_string_equal(texts[1], "ab");
    assert_string_equal(texts[2], "b");
}

static void a_suffix_must_fit_into_the_text(void **state)
{
    (void)state;
    assert_true(str_has_suffix(str_of("a.part"), ".part"));
    assert_true(str_has_suffix(str_of(".part"), ".part"));
    assert_false(str_has_suffix(str_of("part"), ".part"));
    assert_false(str_has_suffix(str_make("a.part", 5), ".part"));
    assert_false(str_has_suffix(str_of(NULL), ""));
}

TEST_MAIN(TEST(a_suffix_must_fit_into_the_text),
          TEST(a_prefix_must_fit_in_the_text), TEST(texts_sort_bytewise))
