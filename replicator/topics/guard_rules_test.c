#include "replicator/topics/guard_rules.h"

#include "tests/lib/test.h"

/* `expected` has a character for each kind of change, which is at its ruling's index in `signs`. */
static void check_rulings(struct topic_facts f, enum own_records own_records, const char *expected)
{
    static const char signs[] = ".?wbo";
    char found[CHANGE_RISKY_ACLS + 2] = "";

    f.own_records = own_records;
    for (int kind = 0; kind <= CHANGE_RISKY_ACLS; kind++)
        found[kind] = signs[guard_judge_change(&f, (enum change_kind)kind)];
    assert_string_equal(found, expected);
}

static void a_copy_is_protected_once_it_has_records_of_its_own(void **state)
{
    struct topic_facts f = { .has_identical_names = true, .is_target_a_copy = true };

    (void)state;
    check_rulings(f, OWN_RECORDS_UNKNOWN, ".?.??");
    check_rulings(f, OWN_RECORDS_NONE, ".....");
    check_rulings(f, OWN_RECORDS_FOUND, ".o.oo");
    f.is_way_back = true;
    check_rulings(f, OWN_RECORDS_NONE, "ww...");
}

static void no_setting_returns_to_where_the_topic_began(void **state)
{
    struct topic_facts f = { .has_identical_names = true };

    (void)state;
    check_rulings(f, OWN_RECORDS_NONE, ".....");
    check_rulings(f, OWN_RECORDS_FOUND, ".oooo");
    f.is_source_a_copy = true;
    check_rulings(f, OWN_RECORDS_NONE, ".bbbb");
    f.is_way_back = f.is_target_a_copy = true;
    check_rulings(f, OWN_RECORDS_NONE, "wwbbb");
    check_rulings((struct topic_facts){ .is_source_a_copy = true }, OWN_RECORDS_FOUND, ".o.oo");
}

TEST_MAIN(TEST(a_copy_is_protected_once_it_has_records_of_its_own),
          TEST(no_setting_returns_to_where_the_topic_began))
