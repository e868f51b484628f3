#include "controlplane/ha/fitness.h"

#include "controlplane/ha/attendance.h"
#include "tests/lib/test.h"

enum { DAY_MS = 86400000 };

static void only_a_minority_has_a_wrong_clock(void **state)
{
    struct fitness_clocks c = { .klammds = { DAY_MS, DAY_MS + 1000 }, .klammds_n = 2 };
    struct why reason;

    (void)state;
    assert_int_equal(fitness_check_clock(&c, 0, &reason), ERR_CONFLICT);
    assert_non_null(strstr(reason.text, "behind"));
    assert_ok(fitness_check_clock(&c, DAY_MS - FITNESS_CLOCK_MS + 1000, NULL));
    c.klammds_n = 1;
    assert_ok(fitness_check_clock(&c, 0, NULL)); /* a tie */
    c.etcds[0] = c.etcds[1] = c.etcds[2] = DAY_MS;
    c.etcds_n = 3;
    assert_int_equal(fitness_check_clock(&c, 0, NULL), ERR_CONFLICT);
    c.klammds[0] = 0;
    assert_ok(fitness_check_clock(&c, 0, NULL)); /* it is etcd's machines that are wrong */
    c.klammds_n = 0;
    assert_ok(fitness_check_clock(&c, 0, NULL));
    c.has_peers = true; /* it is the first to start */
    assert_int_equal(fitness_check_clock(&c, 0, NULL), ERR_CONFLICT);
    c.etcds[0] = 0;
    c.etcds_n = 2;
    assert_ok(fitness_check_clock(&c, 0, NULL));
}

static struct control make_control(void)
{
    return (struct control){
        .leader = "a",
        .members = { { .name = "a", .lease = 1 }, { .name = "b", .lease = 2 }, { .name = "c", .lease = 3 } },
        .members_n = 3,
    };
}

static void an_unreachable_klammd_yields_only_to_a_better_one(void **state)
{
    struct control c = make_control();

    (void)state;
    control_add_names(&c.members[1].unreachable, "a");
    assert_ok(fitness_check_reach(&c, "a", NULL));
    control_add_names(&c.members[2].unreachable, "a");
    control_add_names(&c.members[0].unreachable, "b c");
    assert_int_equal(fitness_check_reach(&c, "a", NULL), ERR_UNREACHABLE);
    assert_ok(fitness_check_reach(&c, "b", NULL));
    c.members[1].problem.text[0] = c.members[2].problem.text[0] = '!';
    assert_ok(fitness_check_reach(&c, "a", NULL));
    c.members[1].problem.text[0] = c.members[2].problem.text[0] = '\0';
    control_add_names(&c.members[1].unreachable, "c");
    control_add_names(&c.members[2].unreachable, "b");
    assert_ok(fitness_check_reach(&c, "a", NULL)); /* none reaches any other */
}

static void a_leader_yields_to_the_standby_that_more_agents_reach(void **state)
{
    struct control c = make_control();
    struct attendance a = { 0 };

    (void)state;
    attendance_note(&a, "passing", 0);
    attendance_note(&a, "restarted", 0);
    attendance_note(&a, "waiting", 50000);
    attendance_note(&a, "waiting", 70000);
    attendance_note(&a, "restarted", 70000);
    assert_int_equal(attendance_count(&a, 0, 70000), 2);
    c.members[2].waiting_agents = attendance_count(&a, 16000, 70000);
    assert_ptr_equal(fitness_find_preferred(&c, 0), &c.members[2]);
    assert_null(fitness_find_preferred(&c, 1));
    assert_int_equal(attendance_count(&a, 16000, 70001 + ATTENDANCE_GAP_MS), 0);
    attendance_done(&a);
}

static void the_cluster_with_the_data_is_kept(void **state)
{
    const struct etcd_sighting all[] = { { .cluster = 7 }, { 0 }, { .cluster = 3 }, { .cluster = 5 } };

    (void)state;
    assert_int_equal(fitness_choose_cluster(all, 4, 5, true), 5);
    assert_int_equal(fitness_choose_cluster(all, 4, 5, false), 7);
    assert_int_equal(fitness_choose_cluster(all, 4, 7, false), 3);
    assert_int_equal(fitness_choose_cluster(all, 4, 4, true), 5);
    assert_int_equal(fitness_choose_cluster(all + 1, 1, 4, false), 4);
}

TEST_MAIN(TEST(only_a_minority_has_a_wrong_clock), TEST(an_unreachable_klammd_yields_only_to_a_better_one),
          TEST(a_leader_yields_to_the_standby_that_more_agents_reach),
          TEST(the_cluster_with_the_data_is_kept))
