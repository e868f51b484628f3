#include "controlplane/store/replicator.h"

#include <stdio.h>
#include <unistd.h>

#include "controlplane/store/copy.h"
#include "controlplane/store/event.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/store_private.h"
#include "tests/lib/stores.h"

#define ARN "arn:aws:kafka:r:1:replicator/move/id-1"

static struct replicator *put_example(struct store *s)
{
    struct replicator *r = store_replicator_new(s, ARN, "move");

    store_set_text(&r->description, "text");
    store_set_text(&r->role_arn, "role");
    store_set_text(&r->current_version, "K1");
    store_set_text(&r->owner.state_code, "code");
    store_set_text(&r->owner.state_message, "message");
    store_set_task_host(s, r->owner.tasks[0], "node-1");
    store_set_json(&r->clusters, json_pack("[{s:s, s:{s:s}}, {s:s}]", "kafkaClusterAlias", "b",
                                           "amazonMskCluster", "mskClusterArn", "cluster",
                                           "kafkaClusterAlias", "a"));
    store_set_json(&r->flow,
                   json_pack("{s:s, s:s}", "sourceKafkaClusterAlias", "a", "targetKafkaClusterAlias", "b"));
    json_object_set_new(r->log_delivery, "replicatorLogDelivery", json_true());
    json_object_set_new(r->tags, "tag", json_string("value"));
    json_array_append_new(r->resolutions, json_string("token"));
    json_object_set_new(r->cutover, "id", json_integer(3));
    json_object_set_new(r->owner.fleet, "own", json_true());
    r->owner.state = OWNER_UPDATING;
    r->created_ms = 5;
    r->owner.tasks[0]->generation = 6;
    r->owner.tasks[0]->revision = 7;
    store_begin(s);
    store_put_owner(s, &r->owner);
    stores_commit(s);
    return r;
}

static void check_example(struct store *s)
{
    const struct replicator *r = store_replicator(s, str_of(ARN));

    assert_non_null(r);
    assert_ptr_equal(store_replicator_named(s, str_of("move")), r);
    assert_ptr_equal(store_find_owner(s, "id-1"), &r->owner);
    assert_ptr_equal(store_find_task(s, "node-1", "id-1/replicator"), r->owner.tasks[0]);
    assert_ptr_equal(store_replicator_using(s, "cluster"), r);
    assert_null(store_replicator_using(s, "other"));
    assert_null(store_replicator_cluster_arn(r, REPLICATOR_SOURCE));
    assert_string_equal(store_replicator_cluster_arn(r, REPLICATOR_TARGET), "cluster");
    assert_string_equal(r->description, "text");
    assert_string_equal(r->role_arn, "role");
    assert_string_equal(r->current_version, "K1");
    assert_string_equal(r->owner.state_code, "code");
    assert_string_equal(r->owner.state_message, "message");
    assert_string_equal(r->owner.tasks[0]->host, "node-1");
    assert_true(json_is_true(json_object_get(r->log_delivery, "replicatorLogDelivery")));
    assert_true(json_is_true(r->owner.logs));
    assert_string_equal(json_string_value(json_object_get(r->tags, "tag")), "value");
    assert_string_equal(json_string_value(json_array_get(r->resolutions, 0)), "token");
    assert_int_equal(json_integer_value(json_object_get(r->cutover, "id")), 3);
    assert_true(json_is_true(json_object_get(r->owner.fleet, "own")));
    assert_int_equal(r->owner.state, OWNER_UPDATING);
    assert_int_equal(r->created_ms, 5);
    assert_int_equal(r->owner.tasks[0]->generation, 6);
    assert_int_equal(r->owner.tasks[0]->revision, 7);
}

static void every_member_survives_a_restart_and_a_fork(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);
    OWNED(store) fork = NULL;

    (void)state;
    put_example(s);
    store_free(s);
    s = stores_open(dir);
    check_example(s);
    fork = store_fork(s);
    check_example(fork);
    store_begin(fork);
    store_remove_owner(fork, store_find_owner(fork, "id-1"));
    stores_commit(fork);
    check_example(s);
}

static void touching_gives_the_node_the_same_revision(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);
    const struct node *n = store_node_new(s, "node-1", "zone");
    struct replicator *r = put_example(s);
    int64_t revision;

    (void)state;
    store_begin(s);
    store_touch_task(s, r->owner.tasks[0]);
    store_put_owner(s, &r->owner);
    stores_commit(s);
    revision = n->revision;
    assert_true(revision > 7);
    store_free(s);
    s = stores_open(dir);
    assert_int_equal(store_replicator(s, str_of(ARN))->owner.tasks[0]->revision, revision);
}

