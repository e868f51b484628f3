#include "tests/lib/test.h"

#include "broker/replica/joining.h"

static void an_added_replica_pauses_once_when_it_has_caught_up(void **state)
{
    enum joining j = joining_after_metadata(JOINING_NONE, true);

    (void)state;
    j = joining_after_response(j, 99, 100);
    assert_int_equal(joining_before_fetch(j, 99, 0), JOINING_COPYING);
    j = joining_after_metadata(joining_after_response(j, 100, 100), true);
    assert_int_equal(joining_before_fetch(j, 100, 99), JOINING_FLUSHING);
    j = joining_after_metadata(joining_before_fetch(j, 100, 100), true);
    j = joining_after_response(j, 120, 120);
    assert_int_equal(joining_before_fetch(j, 120, 100), JOINING_FLUSHED);
    assert_int_equal(joining_after_metadata(j, false), JOINING_NONE);
}

static void other_followers_never_pause(void **state)
{
    enum joining j = joining_after_response(joining_after_metadata(JOINING_NONE, false), 100, 100);

    (void)state;
    assert_int_equal(joining_before_fetch(j, 100, 0), JOINING_NONE);
}

TEST_MAIN(TEST(an_added_replica_pauses_once_when_it_has_caught_up), TEST(other_followers_never_pause))
