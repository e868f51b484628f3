#include "agent/network/ruleset.h"

#include <arpa/inet.h>

#include "agent/network/connections.h"
#include "common/mem.h"
#include "tests/lib/test.h"

#define PROCESS(address, port, sources)                                                                      \
    "{'cluster': 'c\\n; flush ruleset', 'address': '" address "', 'ports': [{'port': " #port                 \
    ", 'mskPort': 9094, 'sources': '" sources "'}]}"

/* Parses JSON that is written with single quotes. */
static json_t *load_json(const char *quoted)
{
    OWNED_MEM char *text = mem_strdup(quoted);
    json_t *value;

    for (char *p = strchr(text, '\''); p; p = strchr(p, '\''))
        *p = '"';
    value = json_loads(text, 0, NULL);
    assert_non_null(value);
    return value;
}

static json_t *load_policy(void)
{
    json_t *policy = load_json(
        "{'digest': 'd', 'sources': {'some': ['10.2.0.0/16', '10.2.3.4', 'fd00::/64'], 'none': [],"
        " 'all': ['0.0.0.0/0']}, 'processes': {"
        "'a': " PROCESS("10.0.0.5", 20002, "some") ", 'b': " PROCESS("10.0.0.5", 20018, "some")
        ", 'c': " PROCESS("fd01::5", 9094, "some") ", 'd': " PROCESS("10.0.0.6", 9094, "none")
        ", 'e': " PROCESS("10.0.0.7", 9094, "all") ", 'f': " PROCESS("fd01::7", 9094, "all") "}}");
    struct why reason;

    assert_ok(firewall_policy_check(policy, &reason));
    return policy;
}

static void each_family_drops_what_its_sources_do_not_allow(void **state)
{
    json_t *policy = load_policy();
    OWNED_BUF script = { 0 };

    (void)state;
    ruleset_write("t", policy, &script);
    assert_string_equal(
        strstr(buf_text(&script), "iif lo accept\n"),
        "iif lo accept\n"
        "add rule inet t input ip daddr . tcp dport { 10.0.0.5 . 20002, 10.0.0.5 . 20018 }"
        " ip saddr != { 10.2.0.0/16 } counter drop\n"
        "add rule inet t input ip daddr . tcp dport { 10.0.0.6 . 9094 } counter drop\n"
        "add rule inet t input ip6 daddr . tcp dport { fd01::5 . 9094 }"
        " ip6 saddr != { fd00::/64 } counter drop\n"
        "add rule inet t input ip6 daddr . tcp dport { fd01::7 . 9094 } counter drop\n");
    buf_clear(&script);
    ruleset_write("t", NULL, &script);
    assert_string_equal(buf_text(&script), "add table inet t\ndelete table inet t\n");
    json_decref(policy);
}

static void invalid_policies_are_refused(void **state)
{
    static const char *const cases[] = {
        "{'sources': {}, 'processes': {}}",
        "{'digest': 'd', 'sources': {'s': ['10.0.0.0/8 }']}, 'processes': {}}",
        "{'digest': 'd', 'sources': {'s': []}, 'processes': {'a': " PROCESS("10.0.0.0/8", 1, "s") "}}",
        "{'digest': 'd', 'sources': {'s': []}, 'processes': {'a': " PROCESS("10.0.0.1", 65536, "s") "}}",
        "{'digest': 'd', 'sources': {'s': []}, 'processes': {'a': " PROCESS("10.0.0.1", 1, "other") "}}",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *policy = load_json(cases[i]);
        struct why reason;

        assert_int_equal(firewall_policy_check(policy, &reason), ERR_INVALID);
        json_decref(policy);
    }
}

static bool is_a(void *ctx, const char *id)
{
    (void)ctx;
    return strcmp(id, "a") == 0;
}

static void an_active_process_that_klammd_omits_keeps_its_rules(void **state)
{
    json_t *previous = load_policy(), *next = load_json("{'digest': 'e', 'sources': {}, 'processes': {}}");
    json_t *merged = ruleset_merge(previous, next, is_a, NULL);
    struct why reason;

    (void)state;
    assert_ok(firewall_policy_check(merged, &reason));
    assert_int_equal(json_object_size(json_object_get(merged, "processes")), 1);
    assert_non_null(json_object_get(json_object_get(merged, "processes"), "a"));
    json_decref(previous);
    json_decref(next);
    json_decref(merged);
}

static void put_endpoint(const char *address, unsigned port, struct buf *table)
{
    uint32_t words[4];
    int n = strchr(address, ':') ? 4 : 1;

    assert_int_equal(inet_pton(n == 4 ? AF_INET6 : AF_INET, address, words), 1);
    buf_put_text(table, " ");
    for (int i = 0; i < n; i++)
        buf_printf(table, "%08X", words[i]);
    buf_printf(table, ":%04X", port);
}

static void put_socket(const char *local, unsigned port, const char *remote, int state, struct buf *table)
{
    buf_put_text(table, "   7:");
    put_endpoint(local, port, table);
    put_endpoint(remote, 40000, table);
    buf_printf(table, " %02X 00000000:00000000\n", state);
}

static void blocked_clients_are_listed_once(void **state)
{
    json_t *policy = load_policy(), *blocked;
    OWNED_BUF table = { 0 };

    (void)state;
    buf_put_text(&table, "  sl  local_address rem_address   st\n");
    put_socket("10.0.0.5", 20002, "10.3.0.1", 1, &table);
    put_socket("::ffff:10.0.0.5", 20018, "::ffff:10.3.0.1", 1, &table);
    put_socket("10.0.0.5", 20002, "10.2.0.1", 1, &table); /* allowed */
    put_socket("10.0.0.5", 20002, "10.0.0.5", 1, &table); /* local */
    put_socket("10.0.0.5", 20002, "10.3.0.2", 6, &table); /* closed */
    put_socket("10.0.0.5", 22, "10.3.0.3", 1, &table);
    put_socket("fd01::5", 9094, "fd00::9", 1, &table);
    put_socket("fd01::5", 9094, "fd02::9", 1, &table);
    blocked = connections_find_blocked_in(policy, buf_text(&table));
    assert_int_equal(json_array_size(blocked), 2);
    assert_string_equal(json_string_value(json_object_get(json_array_get(blocked, 0), "address")),
                        "10.3.0.1");
    assert_string_equal(json_string_value(json_object_get(json_array_get(blocked, 1), "address")), "fd02::9");
    json_decref(blocked);
    json_decref(policy);
}

TEST_MAIN(TEST(each_family_drops_what_its_sources_do_not_allow), TEST(invalid_policies_are_refused),
          TEST(an_active_process_that_klammd_omits_keeps_its_rules), TEST(blocked_clients_are_listed_once))
