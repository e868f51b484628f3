#include "replicator/groups/translate.h"

#include "common/rng.h"
#include "replicator/groups/spans.h"
#include "tests/lib/test.h"

enum { SEEDS = 60, STEPS = 500, LOG_MAX = 8192, CHUNKS_MAX = 256, MARKER = 0 };

/* Two logs and the replicators that copy them. A record's id is the same on both sides. */
struct site {
    int ids[LOG_MAX];
    bool is_copy[LOG_MAX];
    int64_t end;
    struct position position; /* of the replicator that reads this log */
    struct chunk chunks[CHUNKS_MAX];
    int chunks_n, deleted_n, unread_n;
};

struct world {
    struct rng rng;
    struct site a, b;
    int last_id;
};

static struct world world, drained;

static void append(struct site *s, int id, bool is_copy)
{
    assert_true(s->end < LOG_MAX);
    s->ids[s->end] = id;
    s->is_copy[s->end++] = is_copy;
}

static void produce(struct site *s)
{
    for (uint64_t n = 1 + rng_below(&world.rng, 4); n; n--)
        append(s, rng_below(&world.rng, 4) ? ++world.last_id : MARKER, false);
}

static void add_run(struct site *from, struct run run)
{
    struct chunk *open = &from->position.open;

    if (open->n < 24 && chunk_add(open, run))
        return;
    assert_true(from->chunks_n < CHUNKS_MAX);
    from->chunks[from->chunks_n++] = *open;
    *open = chunk_begin(open->source_to, open->target_end);
    assert_true(chunk_add(open, run));
}

/* One transaction over at most `n` offsets. */
static void copy(struct site *from, struct site *to, int64_t n)
{
    int64_t at = from->position.open.source_to, until = at + n < from->end ? at + n : from->end;
    int64_t before = to->end;

    while (at < until) {
        struct run run = { at, to->end, 0 };

        for (; at < until && from->ids[at] != MARKER && !from->is_copy[at]; at++, run.length++)
            append(to, from->ids[at], true);
        if (run.length)
            add_run(from, run);
        else
            at++;
    }
    from->position.open.source_to = until;
    if (to->end > before)
        append(to, MARKER, false);
}

static void drain(struct world *w)
{
    copy(&w->a, &w->b, LOG_MAX);
    copy(&w->b, &w->a, LOG_MAX);
    copy(&w->a, &w->b, LOG_MAX);
}

static err_t find_chunk(const struct mapping *m, enum chunk_search search, int64_t offset, struct chunk *ret)
{
    const struct site *s = m->ctx;
    err_t e = ERR_NOT_FOUND;

    for (int i = s->deleted_n; i < s->chunks_n - s->unread_n; i++)
        if (search == CHUNK_BY_SOURCE ? s->chunks[i].source_from <= offset
                                      : e && s->chunks[i].target_end > offset) {
            *ret = s->chunks[i];
            e = ERR_OK;
        }
    return e;
}

static struct mapping map_site(struct site *s)
{
    return (struct mapping){ .position = &s->position, .find_chunk = find_chunk, .ctx = s };
}

static void begin_world(uint64_t seed)
{
    memset(&world, 0, sizeof(world));
    rng_seed(&world.rng, seed);
}

static void run_one_way(void)
{
    for (int i = 0; i < STEPS; i++)
        if (rng_below(&world.rng, 2))
            produce(rng_below(&world.rng, 8) ? &world.a : &world.b);
        else
            copy(&world.a, &world.b, (int64_t)rng_below(&world.rng, 8));
    produce(&world.a);
}

static void run_active_active(void)
{
    for (int i = 0; i < STEPS; i++) {
        struct site *from = rng_below(&world.rng, 2) ? &world.a : &world.b;

        if (rng_below(&world.rng, 3))
            copy(from, from == &world.a ? &world.b : &world.a, (int64_t)rng_below(&world.rng, 10));
        else
            produce(from);
    }
}

static int64_t find_id(const struct site *s, int id)
{
    for (int64_t i = 0; i < s->end; i++)
        if (s->ids[i] == id)
            return i;
    return -1;
}

/* The definition: the copy of the first copied record at or after `offset`, or the end of the last copy. */
static int64_t translate_by_search(int64_t offset)
{
    int64_t end = world.b.end;

    for (; offset < world.a.position.open.source_to; offset++)
        if (world.a.ids[offset] != MARKER)
            return find_id(&world.b, world.a.ids[offset]);
    while (end && !world.b.is_copy[end - 1])
        end--;
    return end;
}

