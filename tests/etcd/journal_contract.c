/* Tests the journal against a running etcd. KLAMM_TEST_ETCD holds an etcd section of klammd.yaml, as JSON. */
#include <curl/curl.h>
#include <stdlib.h>

#include "common/clock.h"
#include "controlplane/ha/election.h"
#include "controlplane/ha/journal.h"
#include "controlplane/ha/records.h"
#include "controlplane/store/store_private.h"
#include "tests/lib/test.h"

enum { CALL_MS = 60000, LARGE_BYTES = 3 << 20, MANY_ROWS = 2000 };

struct world {
    char *dir;
    struct etcd_config config;
    struct journal journal;
    struct control control;
    struct control_head head;
    struct journal_checkpoint checkpoint;
    struct store *store;
};

static void refresh(struct world *w)
{
    assert_ok(control_read(w->journal.etcd, clock_mono_ms() + CALL_MS, &w->control, NULL));
}

static void commit_txn(struct world *w, struct etcd_txn *t)
{
    OWNED_ETCD_RESULT result = { 0 };

    assert_ok(etcd_commit(w->journal.etcd, t, clock_mono_ms() + CALL_MS, &result, NULL));
    etcd_txn_done(t);
    refresh(w);
}

static void replace_leader_key(struct world *w, const char *name)
{
    struct etcd_txn t = etcd_txn_begin(w->journal.etcd);

    etcd_delete(&t, CONTROL_LEADER, NULL);
    commit_txn(w, &t);
    if (!name)
        return;
    t = etcd_txn_begin(w->journal.etcd);
    control_put_name(&t, CONTROL_LEADER, name, 0);
    commit_txn(w, &t);
}

static err_t publish(void *ctx, struct slice changes, struct replica_position *ret, struct why *reterr)
{
    struct world *w = ctx;
    err_t e = journal_commit(&w->journal, &w->head, changes, reterr);

    *ret = w->head.position;
    return e;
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
    static const uint8_t key[SEAL_KEY_BYTES] = { 1 };
    const char *given = getenv("KLAMM_TEST_ETCD");
    json_auto_t *section = json_loads(given ? given : "", 0, NULL);
    struct world *w = *state = mem_new(struct world);
    OWNED_MEM char *path = NULL;
    OWNED(replica) empty = NULL;

    assert_non_null(section);
    assert_int_equal(curl_global_init(CURL_GLOBAL_DEFAULT), 0);
    assert_ok(etcd_config_read(&w->config, section, "", NULL));
    w->dir = test_dir();
    journal_init(&w->journal, etcd_new(&w->config), key);
    replace_leader_key(w, NULL);
    empty = open_replica(w, "leader");
    assert_ok(journal_import(&w->journal, &w->control, empty, NULL));
    replace_leader_key(w, "leader");
    w->head = election_take_over(&w->control, &(struct control_member){ 0 });
    path = mem_printf("%s/leader", w->dir);
    assert_ok(store_open(path, &w->store, NULL));
    assert_ok(store_publish_to(w->store, &(struct store_publisher){ publish, NULL, w }, NULL));
    return 0;
}

static int stop_leader(void **state)
{
    struct world *w = *state;

    store_free(w->store);
    etcd_free(w->journal.etcd);
    etcd_config_done(&w->config);
    mem_free(w->dir);
    mem_free(w);
    return 0;
}

static err_t put_rows(struct world *w, int64_t rows, int64_t bytes)
{
    store_begin(w->store);
    store_run(w->store,
              "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ?)"
              " INSERT OR REPLACE INTO resource SELECT 'r' || i, hex(randomblob(? / 2)) FROM n",
              "ii", rows, bytes);
    return store_commit(w->store, NULL);
}

static err_t append_row(void *ctx, struct slice change, struct why *reterr)
{
    (void)reterr;
    buf_put(ctx, change.p, change.n);
    return ERR_OK;
}

static err_t catch_up(struct world *w, struct replica *r)
{
    OWNED_MEM char *copy = mem_printf("%s/copy", w->dir);

    refresh(w);
    return journal_catch_up(&w->journal, &w->control, r, copy, NULL);
}

/* A name that has not been used before makes a standby that loads the rows. */
static void assert_catches_up(struct world *w, const char *name)
{
    OWNED(replica) leader = open_replica(w, "leader");
    OWNED(replica) r = open_replica(w, name);
    OWNED_BUF expected = { 0 };
    OWNED_BUF actual = { 0 };

    assert_ok(catch_up(w, r));
    assert_ok(tables_read_all(replica_get_tables(leader), append_row, &expected, NULL));
    assert_ok(tables_read_all(replica_get_tables(r), append_row, &actual, NULL));
    assert_true(slice_eq(buf_slice(&expected), buf_slice(&actual)));
}

