/* A leader writes, compacts and copies a log while uploads fail and leaders change. After every event, the
 * newest restore point and the kept ones must yield the values that the log had at their ends. A record is
 * 64 KiB. */
#include "tests/lib/test.h"

#include "broker/tier/copy_core.h"
#include "common/mem.h"
#include "common/rng.h"

enum { OFFSETS = 500, KEYS = 6, OBJECTS = 4000, RECORD_BYTES = 64 << 10, SEEDS = 150, KEPT = 3 };

struct point {
    struct tier_pin pin;
    int64_t end;
    bool packed[OFFSETS];
};

struct world {
    struct rng rng;
    uint8_t keys[OFFSETS];
    bool is_tombstone[OFFSETS], is_present[OFFSETS];
    int64_t start, end, active_base, cleaned;
    int32_t epoch;
    struct epochs epochs;
    struct tier_core known;
    struct copy_core core;
    struct catalog store;
    bool contents[OBJECTS][OFFSETS]; /* by nonce */
    uint64_t objects_n;
    struct copy_view point_view;
    int64_t restorable_start;
    struct point newest, kept[KEPT];
    struct tier_pin pins[KEPT];
    size_t kept_n;
};

static int64_t rewrites_n;

static int64_t choose(struct world *w, int64_t n)
{
    return (int64_t)rng_below(&w->rng, (uint64_t)n);
}

static struct tier_view make_view(const struct world *w)
{
    struct tier_view v = { .leads = true, .leader_epoch = w->epoch, .lineage = { &w->epochs, w->end },
                           .start = w->start, .sealed_end = w->end, .may_upload = true, .may_delete = true,
                           .restorable_start = w->restorable_start, .pins = w->pins, .pins_n = w->kept_n };

    for (int64_t at = w->start; at < w->end; at++)
        v.local_bytes += w->is_present[at] ? RECORD_BYTES : 0;
    return v;
}

static int64_t find_uploaded(const struct world *w)
{
    return copy_find_uploaded(&w->known.catalog, (struct lineage){ &w->epochs, w->end }, w->start);
}

/* A tombstone survives the run that removes the records before it. */
static void compact_log(struct world *w)
{
    int64_t limit = copy_limit_compaction(&w->core, find_uploaded(w));
    bool is_seen[KEYS] = { false };

    limit = limit < w->active_base ? limit : w->active_base;
    for (int64_t at = limit - 1; at >= w->start; at--) {
        if (is_seen[w->keys[at]] || (w->is_tombstone[at] && at < w->cleaned))
            w->is_present[at] = false;
        is_seen[w->keys[at]] = true;
    }
    w->cleaned = limit > w->cleaned ? limit : w->cleaned;
}

static void upload_object(struct world *w, struct remote_segment s)
{
    bool has_failed = !choose(w, 5);

    assert_true(s.base >= w->start && s.base < s.end && s.end <= w->end);
    rewrites_n += s.base < find_uploaded(w);
    s.end = s.base + 1 + choose(w, s.end - s.base);
    s.nonce = w->objects_n++;
    assert_true(s.nonce < OBJECTS);
    memcpy(w->contents[s.nonce], w->is_present, sizeof(w->is_present));
    for (int64_t at = s.base; at < s.end; at++)
        s.record_bytes += w->is_present[at] ? RECORD_BYTES : 0;
    if (!has_failed || choose(w, 2))
        catalog_insert(&w->store, &s);
    if (has_failed)
        return;
    tier_note_stored(&w->known, &s);
    copy_note_stored(&w->core, &s);
}

static enum tier_act step_core(struct world *w)
{
    struct tier_view v = make_view(w);
    struct catalog objects = { 0 };
    struct tier_action a;

    w->point_view.active_base = w->active_base;
    a = copy_decide(&w->core, &w->known, &v, &w->point_view);
    if (a.act == TIER_LIST) {
        for (size_t i = 0; i < w->store.n; i++)
            catalog_push(&objects, &w->store.v[i]);
        tier_note_listed(&w->known, TIER_LIST_ALL, &objects, w->epoch, 0);
    } else if (a.act == TIER_DELETE) {
        copy_collect_replaced(&w->core, &w->known.catalog, &v, &w->point_view, &objects);
        catalog_remove(&w->store, &objects);
        tier_note_deleted(&w->known, &objects);
    } else if (a.act == TIER_UPLOAD) {
        upload_object(w, a.segment);
    }
    catalog_done(&objects);
    return a.act;
}

static void store_point(struct world *w)
{
    if (!tier_is_current(&w->known, w->epoch))
        return;
    w->restorable_start = w->start;
    w->newest.pin = (struct tier_pin){ ++w->point_view.point_number, w->start, find_uploaded(w), w->epoch };
    w->newest.end = w->point_view.restorable_stable = w->end;
    memcpy(w->newest.packed, w->is_present, sizeof(w->is_present));
}