/* The lowest offset at B of the records that are at or after each offset at A, once everything is copied. */
static void compute_safe_limits(int64_t *limits)
{
    drained = world;
    drain(&drained);
    limits[drained.a.end] = drained.b.end;
    for (int64_t x = drained.a.end; x-- > 0;) {
        int64_t at = drained.a.ids[x] == MARKER ? INT64_MAX : find_id(&drained.b, drained.a.ids[x]);

        limits[x] = at < limits[x + 1] ? at : limits[x + 1];
    }
}

static int count_records(const struct site *s, int64_t from)
{
    int n = 0;

    for (; from < s->end; from++)
        n += s->ids[from] != MARKER;
    return n;
}

static void one_way_equals_the_definition(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct directions d = { .forward = map_site(&world.a), .translates_back = seed % 2 };

        begin_world(seed);
        run_one_way();
        assert_true(world.a.chunks_n > 3);
        for (int64_t x = 0; x <= world.a.end; x++) {
            bool is_copied = x < world.a.position.open.source_to && world.a.ids[x] != MARKER;
            struct translation t;
            int64_t at;

            assert_ok(translate_offset(&d, x, &t));
            assert_int_equal(t.offset, translate_by_search(x));
            assert_int_equal(t.accuracy,
                             x > world.a.position.open.source_to ? TRANSLATION_AHEAD : TRANSLATION_EXACT);
            assert_ok(span_find_lowest_twin(&d, REPLICATOR_SOURCE, x, &at));
            assert_true(!is_copied || at == t.offset);
        }
    }
}

static void unread_chunks_are_waited_for_in_both_directions(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct mapping reverse = map_site(&world.b);
        struct directions d = { map_site(&world.a), &reverse, 1, .translates_back = true };
        struct site *behind = seed % 2 ? &world.a : &world.b;
        int unread_n, waits = 0;

        begin_world(seed);
        run_active_active();
        unread_n = 1 + (int)rng_below(&world.rng, (uint64_t)behind->chunks_n);
        for (int64_t x = 0; x <= world.a.end; x++) {
            struct translation complete, t;
            err_t e;

            behind->unread_n = 0;
            assert_ok(translate_offset(&d, x, &complete));
            behind->unread_n = unread_n;
            e = translate_offset(&d, x, &t);
            waits += e == ERR_AGAIN;
            assert_true(e == ERR_AGAIN || (!e && t.offset == complete.offset));
        }
        assert_true(waits > 0);
    }
}

static void two_way_never_skips_a_record(void **state)
{
    static int64_t limits[LOG_MAX + 1];

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct mapping reverse = map_site(&world.b);
        struct directions d = { map_site(&world.a), &reverse, 1, .translates_back = seed % 2 };

        begin_world(seed);
        run_active_active();
        compute_safe_limits(limits);
        world.b.deleted_n = seed % 3 ? 0 : world.b.chunks_n - 1;
        for (int64_t x = 0; x <= world.a.end; x++) {
            struct translation t;

            assert_ok(translate_offset(&d, x, &t));
            assert_true(t.offset <= limits[x]);
            if (d.translates_back)
                assert_true(translation_is_usable(t));
            else if (x < world.a.end && world.a.is_copy[x] && t.offset == find_id(&world.b, world.a.ids[x]))
                assert_false(translation_is_usable(t));
        }
    }
}

static void nothing_repeats_if_producers_use_one_side_at_a_time(void **state)
{
    static int64_t limits[LOG_MAX + 1];

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct mapping reverse = map_site(&world.b);
        struct directions d = { map_site(&world.a), &reverse, 1, .translates_back = true };

        begin_world(seed);
        for (uint64_t turn = seed; turn < seed + 5; turn++) {
            for (int i = 0; i < STEPS / 10; i++) {
                produce(turn % 2 ? &world.a : &world.b);
                copy(&world.a, &world.b, (int64_t)rng_below(&world.rng, 6));
                copy(&world.b, &world.a, (int64_t)rng_below(&world.rng, 6));
            }
            drain(&world);
        }
        compute_safe_limits(limits);
        for (int64_t x = 0; x <= world.a.end; x++) {
            struct translation t;
            int64_t at;

            assert_ok(translate_offset(&d, x, &t));
            assert_int_equal(t.accuracy, TRANSLATION_EXACT);
            assert_true(t.offset <= limits[x]);
            assert_int_equal(count_records(&world.b, t.offset), count_records(&world.a, x));
            if (x == world.a.end || world.a.ids[x] == MARKER)
                continue;
            assert_ok(span_find_lowest_twin(&d, REPLICATOR_SOURCE, x, &at));
            assert_int_equal(world.b.ids[at], world.a.ids[x]);
        }
    }
}

