#include "controlplane/fleet/tasks/process_view.h"

#include "tests/lib/test.h"

static const struct task task = { .generation = 5, .revision = 9 };

/* A generation of 0 leaves the status out. */
static void report_running(struct process_view *v, int status_generation, int64_t restarts, int64_t now_ms)
{
    struct seen_task seen = { .state = TASK_PROCESS_RUNNING, .generation = 5, .revision = 9,
                              .restarts = restarts };

    if (status_generation)
        seen.status = json_pack("{s:i, s:i}", "generation", status_generation, "revision", 9);
    process_view_take_report(v, &task, &seen, now_ms, now_ms);
    json_decref(seen.status);
}

static void only_a_recent_status_of_the_assigned_generation_is_current(void **state)
{
    struct process_view v = { 0 };

    (void)state;
    report_running(&v, 4, 0, 1000);
    assert_false(process_view_has_current_status(&v, 1000));
    report_running(&v, 5, 0, 1000);
    report_running(&v, 0, 0, 2000);
    assert_true(process_view_has_current_status(&v, 999 + TASK_STATUS_FRESH_MS));
    assert_false(process_view_has_current_status(&v, 1000 + TASK_STATUS_FRESH_MS));
    assert_int_equal(v.newest, 0);
    report_running(&v, 70, 0, 2000);
    assert_int_equal(v.newest, 70);
    process_view_take_report(&v, &task, NULL, 2000, 2000);
    assert_false(process_view_has_current_status(&v, 2000));
    process_view_reset(&v);
}

static void only_recent_restarts_make_a_crash_loop(void **state)
{
    struct process_view v = { 0 };

    (void)state;
    report_running(&v, 5, 100, 1000); /* these restarts precede klammd's start */
    report_running(&v, 5, 102, 2000);
    assert_false(process_view_is_crashing(&v, 2000));
    report_running(&v, 5, 103, 3000);
    assert_true(process_view_is_crashing(&v, 3000));
    assert_false(process_view_is_crashing(&v, 2000 + PROCESS_VIEW_CRASH_WINDOW_MS));
    process_view_reset(&v);
}

TEST_MAIN(TEST(only_a_recent_status_of_the_assigned_generation_is_current),
          TEST(only_recent_restarts_make_a_crash_loop))
