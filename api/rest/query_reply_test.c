#include "tests/lib/test.h"

#include <string.h>

#include "api/rest/query_reply.h"

static json_t *read_text(const char *xml)
{
    return query_reply_read(slice_make(xml, strlen(xml)));
}

static void only_leaves_are_returned_and_their_text_is_unescaped(void **state)
{
    json_auto_t *found = read_text("<R> <Error> <Code>a&amp;b</Code> <Message/> </Error> </R>");
    json_auto_t *expected = json_pack("{s:s, s:s}", "Code", "a&b", "Message", "");

    (void)state;
    assert_true(json_equal(found, expected));
}

static void malformed_xml_and_dtds_are_refused(void **state)
{
    (void)state;
    assert_null(read_text("Bad Gateway"));
    assert_null(read_text("<R><Code>a</Code>"));
    assert_null(read_text("<!DOCTYPE R [<!ENTITY a \"b\">]><R>&a;</R>"));
}

TEST_MAIN(TEST(only_leaves_are_returned_and_their_text_is_unescaped),
          TEST(malformed_xml_and_dtds_are_refused))
