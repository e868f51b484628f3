#include "agent/supervise/relocation.h"

#include <string.h>

#include "tests/lib/test.h"

/* Addresses are single letters, and this lists those of the node. */
static const char *held;

static bool is_held(const char *address)
{
    return strstr(held, address);
}

static void a_process_follows_only_an_address_that_has_been_replaced(void **state)
{
    static const struct {
        const char *held, *node, *wanted, *launched;
        bool is_waiting;
        enum relocation_action expected;
    } cases[] = {
        { "a", "a", "a", "a", false, RELOCATION_NOTHING },
        { "", "a", "a", "a", false, RELOCATION_NOTHING },          /* the address is only missing */
        { "", "", "a", "a", false, RELOCATION_NOTHING },           /* and the agent is new */
        { "ab", "b", "a", "a", false, RELOCATION_NOTHING },        /* it is not its turn yet */
        { "ab", "b", "b", "a", false, RELOCATION_RESTART },        /* now it is */
        { "b", "b", "a", "a", false, RELOCATION_RESTART_QUICKLY }, /* klammd does not know yet */
        { "b", "b", "b", "a", false, RELOCATION_RESTART_QUICKLY },
        { "b", "b", "a", "b", false, RELOCATION_NOTHING }, /* klammd was restored from a backup */
        { "b", "b", "a", NULL, true, RELOCATION_NOTHING },
        { "b", "b", "b", NULL, true, RELOCATION_LAUNCH },
        { "ab", "b", "a", NULL, true, RELOCATION_LAUNCH },  /* the address has returned */
        { "b", "b", "b", NULL, false, RELOCATION_NOTHING }, /* it is down for another reason */
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct relocation_view v = { cases[i].node, cases[i].wanted, cases[i].launched, cases[i].is_waiting,
                                     is_held, false };

        held = cases[i].held;
        if (relocation_decide(&v) != cases[i].expected)
            fail_msg("case %zu: action %d", i, relocation_decide(&v));
    }
}

static void a_process_stops_when_its_fixed_address_is_superseded(void **state)
{
    struct relocation_view v = { "a", "a", "a", false, is_held, true };

    (void)state;
    held = "b";
    assert_int_equal(relocation_decide(&v), RELOCATION_RESTART_QUICKLY);
    held = "ab";
    assert_int_equal(relocation_decide(&v), RELOCATION_NOTHING);
}

TEST_MAIN(TEST(a_process_follows_only_an_address_that_has_been_replaced),
          TEST(a_process_stops_when_its_fixed_address_is_superseded))