static void the_lowest_twin_equals_the_definition(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct mapping reverse = map_site(&world.b);
        struct directions d = { map_site(&world.a), &reverse, 1, .translates_back = true };
        enum replicator_side side = seed % 2 ? REPLICATOR_SOURCE : REPLICATOR_TARGET;
        const struct site *here = seed % 2 ? &world.a : &world.b, *there = seed % 2 ? &world.b : &world.a;
        int64_t expected = INT64_MAX, found;

        begin_world(seed);
        run_active_active();
        for (int64_t x = here->end; x-- > 0;) {
            if (here->ids[x] != MARKER && find_id(there, here->ids[x]) >= 0)
                expected = min_i64(expected, find_id(there, here->ids[x]));
            assert_ok(span_find_lowest_twin(&d, side, x, &found));
            assert_int_equal(found, expected);
        }
    }
}

static bool is_loop(const struct uuid *target_id, bool restores, int64_t offset)
{
    struct mapping opposite = map_site(&world.b);
    struct origin_verdict v;

    assert_ok(span_judge_origin(&opposite, 1, target_id, restores, offset, &v));
    assert_true(v.until > offset);
    return v.is_loop;
}

static void only_a_copy_from_the_current_topic_is_a_loop(void **state)
{
    const struct uuid id = { { 1 } }, recreated = { { 2 } };

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        bool has_seen_copy = false;

        begin_world(seed);
        run_active_active();
        world.b.position.source_topic_id = id;
        for (int64_t x = 0; x < world.a.end; x++) {
            has_seen_copy |= world.a.is_copy[x];
            world.b.deleted_n = 0;
            assert_int_equal(is_loop(&id, true, x), world.a.is_copy[x] || !has_seen_copy);
            assert_false(is_loop(&recreated, true, x));
            world.b.deleted_n = world.b.chunks_n - 1;
            assert_true(!world.a.is_copy[x] || (is_loop(&id, true, x) && is_loop(&recreated, false, x)));
        }
    }
}

static void check_translation(const struct directions *d, int64_t offset, int64_t target,
                              enum accuracy accuracy)
{
    struct translation t;

    assert_ok(translate_offset(d, offset, &t));
    assert_int_equal(t.offset, target);
    assert_int_equal(t.accuracy, accuracy);
}

static void offsets_are_raised_to_the_log_starts(void **state)
{
    struct directions d = { .forward = map_site(&world.a) };

    (void)state;
    begin_world(1);
    run_one_way();
    world.a.deleted_n = 2;
    d.source_start = world.a.chunks[2].source_from + 1;
    check_translation(&d, 0, translate_by_search(d.source_start), TRANSLATION_EXACT);
    d.target_start = translate_by_search(d.source_start) + 5;
    check_translation(&d, 0, d.target_start, TRANSLATION_EXACT);
}

static void an_offset_before_the_copy_is_only_a_limit(void **state)
{
    struct directions d = { .forward = map_site(&world.a) };

    (void)state;
    begin_world(1);
    world.a.position = (struct position){ .first_offset = 100, .open = chunk_begin(100, 0) };
    add_run(&world.a, (struct run){ 100, 7, 10 });
    check_translation(&d, 99, 7, TRANSLATION_UNCOPIED);
    check_translation(&d, 100, 7, TRANSLATION_EXACT);
    d.source_start = 100;
    check_translation(&d, 99, 7, TRANSLATION_EXACT);
}

static void a_stopped_opposite_replicator_holds_the_offset(void **state)
{
    struct mapping reverse = map_site(&world.b);
    struct directions d = { map_site(&world.a), &reverse, 1, .translates_back = true };

    (void)state;
    begin_world(1);
    world.b.position.open.source_to = 20;
    add_run(&world.a, (struct run){ 0, 30, 10 });
    check_translation(&d, 5, 20, TRANSLATION_HELD);
    d.uncopied_from = 33;
    check_translation(&d, 5, 33, TRANSLATION_HELD);
    d.uncopied_from = OPPOSITE_DELETED;
    check_translation(&d, 5, 35, TRANSLATION_EXACT);
    check_translation(&d, 10, 40, TRANSLATION_EXACT);
}

TEST_MAIN(TEST(one_way_equals_the_definition), TEST(unread_chunks_are_waited_for_in_both_directions),
          TEST(two_way_never_skips_a_record), TEST(nothing_repeats_if_producers_use_one_side_at_a_time),
          TEST(offsets_are_raised_to_the_log_starts), TEST(an_offset_before_the_copy_is_only_a_limit),
          TEST(a_stopped_opposite_replicator_holds_the_offset), TEST(the_lowest_twin_equals_the_definition),
          TEST(only_a_copy_from_the_current_topic_is_a_loop))
