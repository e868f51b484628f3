#include "agent/admin/work.h"

#include "common/json.h"
#include "tests/lib/test.h"

/* The keys on the page that `with` asks for, with a '+' behind them when there is more. */
static const char *page(const char *with)
{
    struct work_item items[] = { { "b", NULL }, { "a", NULL }, { "d", NULL }, { "c", NULL } },
                     *found;
    json_t *asked = json_loads(with, 0, NULL);
    struct work w = { .with = asked, .found = json_object() };
    static char text[16];
    size_t n, at = 0;

    found = work_page(&w, items, 4, &n);
    for (size_t i = 0; i < n; i++)
        text[at++] = *found[i].key;
    if (n)
        assert_string_equal(json_get_text_or_empty(w.found, "last"), found[n - 1].key);
    if (json_is_true(json_object_get(w.found, "more")))
        text[at++] = '+';
    text[at] = '\0';
    json_decref(asked);
    json_decref(w.found);
    return text;
}

static void things_come_in_order_page_by_page(void **state)
{
    (void)state;
    assert_string_equal(page("{}"), "abcd");
    assert_string_equal(page("{\"max\": 2}"), "ab+");
    assert_string_equal(page("{\"max\": 2, \"after\": \"b\"}"), "cd");
    assert_string_equal(page("{\"max\": 2, \"after\": \"bb\"}"), "cd");
    assert_string_equal(page("{\"max\": -5, \"after\": \"d\"}"), "");
}

static void whatever_kafka_tells_is_good_json(void **state)
{
    static const struct {
        struct str bytes;
        const char *text;
    } cases[] = {
        { STR_LIT("a\0b"), "a\xef\xbf\xbd"
                           "b" },
        { STR_LIT("\xff\xfe"), "\xef\xbf\xbd\xef\xbf\xbd" },
        { STR_LIT("gr\xc3\xbc\xc3\x9f \xf0\x9f\x90\x98"), "gr\xc3\xbc\xc3\x9f \xf0\x9f\x90\x98" },
        { { NULL, 0 }, "" },
    };

    (void)state;
    for (unsigned i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_t *o = work_json(cases[i].bytes);

        assert_string_equal(json_string_value(o), cases[i].text);
        json_decref(o);
    }
}

TEST_MAIN(TEST(things_come_in_order_page_by_page), TEST(whatever_kafka_tells_is_good_json))
