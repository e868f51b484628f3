#include "controlplane/fleet/replicators/replicators.h"

#include "controlplane/fleet/tasks/history.h"
#include "controlplane/store/replicator.h"
#include "tests/lib/test.h"

/* Returns the number of new events. */
static size_t note_phase(struct replicator *r, int64_t now_ms, int id, const char *phase)
{
    json_auto_t *status = json_pack("{s:{s:i, s:s}}", "cutover", "id", id, "phase", phase);
    json_auto_t *events = json_array();

    replicators_note_cutover(&(struct task){ .owner = &r->owner }, status, now_ms, events);
    return json_array_size(events);
}

static void cutover_phases_are_limited_but_results_are_not(void **state)
{
    struct replicator r = { .owner = { .fleet = json_object() }, .cutover = json_pack("{s:i}", "id", 7) };

    (void)state;
    assert_int_equal(note_phase(&r, 1, 6, "READY"), 0);
    assert_int_equal(note_phase(&r, 1, 7, "WAITING_FOR_LAG"), 1);
    assert_int_equal(note_phase(&r, 2, 7, "VERIFYING"), 0);
    assert_int_equal(note_phase(&r, 3, 7, "READY"), 1);
    assert_int_equal(note_phase(&r, 3 + HISTORY_SETTLE_MS, 7, "READY"), 0);
    assert_int_equal(note_phase(&r, 4 + HISTORY_SETTLE_MS, 7, "WAITING_FOR_PRODUCERS"), 1);
    json_decref(r.owner.fleet);
    json_decref(r.cutover);
}

TEST_MAIN(TEST(cutover_phases_are_limited_but_results_are_not))
