#include "tests/lib/stores.h"

#include <signal.h>
#include <sqlite3.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/clock.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store.h"

static void put_cluster(struct store *s, int i)
{
    OWNED_MEM char *arn = mem_printf("arn:%d", i), *name = mem_printf("name-%d", i);
    OWNED_MEM char *uuid = mem_printf("uuid-%d", i), *address = mem_printf("127.0.0.%d", i);
    struct cluster *c = store_cluster_new(s, arn, name, json_object(), json_object());
    struct process *p = store_process_new(c, PROCESS_BROKER, 1);

    store_set_text(&c->uuid, uuid);
    store_set_text(&c->kafka_id, "k");
    store_set_text(&c->current_version, "v");
    store_set_text(&p->host, "h");
    store_set_text(&p->zone, "z");
    store_set_text(&p->subnet_id, "s");
    store_set_text(&p->address, address);
    p->revision = store_next_revision(s);
    store_put_cluster(s, c);
    store_put_process(s, p);
}

static void what_is_committed_is_there_after_opening_anew(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    struct cluster *scaled;
    struct process *p;
    struct node *removed;
    struct why reason;
    int64_t next;

    (void)state;
    store_begin(s);
    put_cluster(s, 1);
    put_cluster(s, 2);
    scaled = store_cluster(s, str_of("arn:1"));
    json_object_set_new(scaled->scaling, "policy", json_string("p"));
    store_put_scaling(s, scaled);
    store_put_operation(s, store_operation_new(s, "op", "arn:1", "CREATE_CLUSTER"));
    store_put_node(s, store_node_new(s, "n", "z"));
    removed = store_node_new(s, "lost", "z");
    removed->removed_ms = 7;
    store_put_node(s, removed);
    assert_ok(store_commit(s, &reason));
    next = store_next_revision(s);
    s = store_free(s);
    s = stores_open(dir);
    assert_int_equal(store_node(s, str_of("n"))->removed_ms, 0);
    assert_int_equal(store_node(s, str_of("lost"))->removed_ms, 7);
    scaled = store_cluster(s, str_of("arn:1"));
    assert_non_null(scaled);
    assert_string_equal(json_string_value(json_object_get(scaled->scaling, "policy")), "p");
    assert_int_equal(json_object_size(store_cluster(s, str_of("arn:2"))->scaling), 0);
    p = store_process(s, str_of("uuid-2/broker-1"));
    assert_non_null(p);
    assert_string_equal(p->address, "127.0.0.2");
    assert_true(store_next_revision(s) >= next);
    assert_true(store_opened_revision(s) > clock_wall_ms() - 60000); /* above what an older copy knows of */
    assert_non_null(store_node(s, str_of("n")));
    assert_non_null(store_active_operation(s, store_cluster(s, str_of("arn:1"))));
    store_begin(s);
    store_remove_cluster(s, store_cluster(s, str_of("arn:2")));
    assert_ok(store_commit(s, &reason));
    s = store_free(s);
    s = stores_open(dir);
    assert_null(store_cluster(s, str_of("arn:2")));
    assert_null(store_process(s, str_of("uuid-2/broker-1")));
    store_free(s);
}

static void a_token_has_one_taker_who_may_ask_again_but_not_after_its_time(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    struct why reason;

    (void)state;
    store_begin(s);
    store_put_token(s, "a", 100);
    store_put_token(s, "b", 100);
    store_put_token(s, "d", STORE_TOKEN_MS);
    store_put_token(s, "e", 100 + 2 * STORE_TOKEN_MS + 1); /* made while the clock was ahead */
    assert_true(store_take_token(s, "a", "k", 98));
    assert_true(store_take_token(s, "a", "k", 99));
    assert_false(store_take_token(s, "a", "other", 99));
    assert_false(store_take_token(s, "a", "k", 100));
    assert_false(store_take_token(s, "b", "k", 100));
    assert_false(store_take_token(s, "c", "k", 0));
    assert_false(store_take_token(s, "e", "k", 100));
    assert_true(store_take_token(s, "d", "k", 100));
    assert_true(store_take_token(s, "d", "k", 99 + STORE_TOKEN_AGAIN_MS));
    assert_false(store_take_token(s, "d", "k", 100 + STORE_TOKEN_AGAIN_MS));
    assert_ok(store_commit(s, &reason));
    store_free(s);
}

/* The child commits clusters one by one and tells each; the parent kills it and counts. */
static void nothing_told_is_lost_when_the_process_is_killed(void **state)
{
    OWNED_MEM char *dir = test_dir();
    int fds[2], told = 0;
    uint8_t byte;
    struct store *s;
    pid_t child;

    (void)state;
    assert_int_equal(pipe(fds), 0);
    child = fork();
    if (!child) {
        struct why reason;

        s = stores_open(dir);
        for (int i = 1; i < 250; i++) {
            store_begin(s);
            put_cluster(s, i);
            if (store_commit(s, &reason) || write(fds[1], "x", 1) != 1)
                _exit(1);
        }
        _exit(0);
    }
    close(fds[1]);
    while (told < 20 && read(fds[0], &byte, 1) == 1)
        told++;
    kill(child, SIGKILL);
    while (read(fds[0], &byte, 1) == 1)
        told++;
    close(fds[0]);
    waitpid(child, NULL, 0);
    s = stores_open(dir);
    for (int i = 1; i <= told; i++) {
        OWNED_MEM char *arn = mem_printf("arn:%d", i);

        assert_non_null(store_cluster(s, str_of(arn)));
    }
    store_free(s);
}

