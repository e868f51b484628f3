#include "api/replicator/bootstrap.h"

#include "common/buf.h"
#include "tests/lib/test.h"

static void check_parsed(const char *text, const char *expected)
{
    OWNED_BUF found = { 0 };
    struct endpoint *endpoints;
    size_t n;

    assert_ok(replicator_bootstrap_parse(text, &endpoints, &n, NULL));
    for (size_t i = 0; i < n; i++)
        buf_printf(&found, "<%s %u>", endpoints[i].host, endpoints[i].port);
    assert_string_equal(buf_text(&found), expected);
    replicator_bootstrap_free(endpoints, n);
}

static void check_refused(const char *text, const char *part)
{
    struct why reason;

    assert_int_equal(replicator_bootstrap_check(text, &reason), ERR_INVALID);
    if (!strstr(reason.text, part) || strstr(reason.text, "secret"))
        fail_msg("%s", reason.text);
}

static void lists_are_read_as_users_write_them(void **state)
{
    (void)state;
    check_parsed("a:1", "<a 1>");
    check_parsed("\xef\xbb\xbf b-1.Example.com:9092 ,\r\n\tmy_host:65535,,10.0.0.1:9094, ",
                 "<b-1.Example.com 9092><my_host 65535><10.0.0.1 9094>");
    check_parsed("SASL_SSL://a:1 plaintext://[::1]:2,[fd00::7]:3", "<a 1><::1 2><fd00::7 3>");
}

static void a_refusal_names_the_entry_and_the_rule(void **state)
{
    OWNED_BUF many = { 0 };

    (void)state;
    check_refused(" , ", "is empty");
    check_refused("a:1,b", "'b' has no port");
    check_refused("SSL://b", "has no port");
    check_refused("[::1]", "has no port");
    check_refused("a:", "port from 1 to 65535");
    check_refused("a:0", "port from 1 to 65535");
    check_refused("a:65536", "port from 1 to 65535");
    check_refused("a:+1", "port from 1 to 65535");
    check_refused("a:18446744073709551617", "port from 1 to 65535");
    check_refused("::1:9092", "in brackets");
    check_refused("a:1;b:2", "separate brokers with commas");
    check_refused("[a]:1", "no IPv6 address");
    check_refused(":1", "invalid host name");
    check_refused("a\033b:1", "'a?b:1' has an invalid host name");
    check_refused("user:secret@a:1", "'@'");
    for (int i = 0; i <= REPLICATOR_BOOTSTRAP_MAX; i++)
        buf_put_text(&many, "a:1,");
    check_refused(buf_text(&many), "more than 256");
}

TEST_MAIN(TEST(lists_are_read_as_users_write_them), TEST(a_refusal_names_the_entry_and_the_rule))
