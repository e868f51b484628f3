#include "controlplane/fleet/tasks/lifecycle.h"

#include "tests/lib/test.h"

enum { HOUR_MS = 3600 * 1000 };

static struct lifecycle_view make_view(enum owner_state state)
{
    return (struct lifecycle_view){ .state = state, .has_spec = true, .host = HOST_IN_SERVICE,
                                    .assigned_ms = HOUR_MS, .in_touch_ms = HOUR_MS };
}

static enum lifecycle_move decide_move(const struct lifecycle_view *v)
{
    const char *reason;
    enum lifecycle_move move = lifecycle_decide_move(v, &reason);

    assert_int_equal(reason != NULL,
                     v->host != HOST_NONE && (move == LIFECYCLE_MOVE || move == LIFECYCLE_EVICT));
    return move;
}

static void only_a_creation_can_fail(void **state)
{
    struct lifecycle_view v = make_view(OWNER_CREATING);

    (void)state;
    v.troubled_ms = LIFECYCLE_CREATION_MS - 1;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_KEEP);
    v.troubled_ms++;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_FAIL);
    v.is_running = true;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_RUN);
    v = make_view(OWNER_CREATING);
    v.has_fatal_problem = true;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_FAIL);
    v.troubled_ms = HOUR_MS;
    for (v.state = OWNER_RUNNING; v.state < OWNER_STATES; v.state++)
        assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_KEEP);
}

static void an_update_waits_for_its_revision(void **state)
{
    struct lifecycle_view v = make_view(OWNER_UPDATING);

    (void)state;
    v.is_running = true;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_KEEP);
    v.has_revision = true;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_RUN);
}

static void a_deletion_waits_only_for_a_node_that_can_confirm_it(void **state)
{
    struct lifecycle_view v = make_view(OWNER_DELETING);

    (void)state;
    for (v.host = HOST_NONE; v.host <= HOST_INCAPABLE; v.host++) {
        bool waits = v.host == HOST_IN_SERVICE || v.host == HOST_DRAINING || v.host == HOST_IN_MAINTENANCE;

        assert_int_equal(lifecycle_decide_state(&v), waits ? LIFECYCLE_KEEP : LIFECYCLE_FORGET);
        assert_int_equal(decide_move(&v), LIFECYCLE_STAY);
    }
    v = make_view(OWNER_DELETING);
    v.is_stopped = true;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_FORGET);
    v = make_view(OWNER_DELETING);
    v.silent_ms = LIFECYCLE_SILENCE_MS;
    assert_int_equal(lifecycle_decide_state(&v), LIFECYCLE_FORGET);
}

static void the_state_of_the_node_decides_a_move(void **state)
{
    static const enum lifecycle_move expected[] = {
        [HOST_NONE] = LIFECYCLE_MOVE,     [HOST_IN_SERVICE] = LIFECYCLE_STAY,
        [HOST_DRAINING] = LIFECYCLE_MOVE, [HOST_IN_MAINTENANCE] = LIFECYCLE_MOVE,
        [HOST_REMOVED] = LIFECYCLE_EVICT, [HOST_INCAPABLE] = LIFECYCLE_EVICT,
    };
    struct lifecycle_view v = make_view(OWNER_RUNNING), failed = make_view(OWNER_FAILED);

    (void)state;
    for (v.host = HOST_NONE; v.host <= HOST_INCAPABLE; v.host++) {
        enum lifecycle_move without_process = v.host == HOST_NONE ? LIFECYCLE_STAY : LIFECYCLE_STOP;

        v.has_spec = true;
        assert_int_equal(decide_move(&v), expected[v.host]);
        v.has_spec = false;
        failed.host = v.host;
        assert_int_equal(decide_move(&v), without_process);
        assert_int_equal(decide_move(&failed), without_process);
    }
}

static void silence_counts_only_while_klammd_reaches_other_nodes(void **state)
{
    struct lifecycle_view v = make_view(OWNER_RUNNING);

    (void)state;
    v.silent_ms = LIFECYCLE_SILENCE_MS - 1;
    assert_int_equal(decide_move(&v), LIFECYCLE_STAY);
    v.silent_ms++;
    assert_int_equal(decide_move(&v), LIFECYCLE_MOVE);
    v.in_touch_ms = LIFECYCLE_SILENCE_MS - 1;
    v.failing_ms = HOUR_MS;
    assert_int_equal(decide_move(&v), LIFECYCLE_STAY);
    assert_true(lifecycle_is_cut_off(0, 0));
    assert_true(lifecycle_is_cut_off(1, 2));
    assert_false(lifecycle_is_cut_off(1, 1));
}

static void a_fenced_or_failing_process_is_replaced_after_a_delay(void **state)
{
    struct lifecycle_view v = make_view(OWNER_RUNNING);

    (void)state;
    v.is_superseded = true;
    assert_int_equal(decide_move(&v), LIFECYCLE_REASSIGN);
    v.assigned_ms = LIFECYCLE_REASSIGN_MS - 1;
    assert_int_equal(decide_move(&v), LIFECYCLE_STAY);
    v = make_view(OWNER_RUNNING);
    v.failing_ms = LIFECYCLE_FAILING_MS - 1;
    assert_int_equal(decide_move(&v), LIFECYCLE_STAY);
    v.failing_ms++;
    assert_int_equal(decide_move(&v), LIFECYCLE_MOVE);
}

TEST_MAIN(TEST(only_a_creation_can_fail), TEST(an_update_waits_for_its_revision),
          TEST(a_deletion_waits_only_for_a_node_that_can_confirm_it),
          TEST(the_state_of_the_node_decides_a_move),
          TEST(silence_counts_only_while_klammd_reaches_other_nodes),
          TEST(a_fenced_or_failing_process_is_replaced_after_a_delay))
