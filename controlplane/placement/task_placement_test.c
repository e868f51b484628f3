#include "controlplane/placement/task_placement.h"

#include "api/agent/tasks.h"
#include "common/mem.h"
#include "tests/lib/test.h"

enum { NEEDED = 512 << 20 };

static const char *choose_name(const struct task_candidate *nodes, size_t n)
{
    struct why reason;
    size_t chosen;

    assert_ok(task_placement_choose(task_kinds, nodes, n, NEEDED, &chosen, &reason));
    return nodes[chosen].name;
}

static void zone_then_spread_then_memory_then_name_decide(void **state)
{
    struct task_candidate nodes[] = { { .name = "b", .free_bytes = NEEDED },
                                      { .name = "a", .free_bytes = NEEDED } };

    (void)state;
    assert_string_equal(choose_name(nodes, 2), "a");
    nodes[0].free_bytes++;
    assert_string_equal(choose_name(nodes, 2), "b");
    nodes[0].tasks = 1;
    assert_string_equal(choose_name(nodes, 2), "a");
    nodes[1].siblings = 1;
    assert_string_equal(choose_name(nodes, 2), "b");
    nodes[0].siblings_in_zone = 1;
    assert_string_equal(choose_name(nodes, 2), "a");
    nodes[0].is_preferred = true;
    assert_string_equal(choose_name(nodes, 2), "b");
    nodes[0].excluded = "cordoned";
    assert_string_equal(choose_name(nodes, 2), "a");
}

static void a_refusal_gives_the_reason_for_each_node(void **state)
{
    const struct task_candidate nodes[] = {
        { .name = "a", .free_bytes = NEEDED, .excluded = "cordoned" },
        { .name = "b", .free_bytes = NEEDED - 1 },
        { .name = "c", .free_bytes = NEEDED, .tasks = AGENT_TASKS_MAX },
        { .name = "d", .free_bytes = -1 },
        { .name = "e" },
    };
    struct why reason;
    size_t chosen;

    (void)state;
    assert_int_equal(task_placement_choose(task_kinds, nodes, 5, NEEDED, &chosen, &reason), ERR_BUSY);
    assert_string_equal(reason.text, "No node can run the replicator: a is cordoned; b has less than 512 MiB "
                                     "of unreserved memory; c already runs 100 replicators; the other 2 "
                                     "cannot either.");
    assert_int_equal(task_placement_choose(task_kinds, nodes, 0, NEEDED, &chosen, &reason), ERR_BUSY);
    assert_string_equal(reason.text, "No node can run the replicator: no node has joined.");
}

TEST_MAIN(TEST(zone_then_spread_then_memory_then_name_decide), TEST(a_refusal_gives_the_reason_for_each_node))