/* At any time while it is the newest. Another point may expire. */
static void keep_point(struct world *w)
{
    size_t i = w->kept_n < KEPT ? w->kept_n++ : (size_t)choose(w, KEPT);

    w->kept[i] = w->newest;
    w->pins[i] = w->newest.pin;
}

static void check_point(const struct world *w, const struct point *p, bool is_kept)
{
    int64_t expected[KEYS] = { 0 }, found[KEYS] = { 0 }, end = 0;
    const struct remote_segment *s = NULL;
    struct catalog objects = { 0 };

    for (size_t i = 0; i < w->store.n; i++)
        if (!is_kept || pin_admits_copy(&p->pin, &w->store.v[i]))
            catalog_push(&objects, &w->store.v[i]);
    for (int64_t at = p->pin.start; at < p->end; at++) {
        int64_t value = w->is_tombstone[at] ? 0 : at + 1;

        if (at < p->pin.floor && at >= end)
            assert_non_null(s = copy_find_newest(&objects, at, &end));
        expected[w->keys[at]] = value;
        if (at < p->pin.floor ? s && w->contents[s->nonce][at] : p->packed[at])
            found[w->keys[at]] = value;
    }
    assert_memory_equal(found, expected, sizeof(found));
    catalog_done(&objects);
}

static void check_points(const struct world *w)
{
    check_point(w, &w->newest, false);
    for (size_t i = 0; i < w->kept_n; i++)
        check_point(w, &w->kept[i], true);
}

static void become_leader(struct world *w)
{
    epochs_assign(&w->epochs, w->epoch, w->end);
    w->core = (struct copy_core){ 0 };
    w->restorable_start = w->point_view.restorable_stable = -1;
}

static void settle_copy(struct world *w)
{
    do {
        store_point(w);
    } while (step_core(w) != TIER_IDLE || w->newest.pin.floor < w->end);
    check_points(w);
}

static void run_event(struct world *w)
{
    int64_t kind = choose(w, 100);

    if (kind < 30) {
        w->keys[w->end] = (uint8_t)choose(w, KEYS);
        w->is_tombstone[w->end] = !choose(w, 3);
        w->is_present[w->end++] = true;
    } else if (kind < 35) {
        w->active_base = w->end;
    } else if (kind < 55) {
        compact_log(w);
    } else if (kind < 62) {
        store_point(w);
    } else if (kind < 64) {
        keep_point(w);
    } else if (kind < 98) {
        (void)step_core(w);
    } else if (kind == 98) {
        w->epoch++;
        become_leader(w);
    } else if (!choose(w, 4)) {
        w->start += choose(w, w->end - w->start + 1) / 4;
    }
}

static void every_point_can_always_be_restored_and_the_copy_stays_small(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        OWNED_MEM struct world *w = mem_new(struct world);

        rng_seed(&w->rng, seed);
        become_leader(w);
        while (w->end < OFFSETS) {
            run_event(w);
            check_points(w);
        }
        w->known.is_complete = false;
        settle_copy(w);
        w->kept_n = 0;
        settle_copy(w);
        assert_true(w->known.catalog.record_bytes <= 2 * make_view(w).local_bytes + (1 << 20));
        epochs_done(&w->epochs);
        catalog_done(&w->store);
        tier_core_done(&w->known);
    }
    assert_true(rewrites_n > SEEDS);
}

static void objects_of_a_replaced_history_are_neither_counted_nor_restored(void **state)
{
    const struct remote_segment old = { .end = 100, .max_timestamp = 9, .epoch = 3, .writer_epoch = 3 };
    const struct remote_segment new = { .base = 60, .end = 70, .max_timestamp = 1, .writer_epoch = 50 };
    struct catalog objects = { 0 };
    struct epochs epochs = { 0 };
    int64_t end;

    (void)state;
    epochs_assign(&epochs, 3, 0);
    epochs_assign(&epochs, 50, 60);
    catalog_insert(&objects, &old);
    assert_int_equal(copy_find_uploaded(&objects, (struct lineage){ &epochs, 200 }, 0), 60);
    catalog_insert(&objects, &new);
    assert_int_equal(copy_find_uploaded(&objects, (struct lineage){ &epochs, 200 }, 0), 70);
    assert_int_equal(copy_find_newest(&objects, 10, &end)->writer_epoch, 3);
    assert_int_equal(end, 60);
    assert_int_equal(copy_find_newest(&objects, 60, &end)->writer_epoch, 50);
    catalog_done(&objects);
    epochs_done(&epochs);
}

TEST_MAIN(TEST(every_point_can_always_be_restored_and_the_copy_stays_small),
          TEST(objects_of_a_replaced_history_are_neither_counted_nor_restored))
