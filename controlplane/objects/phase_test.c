#include "controlplane/objects/phase.h"

#include "tests/lib/test.h"

static void only_a_cluster_that_is_gone_and_owned_its_folder_loses_its_objects(void **state)
{
    (void)state;
    for (enum folder_phase p = FOLDER_CHECKING; p < FOLDER_DELETING; p++) {
        assert_int_not_equal(folder_choose_phase(p, FOLDER_CLUSTER_SERVING), FOLDER_DELETING);
        assert_int_equal(folder_choose_phase(p, FOLDER_CLUSTER_OTHER), p);
        assert_int_equal(folder_choose_phase(p, FOLDER_CLUSTER_GONE) == FOLDER_DELETING,
                         p == FOLDER_CHECKING || p == FOLDER_ACTIVE);
        assert_int_equal(folder_phase_parse(folder_phase_name(p)), p);
    }
    assert_int_equal(folder_phase_parse("of a later release"), FOLDER_KEPT);
}

static void a_restore_ends_when_its_cluster_serves(void **state)
{
    (void)state;
    assert_int_equal(folder_choose_phase(FOLDER_RESTORING, FOLDER_CLUSTER_SERVING), FOLDER_ACTIVE);
    assert_int_equal(folder_choose_phase(FOLDER_RESTORING, FOLDER_CLUSTER_GONE), FOLDER_KEPT);
    assert_false(folder_is_usable(FOLDER_CLAIMING));
    assert_false(folder_is_usable(FOLDER_SUPERSEDED));
}

static void sweeps_become_rare_and_end_after_a_day(void **state)
{
    int64_t age_ms = 0, pause_ms;
    int sweeps = 1;

    (void)state;
    for (; (pause_ms = folder_choose_sweep_pause_ms(age_ms)); sweeps++)
        age_ms += pause_ms;
    assert_true(age_ms >= FOLDER_SWEEP_END_MS);
    assert_in_range(sweeps, 10, 20);
    assert_int_equal(folder_choose_sweep_pause_ms(-1000000), FOLDER_SWEEP_MS_MIN);
}

TEST_MAIN(TEST(only_a_cluster_that_is_gone_and_owned_its_folder_loses_its_objects),
          TEST(a_restore_ends_when_its_cluster_serves), TEST(sweeps_become_rare_and_end_after_a_day))
