#include "controlplane/ha/election.h"

#include "tests/lib/test.h"

/* `a` leads; `b` and `c` are ready. */
static struct control make_control(void)
{
    return (struct control){
        .head = { .position = { 1, 10, 1 },
                  .term = 5,
                  .fence = 3,
                  .schema = 17,
                  .installation = "ours",
                  .config = "x" },
        .leader = "a",
        .leader_created = 3,
        .members = { { .name = "a", .agents_url = "url-a", .config = "x", .schema = 17, .lease = 1 },
                     { .name = "b",
                       .agents_url = "url-b",
                       .config = "x",
                       .schema = 17,
                       .lease = 2,
                       .point.sequence = 8 },
                     { .name = "c",
                       .agents_url = "url-c",
                       .config = "x",
                       .schema = 18,
                       .lease = 3,
                       .point.sequence = 9 } },
        .members_n = 3,
    };
}

static void only_data_that_it_understands_is_copied(void **state)
{
    struct control c = make_control();

    (void)state;
    assert_ok(election_check_data(&c.head, "ours", 17, NULL));
    assert_ok(election_check_data(&c.head, "ours", 18, NULL));
    assert_int_equal(election_check_data(&c.head, "ours", 16, NULL), ERR_UNSUPPORTED);
    assert_int_equal(election_check_data(&c.head, "theirs", 17, NULL), ERR_CONFLICT);
    assert_int_equal(election_check_data(&(struct control_head){ 0 }, "ours", 17, NULL), ERR_NOT_FOUND);
    c.head.is_retired = true;
    assert_int_equal(election_check_data(&c.head, "ours", 17, NULL), ERR_CONFLICT);
}

static void a_newer_leader_locks_older_klammds_out(void **state)
{
    struct control c = make_control();
    struct control_head head;

    (void)state;
    c.leader_created = 20;
    head = election_take_over(&c, &c.members[2]);
    assert_int_equal(head.term, 6);
    assert_int_equal(head.fence, 20);
    assert_int_equal(head.position.sequence, 10);
    assert_int_equal(election_check_data(&head, "ours", 17, NULL), ERR_UNSUPPORTED);
}

static void a_new_configuration_needs_a_majority(void **state)
{
    struct control c = make_control();

    (void)state;
    c.members[1].config[0] = 'y';
    assert_int_equal(election_check_config(&c, &c.members[1], NULL), ERR_CONFLICT);
    c.members[2].config[0] = 'y';
    assert_ok(election_check_config(&c, &c.members[1], NULL));
    assert_ok(election_check_config(&c, &c.members[0], NULL));
    c.members_n = 2;
    assert_int_equal(election_check_config(&c, &c.members[1], NULL), ERR_CONFLICT);
}

static void a_name_belongs_to_one_running_klammd(void **state)
{
    struct control c = make_control();
    const struct control_member other = { .name = "b", .agents_url = "elsewhere" };

    (void)state;
    assert_ok(election_check_name(&c, &c.members[1], NULL));
    assert_int_equal(election_check_name(&c, &other, NULL), ERR_EXISTS);
    c.members[1].lease = 0;
    assert_ok(election_check_name(&c, &other, NULL));
    c.members_n = CONTROL_MEMBERS_MAX;
    assert_int_equal(election_check_name(&c, &(struct control_member){ .name = "d" }, NULL), ERR_TOO_LARGE);
}

static void a_handover_is_reserved_for_a_successor_that_runs(void **state)
{
    struct control c = make_control();
    const struct control_member *chosen;

    (void)state;
    assert_ok(election_choose_successor(&c, NULL, &chosen, NULL));
    assert_string_equal(chosen->name, "c");
    c.members[2].problem.text[0] = '!';
    assert_int_equal(election_choose_successor(&c, "c", &chosen, NULL), ERR_CONFLICT);
    assert_int_equal(election_choose_successor(&c, "d", &chosen, NULL), ERR_NOT_FOUND);
    assert_ok(election_choose_successor(&c, NULL, &chosen, NULL));
    assert_string_equal(chosen->name, "b");

    assert_false(election_should_campaign(&c, "b"));
    c.leader[0] = '\0';
    c.successor[0] = 'b';
    assert_true(election_should_campaign(&c, "b"));
    assert_false(election_should_campaign(&c, "a"));
    c.members[1].problem.text[0] = '!';
    assert_true(election_should_campaign(&c, "a"));
    c.members[1] = (struct control_member){ .name = "b" };
    assert_true(election_should_campaign(&c, "a"));
}

static void witnesses_get_time_unless_none_can_exist(void **state)
{
    struct control c = make_control();

    (void)state;
    assert_true(election_get_delay_ms(&c, "b", 1000) > election_get_delay_ms(&c, "b", 0));
    assert_true(election_get_delay_ms(&c, "b", 0) > 0);
    c.successor[0] = 'b';
    assert_int_equal(election_get_delay_ms(&c, "b", 0), 0);
    c.members_n = 1;
    assert_int_equal(election_get_delay_ms(&c, "a", 0), 0);
    assert_true(election_get_delay_ms(&c, "new", 0) > 0);
}

static void a_removed_klammd_is_known_by_its_id(void **state)
{
    struct control c = make_control();

    (void)state;
    control_add_names(&c.removed, "1f b");
    assert_true(election_was_removed(&c, &(struct control_member){ .name = "renamed", .id = "1f" }));
    assert_false(election_was_removed(&c, &(struct control_member){ .name = "renamed", .id = "1" }));
    assert_false(election_was_removed(&c, &(struct control_member){ .name = "b", .id = "b" }));
    c.members[1].id[0] = '2'; /* its replacement */
    assert_true(election_was_removed(&c, &(struct control_member){ .name = "b", .id = "b" }));
    for (int i = 0; i < 200; i++) {
        OWNED_MEM char *id = mem_printf("id%d", i);

        control_add_names(&c.removed, id);
    }
    assert_true(control_has_name(&c.removed, str_of("id199")));
    assert_false(control_has_name(&c.removed, str_of("1f")));
}

static void requests_wait_only_while_a_leader_is_to_be_expected(void **state)
{
    struct election_state s = { .has_other_leader = true, .read_ms = 1000, .led_ms = 1000, .lease_ms = 3000 };

    (void)state;
    assert_int_equal(election_route(&s, 3999), ROUTE_FORWARD);
    assert_int_equal(election_route(&s, 4000), ROUTE_STRANDED);
    s.has_other_leader = false;
    s.read_ms = 6900;
    assert_int_equal(election_route(&s, 6999), ROUTE_WAIT);
    assert_int_equal(election_route(&s, 7000), ROUTE_STRANDED);
    s.is_serving = true;
    assert_int_equal(election_route(&s, 100000), ROUTE_SERVE);
}

TEST_MAIN(TEST(only_data_that_it_understands_is_copied), TEST(a_newer_leader_locks_older_klammds_out),
          TEST(a_new_configuration_needs_a_majority), TEST(a_name_belongs_to_one_running_klammd),
          TEST(a_handover_is_reserved_for_a_successor_that_runs),
          TEST(witnesses_get_time_unless_none_can_exist), TEST(a_removed_klammd_is_known_by_its_id),
          TEST(requests_wait_only_while_a_leader_is_to_be_expected))
