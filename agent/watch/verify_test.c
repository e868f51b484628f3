#include "agent/watch/verify.h"

#include <string.h>

#include "tests/lib/test.h"

enum { PID = 7, SIGNAL_MS = 5000 };

struct fixture {
    struct verify v;
    struct verify_view view;
    json_t *status;
};

static void set_pass(struct fixture *f, int started_ms, bool running, int damaged, int repairs)
{
    json_object_update_new(f->status, json_pack("{s{si sb si si} s{si si si} si}", "verification",
                                                "startedMs", started_ms, "running", running, "bytesDone", 10,
                                                "bytesTotal", 10, "problemCounts", "damaged", damaged,
                                                "offline", 0, "differs", 0, "repairCount", repairs));
}

/* The broker has finished an earlier verification, with three repairs. */
static void set_up(struct fixture *f)
{
    *f = (struct fixture){ .status = json_pack("{ss si}", "incarnation", "first", "timeMs", 1) };
    f->view = (struct verify_view){ PID, true, true, f->status, 0, SIGNAL_MS };
    set_pass(f, SIGNAL_MS - 1, false, 0, 3);
    verify_begin(&f->v, &(struct verify_progress){ .id = 1 }, 0);
}

static void expect_after(struct fixture *f, int64_t ms, enum verify_state expected)
{
    f->view.mono_ms += ms;
    assert_false(verify_step(&f->v, &f->view));
    assert_int_equal(f->v.progress.state, expected);
}

static void tear_down(struct fixture *f, const char *reason)
{
    assert_non_null(strstr(f->v.progress.reason, reason));
    verify_progress_done(&f->v.progress);
    json_decref(f->status);
}

static void an_earlier_verification_is_not_taken_for_this_one(void **state)
{
    struct fixture f;

    (void)state;
    set_up(&f);
    assert_true(verify_step(&f.v, &f.view));
    expect_after(&f, 1, VERIFY_RUNNING);
    set_pass(&f, SIGNAL_MS, false, 0, 5);
    expect_after(&f, 1, VERIFY_FINISHED);
    assert_int_equal(f.v.progress.repairs, 2);
    tear_down(&f, "");
}

static void a_broker_that_the_signal_would_end_is_not_signalled(void **state)
{
    struct fixture f;

    (void)state;
    set_up(&f);
    f.view.accepts_signal = false;
    expect_after(&f, 0, VERIFY_UNKNOWN);
    tear_down(&f, "older release");
}

static void a_broker_without_its_own_status_is_not_signalled(void **state)
{
    struct fixture f;

    (void)state;
    set_up(&f);
    f.view.status = NULL;
    expect_after(&f, VERIFY_START_MS - 1, VERIFY_WAITING);
    expect_after(&f, 1, VERIFY_UNKNOWN);
    tear_down(&f, "no status file");
}

static void a_restart_with_the_same_pid_is_noticed(void **state)
{
    struct fixture f;

    (void)state;
    set_up(&f);
    assert_true(verify_step(&f.v, &f.view));
    set_pass(&f, SIGNAL_MS, false, 0, 0);
    json_object_set_new(f.status, "incarnation", json_string("second"));
    expect_after(&f, 1, VERIFY_UNKNOWN);
    tear_down(&f, "restarted");
}

static void a_silent_or_stalled_broker_is_unknown(void **state)
{
    struct fixture f;

    (void)state;
    for (int is_stalled = 0; is_stalled < 2; is_stalled++) {
        set_up(&f);
        assert_true(verify_step(&f.v, &f.view));
        set_pass(&f, SIGNAL_MS, true, 0, 3);
        expect_after(&f, 1, VERIFY_RUNNING);
        json_object_set_new(f.status, "timeMs", json_integer(1 + is_stalled));
        expect_after(&f, is_stalled ? VERIFY_STALLED_MS : VERIFY_SILENT_MS, VERIFY_UNKNOWN);
        tear_down(&f, is_stalled ? "no progress" : "stopped reporting");
    }
}

static void damage_is_reported_after_time_for_its_repair(void **state)
{
    struct fixture f;

    (void)state;
    set_up(&f);
    assert_true(verify_step(&f.v, &f.view));
    set_pass(&f, SIGNAL_MS, false, 1, 3);
    expect_after(&f, 1, VERIFY_RUNNING);
    expect_after(&f, VERIFY_SETTLE_MS, VERIFY_FINISHED);
    assert_int_equal(replica_problems_count(f.v.progress.problems, PROBLEM_DAMAGED), 1);
    tear_down(&f, "");
}

TEST_MAIN(TEST(an_earlier_verification_is_not_taken_for_this_one),
          TEST(a_broker_that_the_signal_would_end_is_not_signalled),
          TEST(a_broker_without_its_own_status_is_not_signalled),
          TEST(a_restart_with_the_same_pid_is_noticed),
          TEST(a_silent_or_stalled_broker_is_unknown), TEST(damage_is_reported_after_time_for_its_repair))
