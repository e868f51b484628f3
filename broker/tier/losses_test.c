#include "broker/tier/losses.h"

#include "tests/lib/test.h"

/* Five objects of 10 offsets each. The replica has the records from 40 on. */
struct fixture {
    struct epochs epochs;
    struct catalog objects;
    struct losses losses;
    struct loss_view view;
};

static struct remote_segment make_object(int64_t base, int64_t end, uint64_t nonce)
{
    return (struct remote_segment){ .base = base, .end = end, .nonce = nonce, .epoch = 1, .writer_epoch = 1 };
}

static struct catalog list_objects(unsigned absent_mask)
{
    struct catalog c = { 0 };

    for (int64_t i = 0; i < 5; i++) {
        struct remote_segment s = make_object(10 * i, 10 * i + 10, (uint64_t)i);

        if (!(absent_mask >> i & 1))
            catalog_push(&c, &s);
    }
    return c;
}

static void set_up(struct fixture *f)
{
    *f = (struct fixture){ .objects = list_objects(0) };
    (void)epochs_assign(&f->epochs, 1, 0);
    f->view = (struct loss_view){ &f->objects, { &f->epochs, 50 }, .local_start = 40 };
}

static void tear_down(struct fixture *f)
{
    epochs_done(&f->epochs);
    catalog_done(&f->objects);
    losses_done(&f->losses);
}

/* Returns whether an object has vanished. */
static bool apply_listing(struct fixture *f, struct catalog listed)
{
    bool has_vanished = losses_compare_listing(&f->losses, &f->view, &listed) != NULL;

    catalog_replace(&f->objects, -1, &listed);
    return has_vanished;
}

static void a_gap_is_new_once_and_ends_when_it_expires_or_its_object_returns(void **state)
{
    struct fixture f;

    (void)state;
    set_up(&f);
    assert_false(apply_listing(&f, list_objects(0)));
    assert_null(losses_find_gaps(&f.losses, &f.view));
    assert_true(apply_listing(&f, list_objects(1 | 8 | 16)));
    assert_int_equal(losses_find_gaps(&f.losses, &f.view)->end, 10);
    assert_int_equal(f.losses.gaps.n, 2);
    assert_int_equal(f.losses.gaps.v[1].end, 40);
    assert_int_equal(losses_find_vanished(&f.losses, &f.losses.gaps.v[1])->nonce, 3);
    f.view.start = 5;
    assert_null(losses_find_gaps(&f.losses, &f.view));
    f.view.start = 10;
    assert_null(losses_find_gaps(&f.losses, &f.view));
    assert_int_equal(f.losses.gaps.n, 1);
    assert_false(apply_listing(&f, list_objects(1)));
    assert_null(losses_find_gaps(&f.losses, &f.view));
    assert_int_equal(f.losses.gaps.n, 0);
    tear_down(&f);
}

static void an_object_that_is_replaced_expired_or_invalid_is_no_loss(void **state)
{
    struct remote_segment replacement = make_object(20, 30, 99), deposed = make_object(30, 35, 98);
    struct catalog listed = list_objects(1 | 4);
    struct fixture f;

    (void)state;
    set_up(&f);
    deposed.epoch = 0;
    catalog_insert(&f.objects, &deposed);
    assert_false(losses_is_needed(&f.view, &deposed));
    for (size_t i = 0; i < 3; i++)
        assert_true(losses_add_damaged(&f.losses, &f.objects.v[i]));
    assert_false(losses_add_damaged(&f.losses, &f.objects.v[1]));
    f.view.start = 10;
    catalog_insert(&listed, &replacement);
    assert_false(apply_listing(&f, listed));
    losses_prune_damaged(&f.losses, &f.view);
    assert_int_equal(f.losses.damaged.n, 1);
    assert_int_equal(f.losses.damaged.v[0].base, 10);
    tear_down(&f);
}

static void a_copy_needs_only_its_newest_objects(void **state)
{
    struct remote_segment rewritten = make_object(0, 15, 99);
    struct fixture f;

    (void)state;
    set_up(&f);
    f.view.is_copy = true;
    rewritten.max_timestamp = 1;
    catalog_insert(&f.objects, &rewritten);
    assert_false(losses_is_needed(&f.view, &f.objects.v[0]));
    assert_true(losses_is_needed(&f.view, &f.objects.v[1]));
    assert_true(losses_is_needed(&f.view, &f.objects.v[2]));
    tear_down(&f);
}

static void each_object_is_due_once_in_any_period_and_the_reads_are_spread(void **state)
{
    enum { PERIOD_MS = 1000000, STEPS = 10, OBJECTS = 1000, STEP_MS = PERIOD_MS / STEPS };
    const int64_t first_ms = INT64_C(1800000123456);
    int due_n[STEPS] = { 0 };

    (void)state;
    for (uint64_t i = 0; i < OBJECTS; i++) {
        struct remote_segment s = make_object(0, 1, i * UINT64_C(0x9e3779b97f4a7c15));
        int times = 0;

        for (int64_t k = 0; k < STEPS; k++) {
            bool is_due = losses_is_due(&s, PERIOD_MS, first_ms + k * STEP_MS, first_ms + (k + 1) * STEP_MS);

            times += is_due;
            due_n[k] += is_due;
        }
        assert_int_equal(times, 1);
        assert_true(losses_is_due(&s, PERIOD_MS, first_ms, first_ms + 3 * (int64_t)PERIOD_MS));
    }
    for (int k = 0; k < STEPS; k++)
        assert_in_range(due_n[k], 90, 110);
}

TEST_MAIN(TEST(a_gap_is_new_once_and_ends_when_it_expires_or_its_object_returns),
          TEST(an_object_that_is_replaced_expired_or_invalid_is_no_loss),
          TEST(a_copy_needs_only_its_newest_objects),
          TEST(each_object_is_due_once_in_any_period_and_the_reads_are_spread))
