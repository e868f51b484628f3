/* A director stores points without partitions in a directory. Each has one pack, which holds its metadata. */
#include "tests/lib/test.h"

#include "broker/backup/keeper.h"
#include "common/fs.h"
#include "common/mem.h"

struct fixture {
    char *dir;
    struct keeper k;
    struct why why;
};

static void open_fixture(struct fixture *f)
{
    OWNED_MEM char *endpoint = NULL;

    *f = (struct fixture){ .dir = test_dir() };
    endpoint = mem_printf("file://%s", f->dir);
    assert_ok(object_store_new(&(struct object_store_options){ .endpoint = endpoint }, &f->k.place.store,
                               &f->why));
    f->k.owner.cluster_id = "source";
    f->k.schedule = (struct schedule){ .retention_ms = 86400000, .interval_ms = 3600000, .round_ms = 10000 };
    f->k.may_keep = true;
}

static void close_fixture(struct fixture *f)
{
    keeper_done(&f->k);
    object_store_free(f->k.place.store);
    mem_free(f->dir);
}

static struct point_name name_point(int64_t number)
{
    return (struct point_name){ number, INT64_MAX / 4, 1 };
}

static void run_rounds(struct fixture *f, int n)
{
    for (; n > 0; n--) {
        struct point_name name = name_point(f->k.own.number + 1);
        struct point point = { .metadata = { name.number, 1, 0 } };
        OWNED_BUF pack = { 0 }, contents = { 0 };

        assert_ok(keeper_inspect(&f->k, &f->why));
        point_put(&point, &contents);
        assert_ok(point_store_pack(&f->k.place, &point.metadata, &pack, &f->why));
        assert_ok(point_store(&f->k.place, &name, &contents, &f->why));
        keeper_note_stored(&f->k, &name);
    }
}

static void clean_up(struct fixture *f)
{
    assert_ok(keeper_clean(&f->k, f->k.own.number, f->k.own.number, &f->why));
}

static bool has_pack(const struct fixture *f, int64_t number)
{
    struct remote_key key = pack_print_key(&f->k.place.store_id, &(struct pack_ref){ number, 1, 0 });
    OWNED_MEM char *path = mem_printf("%s/%s", f->dir, key.text);

    return fs_exists(path);
}

static void no_point_is_kept_that_was_stored_beside_an_earlier_release(void **state)
{
    struct fixture f;

    (void)state;
    open_fixture(&f);
    f.k.may_keep = false;
    run_rounds(&f, 3);
    f.k.may_keep = true;
    run_rounds(&f, 4);
    clean_up(&f);
    assert_int_equal(f.k.listing.n, 2);
    for (int64_t number = 1; number <= 7; number++)
        assert_int_equal(has_pack(&f, number), number == 4 || number == 7);
    run_rounds(&f, 2);
    clean_up(&f);
    assert_true(has_pack(&f, 4) && !has_pack(&f, 8));
    f.k.schedule.retention_ms = 0;
    clean_up(&f);
    assert_false(has_pack(&f, 4));
    close_fixture(&f);
}

static void a_damaged_marker_spares_everything_before_it(void **state)
{
    struct point_name kept = name_point(3);
    struct fixture f;
    struct tier_pin pin;

    (void)state;
    open_fixture(&f);
    f.k.schedule.retention_ms = 0;
    run_rounds(&f, 5);
    assert_ok(object_put_bytes(f.k.place.store, point_print_keep_key(&f.k.place.store_id, &kept).text,
                               slice_make("", 0), &f.why));
    clean_up(&f);
    assert_true(has_pack(&f, 1) && has_pack(&f, 3) && !has_pack(&f, 4));
    assert_true(point_history_needs_topic(&f.k.history, &(struct uuid){ { 9 } }, 77));
    assert_true(point_find_pin(f.k.history.v[0], &(struct uuid){ { 9 } }, 77, 5, &pin));
    assert_true(pin_overlaps(&pin, &(struct remote_segment){ .base = 100, .end = 200, .epoch = 50 }));
    close_fixture(&f);
}

static void only_the_owner_of_the_highest_fence_passes(void **state)
{
    const struct point_owner first = { 1, { { 1 } }, 2, "new" }, twin = { 1, { { 2 } }, 2, "new" };
    const struct point_owner next = { 2, { { 3 } }, 2, "next" };
    struct point_listing l = { 0 };
    struct fixture f;
    bool is_claimed;

    (void)state;
    open_fixture(&f);
    f.k.schedule.retention_ms = 0;
    run_rounds(&f, 2);
    assert_ok(point_claim_folder(&f.k.place, &first, &l, &f.why));
    assert_ok(point_claim_folder(&f.k.place, &first, &l, &f.why));
    assert_int_equal(point_claim_folder(&f.k.place, &twin, &l, &f.why), ERR_CONFLICT);
    assert_int_equal(keeper_inspect(&f.k, &f.why), ERR_CONFLICT);
    assert_int_equal(keeper_clean(&f.k, 2, 2, &f.why), ERR_CONFLICT);
    assert_true(has_pack(&f, 1));
    assert_ok(point_is_claimed_for(&f.k.place, &l, &twin, &is_claimed, &f.why));
    assert_true(is_claimed);
    assert_ok(point_is_claimed_for(&f.k.place, &l, &next, &is_claimed, &f.why));
    assert_false(is_claimed);
    assert_ok(point_claim_folder(&f.k.place, &next, &l, &f.why));
    assert_int_equal(point_claim_folder(&f.k.place, &first, &l, &f.why), ERR_CONFLICT);
    point_listing_done(&l);
    close_fixture(&f);
}

TEST_MAIN(TEST(no_point_is_kept_that_was_stored_beside_an_earlier_release),
          TEST(a_damaged_marker_spares_everything_before_it),
          TEST(only_the_owner_of_the_highest_fence_passes))
