#include "controlplane/objects/phase.h"

#include "tests/lib/test.h"

static enum folder_phase choose_after_deletion(enum folder_phase phase, enum folder_use use)
{
    return folder_choose_phase(phase, FOLDER_CLUSTER_GONE, use);
}

static void only_a_cluster_that_is_gone_and_owned_its_folder_loses_its_objects(void **state)
{
    (void)state;
    for (enum folder_phase p = FOLDER_CHECKING; p < FOLDER_DELETING; p++) {
        bool is_owner = p == FOLDER_CHECKING || p == FOLDER_ACTIVE;

        for (enum folder_use use = FOLDER_USE_ORDINARY; use <= FOLDER_USE_SOURCE; use++) {
            assert_int_not_equal(folder_choose_phase(p, FOLDER_CLUSTER_SERVING, use), FOLDER_DELETING);
            assert_int_equal(folder_choose_phase(p, FOLDER_CLUSTER_OTHER, use), p);
        }
        assert_int_equal(choose_after_deletion(p, FOLDER_USE_ORDINARY) == FOLDER_DELETING, is_owner);
        assert_int_equal(choose_after_deletion(p, FOLDER_USE_COPY) == FOLDER_DELETING, p <= FOLDER_RESTORING);
        assert_int_not_equal(choose_after_deletion(p, FOLDER_USE_SOURCE), FOLDER_DELETING);
        assert_int_equal(folder_phase_parse(folder_phase_name(p)), p);
    }
    assert_int_equal(folder_phase_parse("of a later release"), FOLDER_KEPT);
}

static void a_restore_ends_when_its_cluster_serves(void **state)
{
    (void)state;
    assert_int_equal(folder_choose_phase(FOLDER_RESTORING, FOLDER_CLUSTER_SERVING, FOLDER_USE_ORDINARY),
                     FOLDER_ACTIVE);
    assert_int_equal(choose_after_deletion(FOLDER_RESTORING, FOLDER_USE_ORDINARY), FOLDER_KEPT);
    assert_int_equal(choose_after_deletion(FOLDER_DOWNLOADING, FOLDER_USE_ORDINARY), FOLDER_FORGOTTEN);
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
