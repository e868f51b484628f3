#include "replicator/groups/overwrite.h"

#include "replicator/groups/notes.h"
#include "tests/lib/test.h"

/* One group's offset at the target. The notes pass through their stored format. */
struct group {
    struct notes notes;
    struct offset_facts facts;
    bool commits_fail;
    int commits, conflicts, records;
};

#define GROUP(name)                                                                                          \
    __attribute__((cleanup(release_group))) struct group name = { .facts = { .target = -1, .now_ms = 1 } }

static const struct note_key key = { STR_LIT("readers"), STR_LIT("orders"), 3 };

static void release_group(struct group *g)
{
    notes_done(&g->notes);
}

static void apply_records(struct notes *n, const struct record_list *records)
{
    struct cursor in = cursor_over(buf_slice(&records->bytes));
    struct slice name, value;

    while (record_list_next(&in, &name, &value))
        assert_ok(notes_apply(n, name, value));
}

/* Returns the offset at the target. */
static int64_t sync_as(struct group *g, int64_t source, int64_t translated, enum accuracy accuracy)
{
    OWNED_RECORDS records = { 0 };
    enum overwrite_action action;
    struct note next;

    g->facts.source = source;
    g->facts.translation = (struct translation){ translated, accuracy };
    action = overwrite_decide(notes_find(&g->notes, key), &g->facts, &next);
    g->conflicts += action == OVERWRITE_CONFLICT;
    if (action == OVERWRITE_NOTHING || action == OVERWRITE_CONFLICT)
        return g->facts.target;
    notes_put_note(&records, key, &next);
    apply_records(&g->notes, &records);
    g->records++;
    if (action == OVERWRITE_COMMIT && !g->commits_fail) {
        g->facts.target = next.written;
        g->facts.target_metadata_crc = g->facts.metadata_crc;
        g->commits++;
        notes_find(&g->notes, key)->is_confirmed = true;
        apply_records(&g->notes, &records);
    }
    return g->facts.target;
}

static int64_t sync_exactly(struct group *g, int64_t source)
{
    return sync_as(g, source, source + 1000, TRANSLATION_EXACT);
}

static void its_own_offset_follows_progress_and_rewinds(void **state)
{
    GROUP(g);

    (void)state;
    assert_int_equal(sync_exactly(&g, 10), 1010);
    assert_int_equal(sync_exactly(&g, 20), 1020);
    assert_int_equal(sync_exactly(&g, 5), 1005);
    g.facts.target = -1;
    assert_int_equal(sync_exactly(&g, 5), 1005);
}

static void an_unchanged_offset_is_only_refreshed(void **state)
{
    GROUP(g);

    (void)state;
    for (int i = 0; i < 10; i++)
        sync_exactly(&g, 10);
    assert_int_equal(g.records, 1);
    g.facts.now_ms += OFFSET_REFRESH_MS;
    sync_exactly(&g, 10);
    assert_int_equal(g.commits, 2);
    g.facts.metadata_crc = 7;
    for (int i = 0; i < 10; i++)
        sync_exactly(&g, 10);
    assert_int_equal(g.commits, 3);
    assert_int_equal(g.records, 4);
}

static void progress_and_rewinds_at_the_target_stay(void **state)
{
    GROUP(g);

    (void)state;
    sync_exactly(&g, 10);
    sync_exactly(&g, 20);
    g.facts.target = 1010;
    assert_int_equal(sync_exactly(&g, 20), 1010);
    g.facts.target = 1050;
    g.facts.now_ms += OFFSET_REFRESH_MS;
    assert_int_equal(sync_exactly(&g, 5), 1050);
    assert_int_equal(sync_exactly(&g, 30), 1050);
    g.facts.target = 1001;
    assert_int_equal(sync_exactly(&g, 30), 1001);
    assert_int_equal(g.conflicts, 0);
    assert_int_equal(sync_exactly(&g, 60), 1001);
    assert_int_equal(g.conflicts, 1);
    g.facts.is_two_way = true;
    assert_int_equal(sync_exactly(&g, 30), 1001);
    assert_int_equal(sync_exactly(&g, 60), 1060);
}

