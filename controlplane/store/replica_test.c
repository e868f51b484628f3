#include "controlplane/store/replica.h"

#include "common/rng.h"
#include "controlplane/store/store_private.h"
#include "tests/lib/test.h"

enum { COMMITS = 300, NAMES = 12 };

/* A leader, and the commits that it has published. */
struct world {
    char *dir;
    struct store *store;
    struct buf log[COMMITS + 1];
    int64_t commits;
    err_t failure;
};

static err_t record_commit(void *ctx, struct slice changes, struct replica_position *ret, struct why *reterr)
{
    struct world *w = ctx;

    if (w->failure)
        return why(reterr, w->failure, "refused");
    buf_put(&w->log[w->commits++], changes.p, changes.n);
    *ret = (struct replica_position){ 1, w->commits, w->commits };
    return ERR_OK;
}

static void fail_diverged(void *ctx, const char *reason)
{
    (void)ctx;
    fail_msg("diverged: %s", reason);
}

static struct replica *open_replica(const struct world *w, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", w->dir, name);
    struct replica *r = NULL;

    assert_ok(replica_open(path, &r, NULL));
    return r;
}

static int start_leader(void **state)
{
    struct world *w = *state = mem_new(struct world);
    OWNED_MEM char *path = NULL;

    w->dir = test_dir();
    path = mem_printf("%s/leader", w->dir);
    assert_ok(store_open(path, &w->store, NULL));
    assert_ok(store_publish_to(w->store, &(struct store_publisher){ record_commit, fail_diverged, w }, NULL));
    return 0;
}

static int stop_leader(void **state)
{
    struct world *w = *state;

    store_free(w->store);
    for (size_t i = 0; i < ARRAY_LEN(w->log); i++)
        buf_done(&w->log[i]);
    mem_free(w->dir);
    mem_free(w);
    return 0;
}

static err_t append_row(void *ctx, struct slice change, struct why *reterr)
{
    (void)reterr;
    buf_put(ctx, change.p, change.n);
    return ERR_OK;
}

static void assert_equals_leader(const struct world *w, struct replica *r)
{
    OWNED(replica) leader = open_replica(w, "leader");
    OWNED_BUF expected = { 0 };
    OWNED_BUF actual = { 0 };

    assert_ok(tables_read_all(replica_get_tables(leader), append_row, &expected, NULL));
    assert_ok(tables_read_all(replica_get_tables(r), append_row, &actual, NULL));
    assert_true(slice_eq(buf_slice(&expected), buf_slice(&actual)));
    assert_int_equal(replica_get_position(leader).sequence, w->commits);
}

/* Unique values change hands, rowids are reused, and deletions cascade. */
static void change_at_random(struct store *s, struct rng *rng)
{
    OWNED_MEM char *a = mem_printf("n%d", (int)rng_below(rng, NAMES));
    OWNED_MEM char *b = mem_printf("n%d", (int)rng_below(rng, NAMES));
    int64_t number = (int64_t)rng_below(rng, 3);

    switch (rng_below(rng, 8)) {
    case 0:
        store_run(s, "INSERT OR REPLACE INTO configuration VALUES (?,?,NULL,'[]',?)", "ssi", a, b, number);
        break;
    case 1:
        store_run(s,
                  "INSERT OR IGNORE INTO configuration_revision SELECT arn, ?, '', ?, 0 FROM configuration"
                  " WHERE arn = ?",
                  "iss", number, b, a);
        break;
    case 2:
        store_run(s, "DELETE FROM configuration WHERE arn = ?", "s", a);
        break;
    case 3:
        store_run(s, "UPDATE OR IGNORE configuration SET name = ? WHERE arn = ?", "ss", b, a);
        break;
    case 4:
        store_run(s, "INSERT OR REPLACE INTO event VALUES (?,?,0,?,'','{}')", "sis", a, number, b);
        break;
    case 5:
        store_run(s, "UPDATE OR REPLACE token SET hash = ? WHERE hash = ?", "ss", a, b);
        break;
    case 6:
        store_put_token(s, a, number);
        break;
    default:
        store_run(s, number ? "DELETE FROM event WHERE number = 1" : "DELETE FROM token", "");
    }
}

static void commit_at_random(struct world *w, struct rng *rng)
{
    store_begin(w->store);
    for (uint64_t n = 1 + rng_below(rng, 5); n; n--)
        change_at_random(w->store, rng);
    assert_ok(store_commit(w->store, NULL));
}

static void a_standby_equals_the_leader_after_every_commit(void **state)
{
    struct world *w = *state;
    OWNED(replica) r = open_replica(w, "standby");
    struct rng rng;

    rng_seed(&rng, 7);
    for (int64_t applied = 0; w->commits < COMMITS;) {
        commit_at_random(w, &rng);
        assert_ok(replica_begin(r, NULL));
        if (applied < w->commits)
            assert_ok(tables_apply(replica_get_tables(r), buf_slice(&w->log[applied++]), NULL));
        assert_ok(replica_commit(r, &(struct replica_position){ 1, applied, applied }, NULL));
        if (w->commits % 10 == 0)
            assert_equals_leader(w, r);
    }
}