static void a_newer_schema_is_refused(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
    struct store *s = store_free(stores_open(dir));
    struct why reason;
    sqlite3 *db;

    (void)state;
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, "PRAGMA user_version = 999", NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
    assert_int_equal(store_open(path, &s, &reason), ERR_UNSUPPORTED);
}

/* As d99bbb6 left it, with a cluster and a configuration. */
static const char released[] =
    "CREATE TABLE cluster (arn TEXT PRIMARY KEY, name TEXT NOT NULL UNIQUE, uuid TEXT NOT NULL UNIQUE,"
    " kafka_id TEXT NOT NULL, current_version TEXT NOT NULL, state INTEGER NOT NULL, state_code TEXT,"
    " state_message TEXT, created_ms INTEGER NOT NULL, brokers INTEGER NOT NULL, spec TEXT NOT NULL,"
    " tags TEXT NOT NULL, policy TEXT, policy_version TEXT) STRICT;"
    "CREATE TABLE process (cluster_arn TEXT NOT NULL REFERENCES cluster(arn) ON DELETE CASCADE,"
    " kind INTEGER NOT NULL, node_id INTEGER NOT NULL, host TEXT NOT NULL, zone TEXT NOT NULL,"
    " subnet_id TEXT NOT NULL, address TEXT NOT NULL, wanted INTEGER NOT NULL, revision INTEGER NOT NULL,"
    " seen INTEGER NOT NULL, reason TEXT, added_ms INTEGER NOT NULL, restart INTEGER NOT NULL DEFAULT 0,"
    " PRIMARY KEY (cluster_arn, kind, node_id)) STRICT;"
    "CREATE UNIQUE INDEX process_address ON process(address);"
    "CREATE TABLE operation (arn TEXT PRIMARY KEY, cluster_arn TEXT NOT NULL, type TEXT NOT NULL,"
    " state INTEGER NOT NULL, step TEXT, error_code TEXT, error_message TEXT, created_ms INTEGER NOT NULL,"
    " ended_ms INTEGER NOT NULL, source TEXT NOT NULL DEFAULT '{}', target TEXT NOT NULL DEFAULT '{}',"
    " plan TEXT NOT NULL DEFAULT '{}') STRICT;"
    "CREATE TABLE node (name TEXT PRIMARY KEY, zone TEXT NOT NULL, cpus INTEGER NOT NULL,"
    " memory_bytes INTEGER NOT NULL, disk_bytes INTEGER NOT NULL, joined_ms INTEGER NOT NULL,"
    " revision INTEGER NOT NULL, removed_ms INTEGER NOT NULL DEFAULT 0,"
    " installation TEXT NOT NULL DEFAULT '') STRICT;"
    "CREATE TABLE token (hash TEXT PRIMARY KEY, expires_ms INTEGER NOT NULL, taker TEXT) STRICT;"
    "CREATE TABLE counter (name TEXT PRIMARY KEY, value INTEGER NOT NULL) STRICT;"
    "INSERT INTO counter VALUES ('revision', 5);"
    "CREATE TABLE configuration (arn TEXT PRIMARY KEY, name TEXT NOT NULL UNIQUE, description TEXT,"
    " kafka_versions TEXT NOT NULL, created_ms INTEGER NOT NULL) STRICT;"
    "CREATE TABLE configuration_revision (configuration_arn TEXT NOT NULL REFERENCES configuration(arn)"
    " ON DELETE CASCADE, number INTEGER NOT NULL, description TEXT, properties TEXT NOT NULL,"
    " created_ms INTEGER NOT NULL, PRIMARY KEY (configuration_arn, number)) STRICT;"
    "CREATE TABLE rebalance (cluster_arn TEXT PRIMARY KEY REFERENCES cluster(arn) ON DELETE CASCADE,"
    " wish TEXT NOT NULL) STRICT;"
    "CREATE TABLE scaling (cluster_arn TEXT PRIMARY KEY REFERENCES cluster(arn) ON DELETE CASCADE,"
    " settings TEXT NOT NULL) STRICT;"
    "CREATE TABLE event (cluster_arn TEXT NOT NULL, number INTEGER NOT NULL, at_ms INTEGER NOT NULL,"
    " type TEXT NOT NULL, message TEXT NOT NULL, detail TEXT NOT NULL, PRIMARY KEY (cluster_arn, number))"
    " STRICT, WITHOUT ROWID;"
    "INSERT INTO cluster VALUES ('arn:1', 'one', 'u', 'k', 'K1', 1, NULL, NULL, 7, 3,"
    " '{\"kafkaVersion\":\"4.3.0\"}', '{\"a\":\"b\"}', NULL, NULL);"
    "INSERT INTO configuration VALUES ('arn:z', 'z', NULL, '[]', 1), ('arn:a', 'a', 'd', '[]', 2);"
    "INSERT INTO configuration_revision VALUES ('arn:z', 1, NULL, 'x=1', 1), ('arn:a', 1, 'd', '', 2);"
    "PRAGMA user_version = 10;";

