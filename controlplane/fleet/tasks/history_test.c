#include "controlplane/fleet/tasks/history.h"

#include "common/json.h"
#include "tests/lib/test.h"

struct world {
    struct task_owner owner;
    struct task_history history;
    json_t *events;
    int64_t now_ms;
};

static void open_world(struct world *w)
{
    *w = (struct world){ .owner = { .fleet = json_object() }, .events = json_array(), .now_ms = 1 };
}

static void close_world(struct world *w)
{
    task_history_done(&w->history);
    json_decref(w->owner.fleet);
    json_decref(w->events);
}

static json_t *make_status(const char *state, int listed, int count)
{
    json_t *problems = json_array();

    for (int i = 0; i < listed; i++)
        json_array_append_new(problems, json_pack("{s:s, s:s, s:s, s:i}", "code", "Gap", "message", "A gap.",
                                                  "topic", "orders", "partition", i));
    return json_pack("{s:s, s:o, s:i}", "state", state, "problems", problems, "problemCount", count);
}

/* Takes over `status`, and returns the number of new events. */
static size_t advance_world(struct world *w, int64_t ms, const struct trouble *own, json_t *status)
{
    json_array_clear(w->events);
    w->now_ms += ms;
    task_history_note_problems(&w->history, &w->owner, own, status, w->now_ms, w->events);
    json_decref(status);
    return json_array_size(w->events);
}

static void a_flapping_problem_is_recorded_once(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    assert_int_equal(advance_world(&w, 0, NULL, make_status("RUNNING", 1, 1)), 1);
    assert_string_equal(json_get_text_or_empty(json_array_get(w.events, 0), "message"), "Gap: A gap.");
    for (int i = 0; i < 20; i++)
        assert_int_equal(advance_world(&w, 1000, NULL, make_status("RUNNING", i % 2, i % 2)), 0);
    task_history_done(&w.history); /* klammd restarts */
    assert_int_equal(advance_world(&w, 1000, NULL, make_status("RUNNING", 1, 1)), 0);
    assert_int_equal(advance_world(&w, 1000, NULL, make_status("RUNNING", 0, 0)), 0);
    assert_int_equal(advance_world(&w, HISTORY_SETTLE_MS, NULL, make_status("RUNNING", 0, 0)), 1);
    assert_string_equal(json_get_text_or_empty(json_array_get(w.events, 0), "message"),
                        "The problem Gap of partition 0 of topic orders has ended.");
    close_world(&w);
}

static void an_incomplete_status_clears_only_the_findings_of_klammd(void **state)
{
    const struct trouble own = { TROUBLE_NO_NODE, { "No node." } };
    struct world w;

    (void)state;
    open_world(&w);
    assert_int_equal(advance_world(&w, 0, &own, make_status("RUNNING", 200, 900)), HISTORY_PER_CODE_MAX + 1);
    assert_int_equal(advance_world(&w, 0, NULL, NULL), 0);
    assert_int_equal(advance_world(&w, HISTORY_SETTLE_MS, NULL, NULL), 1);
    for (int i = 0; i < 2; i++)
        assert_int_equal(advance_world(&w, HISTORY_SETTLE_MS, NULL, make_status("STARTING", 0, 0)), 0);
    for (int i = 0; i < 2; i++)
        assert_int_equal(advance_world(&w, HISTORY_SETTLE_MS, NULL, make_status("RUNNING", 1, 900)), 0);
    close_world(&w);
}

TEST_MAIN(TEST(a_flapping_problem_is_recorded_once),
          TEST(an_incomplete_status_clears_only_the_findings_of_klammd))