/* An interrupted checkpoint leaves some rows newer than the position from which the log is applied. */
static void rows_from_the_future_are_corrected_by_the_log(void **state)
{
    struct world *w = *state;
    struct rng rng;

    rng_seed(&rng, 8);
    while (w->commits < COMMITS)
        commit_at_random(w, &rng);
    for (int64_t checkpoint = 0; checkpoint < COMMITS; checkpoint += 29) {
        OWNED(replica) r = open_replica(w, "standby");
        OWNED(replica) leader = open_replica(w, "leader");
        struct tables *t = replica_get_tables(r);
        OWNED_BUF newest = { 0 };
        struct change change;

        assert_ok(replica_begin(r, NULL));
        for (int64_t i = 0; i < checkpoint; i++)
            assert_ok(tables_apply(t, buf_slice(&w->log[i]), NULL));
        assert_ok(tables_read_all(replica_get_tables(leader), append_row, &newest, NULL));
        for (struct cursor c = cursor_over(buf_slice(&newest)); change_next(&c, &change);)
            if (rng_below(&rng, 2))
                assert_ok(tables_apply(t, change.encoded, NULL));
        for (int64_t i = checkpoint; i < COMMITS; i++)
            assert_ok(tables_apply(t, buf_slice(&w->log[i]), NULL));
        assert_equals_leader(w, r);
    }
}

static void put_resource(struct store *s, const char *id)
{
    store_begin(s);
    store_put_document(s, DOCUMENT_EC2, id, json_object());
    assert_ok(store_commit(s, NULL));
}

static void a_batch_is_one_commit_and_no_change_is_none(void **state)
{
    struct world *w = *state;

    store_begin_batch(w->store);
    assert_false(store_batch_has_changes(w->store));
    put_resource(w->store, "a");
    put_resource(w->store, "b");
    assert_true(store_batch_has_changes(w->store));
    assert_int_equal(w->commits, 0);
    assert_ok(store_end_batch(w->store, NULL));
    assert_int_equal(w->commits, 1);
    store_begin(w->store);
    store_run(w->store, "UPDATE resource SET document = document", "");
    assert_ok(store_commit(w->store, NULL));
    assert_int_equal(w->commits, 1);
}

static void a_commit_that_is_not_published_is_not_in_the_file(void **state)
{
    struct world *w = *state;
    OWNED_MEM char *path = mem_printf("%s/leader", w->dir);

    put_resource(w->store, "kept");
    w->failure = ERR_NOT_LEADER;
    store_begin(w->store);
    store_put_document(w->store, DOCUMENT_EC2, "lost", json_object());
    assert_int_equal(store_commit(w->store, NULL), ERR_NOT_LEADER);
    w->store = store_free(w->store);
    assert_ok(store_open_copy(path, &w->store, NULL));
    assert_true(store_is_replica(w->store));
    assert_non_null(store_document(w->store, DOCUMENT_EC2, "kept"));
    assert_null(store_document(w->store, DOCUMENT_EC2, "lost"));
}

static void a_row_fits_a_newer_schema_but_not_an_older_one(void **state)
{
    struct world *w = *state;
    struct tables newer;
    OWNED(replica) older = open_replica(w, "older");
    OWNED(replica) r = open_replica(w, "newer");
    sqlite3 *db = replica_get_tables(r)->db;
    OWNED_BUF rows = { 0 };

    put_resource(w->store, "a");
    assert_int_equal(sqlite3_exec(db, "ALTER TABLE resource ADD COLUMN added INTEGER NOT NULL DEFAULT 1",
                                  NULL, NULL, NULL),
                     0);
    assert_ok(tables_load(&newer, db, NULL));
    assert_ok(tables_apply(&newer, buf_slice(&w->log[0]), NULL));
    assert_ok(tables_read_all(&newer, append_row, &rows, NULL));
    assert_int_equal(tables_apply(replica_get_tables(older), buf_slice(&rows), NULL), ERR_MALFORMED);
    tables_done(&newer);
}

#define WITH_LEADER(name) cmocka_unit_test_setup_teardown(name, start_leader, stop_leader)

TEST_MAIN(WITH_LEADER(a_standby_equals_the_leader_after_every_commit),
          WITH_LEADER(rows_from_the_future_are_corrected_by_the_log),
          WITH_LEADER(a_batch_is_one_commit_and_no_change_is_none),
          WITH_LEADER(a_commit_that_is_not_published_is_not_in_the_file),
          WITH_LEADER(a_row_fits_a_newer_schema_but_not_an_older_one))