static void count_event(void *ctx, const struct event *e)
{
    (void)e;
    ++*(int *)ctx;
}

static void events_outlive_the_replicator_for_a_limited_time(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);
    struct replicator *r = put_example(s);
    int kept = 0, expired = 0;

    (void)state;
    store_begin(s);
    store_remove_owner(s, &r->owner);
    store_events(s, ARN, 0, 10, count_event, &kept);
    store_run(s, "UPDATE event SET at_ms = at_ms - ?", "i", EVENT_GONE_MS + 1000);
    store_remove_owner(s, &store_replicator_new(s, ARN "0", "other")->owner);
    store_events(s, ARN, 0, 10, count_event, &expired);
    stores_commit(s);
    assert_int_equal(kept, 1);
    assert_int_equal(expired, 0);
    store_free(s);
    s = stores_open(dir);
    assert_true(list_empty(store_replicators(s)));
}

static void a_database_without_the_table_is_migrated(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED_MEM char *saved = mem_printf("%s/klammd.db.schema-17", dir);
    OWNED(store) s = stores_open(dir);

    (void)state;
    store_begin(s);
    store_put_node(s, store_node_new(s, "node-1", "zone"));
    stores_commit(s);
    assert_int_equal(sqlite3_exec(s->db, "DROP TABLE replicator; PRAGMA user_version = 17", NULL, NULL, NULL),
                     SQLITE_OK);
    store_free(s);
    s = stores_open(dir);
    assert_non_null(store_node(s, str_of("node-1")));
    assert_int_equal(access(saved, R_OK), 0);
    put_example(s);
    store_free(s);
    s = stores_open(dir);
    check_example(s);
}

static void a_damaged_row_is_reported(void **state)
{
    static const char *const damage[] = { "UPDATE replicator SET state = 99",
                                          "UPDATE replicator SET flow = '[]'",
                                          "UPDATE replicator SET fleet = '{'" };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(damage); i++) {
        OWNED_MEM char *dir = test_dir();
        OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
        struct store *s = stores_open(dir);
        struct why reason;

        put_example(s);
        assert_int_equal(sqlite3_exec(s->db, damage[i], NULL, NULL, NULL), SQLITE_OK);
        s = store_free(s);
        assert_int_equal(store_open(path, &s, &reason), ERR_CORRUPT);
        assert_non_null(strstr(reason.text, ARN));
    }
}

static err_t apply_to_standby(void *ctx, struct slice changes, struct replica_position *ret,
                              struct why *reterr)
{
    *ret = (struct replica_position){ 1, 1, 1 };
    assert_ok(replica_begin(ctx, NULL));
    assert_ok(tables_apply(replica_get_tables(ctx), changes, NULL));
    return replica_commit(ctx, ret, reterr);
}

static void fail_diverged(void *ctx, const char *reason)
{
    (void)ctx;
    fail_msg("diverged: %s", reason);
}

static void a_standby_and_a_backup_receive_the_replicator(void **state)
{
    OWNED_MEM char *dir = test_dir(), *standby_dir = test_dir(), *backup_dir = test_dir();
    OWNED_MEM char *path = mem_printf("%s/klammd.db", dir);
    OWNED_MEM char *standby_path = mem_printf("%s/klammd.db", standby_dir);
    OWNED_MEM char *backup_path = mem_printf("%s/klammd.db", backup_dir);
    OWNED(store) leader = stores_open(dir);
    OWNED(store) standby = NULL;
    OWNED(store) restored = NULL;
    OWNED(replica) copy = NULL;
    struct store_copy backup;
    FILE *file = fopen(backup_path, "wb");

    (void)state;
    assert_ok(replica_open(standby_path, &copy, NULL));
    assert_ok(
        store_publish_to(leader, &(struct store_publisher){ apply_to_standby, fail_diverged, copy }, NULL));
    put_example(leader);
    standby = stores_open(standby_dir);
    check_example(standby);

    assert_ok(store_copy(path, &backup, NULL));
    assert_non_null(file);
    assert_int_equal(fwrite(backup.bytes, 1, backup.n, file), backup.n);
    assert_int_equal(fclose(file), 0);
    store_copy_done(&backup);
    restored = stores_open(backup_dir);
    check_example(restored);
}

TEST_MAIN(TEST(every_member_survives_a_restart_and_a_fork), TEST(touching_gives_the_node_the_same_revision),
          TEST(events_outlive_the_replicator_for_a_limited_time),
          TEST(a_database_without_the_table_is_migrated), TEST(a_damaged_row_is_reported),
          TEST(a_standby_and_a_backup_receive_the_replicator))