/* So that the release before opens it when people go back. */
static void check_it_is_kept(const char *path, int schema)
{
    OWNED_MEM char *kept = mem_printf("%s.schema-%d", path, schema);
    sqlite3_stmt *q;
    sqlite3 *db;

    assert_int_equal(sqlite3_open(kept, &db), SQLITE_OK);
    assert_int_equal(sqlite3_prepare_v2(db, "SELECT user_version, name FROM pragma_user_version, cluster", -1,
                                        &q, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(q), SQLITE_ROW);
    assert_int_equal(row_int(q, "user_version"), schema);
    assert_string_equal(row_text(q, "name"), "one");
    sqlite3_finalize(q);
    sqlite3_close(db);
}

static void what_a_released_version_has_stored_is_there(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
    const struct configuration *k;
    const json_t *one;
    struct store *s;
    struct why reason;
    sqlite3 *db;

    (void)state;
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, released, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
    s = stores_open(dir);
    assert_string_equal(store_cluster(s, str_of("arn:1"))->current_version, "K1");
    check_it_is_kept(path, 10);
    k = store_configuration(s, str_of("arn:z"));
    assert_string_equal(store_configuration_latest(k)->properties, "x=1");
    assert_int_equal(json_object_size(store_documents(s, DOCUMENT_EC2)), 0);
    store_begin(s);
    store_put_document(s, DOCUMENT_EC2, "sg-1", json_pack("{s:s}", "name", "n"));
    store_put_document(s, DOCUMENT_EC2, "sg-2", json_pack("{s:s}", "name", "m"));
    store_put_document(s, DOCUMENT_EC2, "sg-1", json_pack("{s:s}", "name", "o"));
    store_put_document(s, DOCUMENT_EC2, "sg-2", NULL);
    assert_ok(store_commit(s, &reason));
    store_free(s);
    s = stores_open(dir);
    assert_int_equal(json_object_size(store_documents(s, DOCUMENT_EC2)), 1);
    one = store_document(s, DOCUMENT_EC2, "sg-1");
    assert_string_equal(json_string_value(json_object_get(one, "name")), "o");
    store_free(s);
}

static const char *path_of(struct store *s, const char *name)
{
    return json_string_value(
        json_object_get(json_object_get(store_identities(s, "user"), name), "path"));
}

static void identities_are_kept_by_kind_and_each_change_is_counted(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir), *fork;
    struct cluster *c = store_cluster_new(s, "arn:1", "n", json_object(), json_object());
    int64_t seen = store_access_revision(s);
    struct why reason;

    (void)state;
    store_begin(s);
    store_put_identity(s, "user", "alice", json_pack("{s:s}", "path", "/"));
    store_put_identity(s, "user", "alice", json_pack("{s:s}", "path", "/a/"));
    store_put_identity(s, "user", "bob", json_object());
    store_put_identity(s, "role", "alice", json_object());
    store_remove_identity(s, "user", "bob");
    assert_ok(store_commit(s, &reason));
    assert_int_equal(store_access_revision(s), seen + 5);
    fork = store_fork(s);
    store_begin(fork);
    store_remove_identity(fork, "user", "alice");
    assert_ok(store_commit(fork, &reason));
    store_free(fork);
    assert_string_equal(path_of(s, "alice"), "/a/");
    seen = store_access_revision(s);
    store_begin(s);
    store_set_text(&c->uuid, "u");
    store_set_text(&c->kafka_id, "k");
    store_set_text(&c->current_version, "K1");
    store_put_cluster(s, c);
    assert_int_equal(store_access_revision(s), seen);
    store_set_text(&c->policy, "{}");
    store_set_text(&c->policy_version, "V1");
    store_put_cluster(s, c);
    store_put_cluster(s, c);
    assert_int_equal(store_access_revision(s), seen + 1);
    json_object_set_new(c->tags, "env", json_string("prod"));
    store_put_cluster(s, c);
    store_put_cluster(s, c);
    assert_ok(store_commit(s, &reason));
    assert_int_equal(store_access_revision(s), seen + 2);
    store_free(s);
    s = stores_open(dir);
    assert_string_equal(path_of(s, "alice"), "/a/");
    assert_int_equal(json_object_size(store_identities(s, "user")), 1);
    assert_int_equal(json_object_size(store_identities(s, "role")), 1);
    store_free(s);
}

TEST_MAIN(TEST(what_is_committed_is_there_after_opening_anew),
          TEST(a_token_has_one_taker_who_may_ask_again_but_not_after_its_time),
          TEST(nothing_told_is_lost_when_the_process_is_killed), TEST(a_newer_schema_is_refused),
          TEST(what_a_released_version_has_stored_is_there),
          TEST(identities_are_kept_by_kind_and_each_change_is_counted))
