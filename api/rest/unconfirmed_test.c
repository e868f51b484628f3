#include "api/rest/unconfirmed.h"

#include "tests/lib/test.h"

static void a_long_list_is_cut_short_and_names_cannot_break_the_header(void **state)
{
    json_t *list = json_array();
    OWNED_BUF header = { 0 };
    OWNED_BUF lines = { 0 };

    (void)state;
    for (int i = 0; i < 1000; i++)
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s}", "clusterName", "orders", "process",
                                              "broker-1", "node", "a,\r\nb", "reason", "AGENT_DISCONNECTED"));
    unconfirmed_write_header(list, &header);
    json_decref(list);
    assert_true(header.n < UNCONFIRMED_HEADER_BYTES + 100);
    assert_null(strpbrk(buf_text(&header), "\r\n"));
    unconfirmed_explain_header(buf_text(&header), &lines);
    assert_non_null(strstr(buf_text(&lines), "  orders/broker-1 on node a???b: its agent is disconnected\n"));
    assert_non_null(strstr(buf_text(&lines), "  and 924 more\n"));
}

static void an_unknown_reason_is_still_reported(void **state)
{
    OWNED_BUF lines = { 0 };

    (void)state;
    unconfirmed_explain_header(" c/broker-2;reason=NEW;x=\033y,,\r\n", &lines);
    assert_string_equal(buf_text(&lines), "  c/broker-2 on node ?: it has not confirmed\n");
}

TEST_MAIN(TEST(a_long_list_is_cut_short_and_names_cannot_break_the_header),
          TEST(an_unknown_reason_is_still_reported))
