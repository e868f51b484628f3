#include "broker/config/principal_rules.h"

#include "common/regex/regex.h"
#include "tests/lib/test.h"

static void check(const char *rules, const char *name, const char *wanted)
{
    OWNED(principal_rules) r = NULL;
    OWNED_MEM char *got = NULL;
    struct why reason;

    if (principal_rules_new(str_of(rules), &r, &reason))
        fail_msg("%s: %s", rules, reason.text);
    got = principal_rules_apply(r, name);
    if (wanted)
        assert_string_equal(got ? got : "(none)", wanted);
    else
        assert_null(got);
}

/* The examples of Kafka's documentation and of KIP-371, and what its own tests hold. */
static void names_are_mapped_as_kafka_maps_them(void **state)
{
    static const char *const all =
        "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,"
        "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,"
        "RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L,"
        "DEFAULT";

    (void)state;
    check(all, "CN=serviceuser,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown", "serviceuser");
    check(all, "CN=adminUser,OU=Admin,O=Unknown,L=Unknown,ST=Unknown,C=Unknown", "adminuser@admin");
    check(all, "cn=User.One,OU=x", "user.one");
    check(all, "OU=JavaSoft,O=Sun Microsystems,C=US", "OU=JavaSoft,O=Sun Microsystems,C=US");
    check("DEFAULT", "CN=a", "CN=a");
    check("RULE:^CN=([^,ADEFLTU,]+)(,.*|$)/$1/", "CN=duke,OU=x", "duke");
    check("RULE:^CN=([^,DEFAULT,]+)(,.*|$)/$1/, DEFAULT", "CN=DD,OU=x", "CN=DD,OU=x");
    check("RULE:^CN=(.*)$/$1/U", "CN=alice", "ALICE");
    check("RULE:^CN=(\\w+),.*$/svc\\/$1/", "CN=a,O=b", "svc/a");
    check("RULE:^CN=(.*?),OU=(.*)$/$1@$4/", "CN=a,OU=b", "a@$4");
    check("RULE:^CN=(.*?),OU=(.*)$/$12/", "CN=a,OU=b", "a2");
    check("RULE:^CN=(.*?),OU=(.*)$/$02/", "CN=a,OU=b", "b");
    check(" RULE:^X=(.*)$/$1/ , RULE:^CN=(.*)$/$1/ ", "CN=a", "a");
    check("RULE:^CN=(.*)$/$1/", "O=a", NULL);
    check("RULE:.*/x/", "CN=a", "xx"); /* replaceAll finds the empty end too */
}

static void refused(const char *rules, const char *why_not)
{
    OWNED(principal_rules) r = NULL;
    struct why reason;

    assert_int_equal(principal_rules_new(str_of(rules), &r, &reason), ERR_INVALID);
    if (!strstr(reason.text, why_not))
        fail_msg("%s: \"%s\" does not say %s", rules, reason.text, why_not);
}

static void what_is_no_rule_is_refused(void **state)
{
    (void)state;
    refused("default", "unmatched substring");
    refused("DEFAULT/L", "unmatched substring");
    refused("RULE:CN=(.*?)/$1", "RULE:pattern/replacement/[LU]");
    refused("RULE:CN=(.*?)/$1/LU", "unmatched substring");
    refused("RULE:(a/b/", "missing closing )");
    refused("RULE:(a)/$x/", "group reference");
    refused("RULE:a/$1/", "has none");
    refused("RULE:a)/b/", "unmatched closing )");
    refused("RULE:*a/b/", "quantifier");
    refused("RULE:[b-a]/b/", "range");
    refused("RULE:(?=a)/b/", "unsupported group type");
    refused("RULE:(((a{100}){100}){100})/b/", "too large");
}

static void matches(const char *pattern, const char *text, bool wanted)
{
    OWNED(regex) p = NULL;
    struct regex_groups m;
    struct why reason;

    assert_ok(regex_new_java(str_of(pattern), &p, &reason));
    if (regex_capture(p, str_of(text), 0, true, &m) != wanted)
        fail_msg("%s on %s", pattern, text);
}

static void patterns_match_whole_texts(void **state)
{
    (void)state;
    matches("a{2,4}", "aaa", true);
    matches("a{2,4}", "aaaaa", false);
    matches("a{0,2}b", "b", true);
    matches("a{2,}b", "aaaaab", true);
    matches("a{2,}b", "ab", false);
    matches("(?:ab|a|b)+?c", "ababc", true);
    matches("(a|b|c)*d?", "abcabcd", true);
    matches("(?i)cn=X", "CN=x", true);
    matches("\\Qa.b\\E", "axb", false);
    matches("[]a-c-]+", "a]-c", true);
    matches("[^,]+", "\xc3\xa4 b", true);
    matches("\\bfoo\\b.*", "foo bar", true);
    matches("(a*)*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac", false);
    matches("", "", true);
}

TEST_MAIN(TEST(names_are_mapped_as_kafka_maps_them), TEST(what_is_no_rule_is_refused),
          TEST(patterns_match_whole_texts))