static void take_checkpoint(struct world *w)
{
    assert_ok(journal_checkpoint(&w->journal, &w->head, true, &w->checkpoint, NULL));
}

static void commits_exceed_the_limits_of_a_transaction(void **state)
{
    struct world *w = *state;

    assert_catches_up(w, "follower");
    assert_catches_up(w, "laggard");
    assert_ok(put_rows(w, MANY_ROWS, 10));
    assert_ok(put_rows(w, 2, LARGE_BYTES));
    assert_catches_up(w, "follower");
    take_checkpoint(w);
    assert_catches_up(w, "after large rows");
    assert_ok(put_rows(w, 1, 10));
    store_begin(w->store);
    store_run(w->store, "DELETE FROM resource WHERE id > 'r1'", "");
    assert_ok(store_commit(w->store, NULL));
    take_checkpoint(w);
    assert_catches_up(w, "follower");
    assert_catches_up(w, "laggard");
}

static void a_deposed_leader_writes_nothing(void **state)
{
    struct world *w = *state;

    assert_ok(put_rows(w, 1, 10));
    replace_leader_key(w, "leader"); /* even the same name is another leader */
    assert_int_equal(journal_checkpoint(&w->journal, &w->head, true, &w->checkpoint, NULL), ERR_NOT_LEADER);
    assert_int_equal(put_rows(w, 1, 20), ERR_NOT_LEADER);
    assert_int_equal(w->control.head.position.sequence, 1);
    assert_catches_up(w, "standby");
}

/* The conditions of a checkpoint's requests include this revision. */
static int64_t read_checkpoint_revision(const struct world *w)
{
    OWNED_MEM char *key = mem_printf("data/%016llx/checkpoint", (unsigned long long)w->head.position.dataset);
    OWNED_ETCD_RESULT found = { 0 };

    assert_ok(etcd_read(w->journal.etcd, &(struct etcd_range){ .prefix = key }, clock_mono_ms() + CALL_MS,
                        &found, NULL));
    assert_int_equal(found.n, 1);
    return found.entries[0].modified;
}

/* The attempts fail before they write a row, because the log lacks the head's commit. */
static void each_attempt_at_a_checkpoint_fences_the_earlier_ones(void **state)
{
    struct world *w = *state;
    struct control_head ahead;

    assert_ok(put_rows(w, 2, 10));
    ahead = w->head;
    ahead.position.sequence++;
    for (int attempt = 0; attempt < 2; attempt++) {
        int64_t before = read_checkpoint_revision(w);

        assert_int_equal(journal_checkpoint(&w->journal, &ahead, true, &w->checkpoint, NULL),
                         ERR_OUT_OF_RANGE);
        assert_true(read_checkpoint_revision(w) > before);
    }
    assert_catches_up(w, "after failed attempts");
    take_checkpoint(w);
    assert_catches_up(w, "after the checkpoint");
}

/* Replaces the first piece of every row, as a checkpoint that began at `stamp` and was interrupted. */
static void tear_rows(struct world *w, int64_t stamp)
{
    struct etcd_txn t = etcd_txn_begin(w->journal.etcd);
    OWNED_ETCD_RESULT all = { 0 };

    assert_ok(etcd_read(w->journal.etcd, &(struct etcd_range){ .prefix = "data/" }, clock_mono_ms() + CALL_MS,
                        &all, NULL));
    for (struct etcd_entry *e = all.entries; e < all.entries + all.n; e++) {
        if (!strstr(e->key, "/rows/") || !strstr(e->key, ".0000") || e->value.n < RECORD_PIECE_BYTES)
            continue;
        be64_put(e->value.p, (uint64_t)stamp);
        e->value.p[100]++;
        etcd_put(&t, e->key, buf_slice(&e->value), 0);
    }
    assert_int_equal(t.operations, 1);
    commit_txn(w, &t);
}

static void a_torn_row_is_accepted_only_if_the_log_replaces_it(void **state)
{
    struct world *w = *state;
    OWNED(replica) r = open_replica(w, "refusing");

    assert_ok(put_rows(w, 1, LARGE_BYTES));
    take_checkpoint(w);
    tear_rows(w, 1);
    assert_int_equal(catch_up(w, r), ERR_CORRUPT);
    assert_int_equal(replica_get_position(r).dataset, 0);
    assert_ok(put_rows(w, 1, LARGE_BYTES));
    tear_rows(w, 2);
    assert_catches_up(w, "standby");
}

#define WITH_LEADER(name) cmocka_unit_test_setup_teardown(name, start_leader, stop_leader)

TEST_MAIN(WITH_LEADER(commits_exceed_the_limits_of_a_transaction),
          WITH_LEADER(a_deposed_leader_writes_nothing),
          WITH_LEADER(each_attempt_at_a_checkpoint_fences_the_earlier_ones),
          WITH_LEADER(a_torn_row_is_accepted_only_if_the_log_replaces_it))
