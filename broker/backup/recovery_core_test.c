#include "broker/backup/recovery_core.h"

#include "tests/lib/test.h"

static struct recovery_replica make_intact(int64_t end, int32_t epoch)
{
    return (struct recovery_replica){ .reach = { end, epoch }, .unfinished_epoch = -1 };
}

static void a_replica_keeps_its_log_only_if_the_store_has_no_more(void **state)
{
    const struct recovery_reach stored = { 100, 5 }, nothing = { 0, -1 };
    struct recovery_replica r = make_intact(100, 5);

    (void)state;
    assert_false(recovery_needs_download(&r, stored));
    r = make_intact(99, 5);
    assert_true(recovery_needs_download(&r, stored));
    r = make_intact(150, 4); /* a deposed leader's records were never committed */
    assert_true(recovery_needs_download(&r, stored));
    r = make_intact(0, -1);
    assert_true(recovery_needs_download(&r, stored));
    assert_false(recovery_needs_download(&r, nothing));
    r.was_emptied = true; /* clients may have seen records that the store lacks */
    assert_true(recovery_needs_download(&r, nothing));
}

static void an_interrupted_download_is_repeated(void **state)
{
    struct recovery_replica r = make_intact(100, 5);

    (void)state;
    r.unfinished_epoch = 7;
    assert_true(recovery_needs_download(&r, (struct recovery_reach){ 100, 5 }));
    assert_false(recovery_may_give_up(&r, 0, INT64_MAX, true));
    r.reach = (struct recovery_reach){ 200, 8 };
    assert_false(recovery_needs_download(&r, (struct recovery_reach){ 100, 5 }));
}

static void only_a_replica_with_its_files_leads_without_the_store(void **state)
{
    struct recovery_replica r = make_intact(100, 5);

    (void)state;
    assert_false(recovery_may_give_up(&r, 0, RECOVERY_PATIENCE_MS - 1, false));
    assert_true(recovery_may_give_up(&r, 0, RECOVERY_PATIENCE_MS, false));
    assert_true(recovery_may_give_up(&r, 0, 0, true));
    r = make_intact(0, -1);
    assert_true(recovery_may_give_up(&r, 0, INT64_MAX, false));
    assert_false(recovery_may_give_up(&r, 1, INT64_MAX, true));
    r.was_emptied = true;
    assert_false(recovery_may_give_up(&r, 0, INT64_MAX, true));
}

static void recoveries_from_one_position_share_no_offset(void **state)
{
    static const int64_t ends[] = { 0, 1, RECOVERY_SKIPPED_OFFSETS - 1, RECOVERY_SKIPPED_OFFSETS, 1LL << 50 };

    (void)state;
    for (size_t i = 0; i < sizeof(ends) / sizeof(*ends); i++) {
        int64_t used = ends[i];

        for (int32_t epoch = 3; epoch < 50; epoch++) {
            int64_t resume = recovery_choose_resume_offset(ends[i], 3, epoch);

            assert_true(resume >= used + RECOVERY_SKIPPED_OFFSETS);
            used = resume;
        }
    }
    assert_int_equal(recovery_choose_resume_offset(0, 3, 100005), recovery_choose_resume_offset(0, 3, 5));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replica_keeps_its_log_only_if_the_store_has_no_more),
        cmocka_unit_test(an_interrupted_download_is_repeated),
        cmocka_unit_test(only_a_replica_with_its_files_leads_without_the_store),
        cmocka_unit_test(recoveries_from_one_position_share_no_offset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