static void a_group_with_consumers_is_updated_after_they_leave(void **state)
{
    GROUP(g);

    (void)state;
    sync_exactly(&g, 10);
    g.facts.has_consumers = true;
    assert_int_equal(sync_exactly(&g, 20), 1010);
    assert_int_equal(sync_as(&g, 5, 1005, TRANSLATION_AHEAD), 1010);
    g.facts.has_consumers = false;
    assert_int_equal(sync_as(&g, 5, 1005, TRANSLATION_AHEAD), 1005);
}

static void a_failed_commit_is_repeated(void **state)
{
    GROUP(g);

    (void)state;
    g.facts.target = 1003;
    g.commits_fail = true;
    assert_int_equal(sync_exactly(&g, 10), 1003);
    assert_int_equal(sync_exactly(&g, 10), 1003);
    g.commits_fail = false;
    assert_int_equal(sync_exactly(&g, 10), 1010);
    g.commits_fail = true;
    sync_as(&g, 4, 1002, TRANSLATION_HELD);
    g.commits_fail = false;
    assert_int_equal(sync_as(&g, 4, 1002, TRANSLATION_HELD), 1002);
}

static void a_safe_value_is_corrected_but_rewinds_nothing(void **state)
{
    GROUP(g);

    (void)state;
    g.facts.target = 1008;
    assert_int_equal(sync_as(&g, 20, 1005, TRANSLATION_AHEAD), 1008);
    assert_int_equal(sync_as(&g, 20, 1012, TRANSLATION_AHEAD), 1012);
    assert_int_equal(sync_exactly(&g, 20), 1020);
    assert_int_equal(sync_as(&g, 25, 1000, TRANSLATION_HELD), 1020);
}

static void a_limit_only_lowers_its_own_offset(void **state)
{
    GROUP(g);

    (void)state;
    assert_int_equal(sync_as(&g, 1, 1005, TRANSLATION_UNCOPIED), -1);
    sync_exactly(&g, 20);
    assert_int_equal(sync_as(&g, 25, 1030, TRANSLATION_NOT_BACK), 1020);
    assert_int_equal(sync_as(&g, 1, 1005, TRANSLATION_UNCOPIED), 1005);
}

static void a_predecessors_offset_is_taken_over(void **state)
{
    GROUP(g);

    (void)state;
    g.facts.target = 1010;
    sync_exactly(&g, 10);
    assert_int_equal(g.commits, 0);
    assert_int_equal(sync_exactly(&g, 5), 1005);
}

static void records_are_deleted_checked_and_skipped(void **state)
{
    OWNED_RECORDS records = { 0 };
    struct note_key found;
    size_t at = 0;
    GROUP(g);

    (void)state;
    sync_exactly(&g, 10);
    assert_true(notes_next_key(&g.notes, &at, &found));
    assert_true(str_is(found.group, "readers") && str_is(found.topic, "orders") && found.partition == 3);
    notes_put_note(&records, key, NULL);
    notes_put_member(&records, str_of("a"), true);
    notes_put_member(&records, str_of(""), true);
    notes_put_member(&records, str_of("a"), false);
    notes_put_selection(&records, &(uint64_t){ 42 });
    apply_records(&g.notes, &records);
    assert_null(notes_find(&g.notes, key));
    assert_int_equal(g.notes.members.n, 1);
    assert_true(g.notes.has_selection && g.notes.filter_hash == 42);
    assert_int_equal(notes_apply(&g.notes, slice_make("\1nx", 3), slice_make("12345678", 8)), ERR_CORRUPT);
    assert_int_equal(notes_apply(&g.notes, slice_make("\1f", 2), slice_make("1", 1)), ERR_CORRUPT);
    assert_ok(notes_apply(&g.notes, slice_make("\2n", 2), slice_make("1", 1)));
}

TEST_MAIN(TEST(its_own_offset_follows_progress_and_rewinds), TEST(an_unchanged_offset_is_only_refreshed),
          TEST(progress_and_rewinds_at_the_target_stay),
          TEST(a_group_with_consumers_is_updated_after_they_leave), TEST(a_failed_commit_is_repeated),
          TEST(a_safe_value_is_corrected_but_rewinds_nothing), TEST(a_limit_only_lowers_its_own_offset),
          TEST(a_predecessors_offset_is_taken_over), TEST(records_are_deleted_checked_and_skipped))
