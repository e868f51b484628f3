#include "controlplane/store/operations.h"

#include "common/json.h"
#include "controlplane/store/store_private.h"
#include "tests/lib/stores.h"

enum { MANY = 20000, EVERY = 1000 };

static struct cluster *put_cluster(struct store *s, const char *name)
{
    OWNED_MEM char *arn = mem_printf("arn:aws:kafka:east:1:cluster/%s/u", name);
    struct cluster *c = store_cluster_new(s, arn, name, json_object(), json_object());

    store_set_text(&c->uuid, name);
    store_set_text(&c->kafka_id, "k");
    store_set_text(&c->current_version, "K1");
    store_put_cluster(s, c);
    return c;
}

/* The IDs do not sort in the order of creation. */
static char *format_arn(const char *region, const char *cluster, int id)
{
    return mem_printf("arn:aws:kafka:%s:1:cluster-operation/%s/u/%d-%d", region, cluster, id % 7, id);
}

static struct operation *put_operation(struct cluster *c, const char *region, int id,
                                       enum operation_state state)
{
    OWNED_MEM char *arn = format_arn(region, c->name, id);
    struct operation *o = store_operation_new(c->store, arn, c->arn, "REBOOT_NODE");

    o->state = state;
    o->created_ms = id;
    if (id % 2)
        json_object_set_new(o->plan, "odd", json_true());
    store_put_operation(c->store, o);
    return o;
}

static struct operation *find_operation(struct store *s, const char *cluster, int id)
{
    OWNED_MEM char *arn = format_arn("east", cluster, id);

    return store_operation(s, str_of(arn));
}

static json_int_t count_in_state(struct store *s, const char *state)
{
    return json_get_int(json_object_get(store_count_operations(s), "REBOOT_NODE"), state);
}

/* Expects the operations first, first - step, ... down to 1, and returns SQLite's number of steps. */
static int expect_list(struct store *s, const char *cluster_arn, const char *member, int first, int step)
{
    OWNED(operation_cursor) cursor = operation_cursor_new(s, cluster_arn, member);

    for (int id = first; id > 0; id -= step) {
        assert_true(operation_cursor_next(cursor));
        assert_int_equal(cursor->number, id);
        assert_int_equal(operation_cursor_read(cursor)->created_ms, id);
    }
    assert_false(operation_cursor_next(cursor));
    return sqlite3_stmt_status(cursor->rows, SQLITE_STMTSTATUS_VM_STEP, 0);
}

/* Writes finished operations as an earlier run would have left them; every thousandth is of cluster a-b. */
static void insert_history(struct store *s)
{
    store_run(s,
              "WITH RECURSIVE ids(id) AS (VALUES (1) UNION ALL SELECT id + 1 FROM ids WHERE id < ?),"
              " named AS (SELECT id, iif(id % ? = 0, 'a-b', 'a') AS name FROM ids)"
              " INSERT INTO operation SELECT"
              " printf('arn:aws:kafka:east:1:cluster-operation/%s/u/%d-%d', name, id % 7, id),"
              " printf('arn:aws:kafka:east:1:cluster/%s/u', name), 'REBOOT_NODE', 2, NULL, NULL, NULL,"
              " id, id, '{}', '{}', '{}' FROM named",
              "ii", (int64_t)MANY, (int64_t)EVERY);
}

static void a_long_history_stays_on_disk(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    struct cluster *small;

    (void)state;
    store_begin(s);
    put_cluster(s, "a");
    put_cluster(s, "a-b");
    insert_history(s);
    stores_commit(s);
    store_free(s);
    s = stores_open(dir);
    small = store_cluster_named(s, str_of("a-b"));
    assert_int_equal(s->operations.by_arn.n, 2);
    assert_int_equal(small->newest->created_ms, MANY);
    assert_int_equal(count_in_state(s, "REBOOT_COMPLETE"), MANY);
    assert_in_range(expect_list(s, small->arn, NULL, MANY, EVERY), 1, MANY / 10);
    expect_list(s, NULL, NULL, MANY, 1);
    for (int id = 1; id < EVERY; id++)
        assert_int_equal(find_operation(s, "a", id)->created_ms, id);
    assert_int_equal(s->operations.by_arn.n, 2 + OPERATIONS_CACHED);
    assert_null(find_operation(s, "a", EVERY));
    assert_null(store_get_failure(s));
    store_free(s);
}

static void only_finished_and_superseded_operations_leave_memory(void **state)
{
    enum { LAST = 2 * OPERATIONS_CACHED + 1 };
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);
    struct operation *unfinished, *newest, *used;
    struct cluster *c, *other;

    (void)state;
    store_begin(s);
    c = put_cluster(s, "a");
    other = put_cluster(s, "b");
    unfinished = put_operation(c, "east", 1, OPERATION_PENDING);
    newest = put_operation(other, "east", 2, OPERATION_FAILED);
    used = put_operation(c, "east", 3, OPERATION_COMPLETE);
    for (int id = 4; id <= LAST; id++) {
        put_operation(c, "east", id, OPERATION_COMPLETE);
        assert_ptr_equal(find_operation(s, "a", 3), used);
    }
    assert_int_equal(s->operations.by_arn.n, 3 + OPERATIONS_CACHED);
    assert_ptr_equal(find_operation(s, "a", 1), unfinished);
    assert_ptr_equal(find_operation(s, "b", 2), newest);
    assert_int_equal(count_in_state(s, "PENDING"), 1);
    unfinished->state = OPERATION_FAILED;
    store_put_operation(s, unfinished);
    store_put_operation(s, find_operation(s, "a", 4)); /* it is read within the transaction */
    store_remove_cluster(s, other);
    stores_commit(s);
    assert_int_equal(s->operations.by_arn.n, 1 + OPERATIONS_CACHED);
    assert_int_equal(count_in_state(s, "PENDING"), 0);
    assert_int_equal(count_in_state(s, "REBOOT_FAILED"), 2);
    assert_int_equal(count_in_state(s, "REBOOT_COMPLETE"), LAST - 2);
    assert_int_equal(c->newest->created_ms, LAST);
}

static void a_list_spans_a_change_of_the_region_and_outlives_its_cluster(void **state)
{
    static const char arn[] = "arn:aws:kafka:east:1:cluster/a/u";
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    struct cluster *c;

    (void)state;
    store_begin(s);
    c = put_cluster(s, "a");
    for (int id = 1; id <= 5; id++)
        put_operation(c, id < 3 ? "east" : "west", id, OPERATION_COMPLETE);
    store_remove_cluster(s, c);
    stores_commit(s);
    for (int run = 0; run < 2; run++) {
        expect_list(s, arn, NULL, 5, 1);
        expect_list(s, arn, "odd", 5, 2);
        expect_list(s, NULL, "odd", 5, 2);
        expect_list(s, "arn:aws:kafka:west:1:cluster/a/u", NULL, 0, 1);
        store_free(s);
        s = stores_open(dir);
    }
    store_free(s);
}

static void a_fork_has_only_unfinished_operations_and_keeps_its_own(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);
    OWNED(store) fork = NULL;
    struct cluster *c;

    (void)state;
    store_begin(s);
    c = put_cluster(s, "a");
    put_operation(c, "east", 1, OPERATION_COMPLETE);
    put_operation(c, "east", 2, OPERATION_IN_PROGRESS);
    stores_commit(s);
    fork = store_fork(s);
    assert_null(find_operation(fork, "a", 1));
    assert_int_not_equal(find_operation(fork, "a", 2)->serial, c->newest->serial);
    store_begin(fork);
    for (int id = 3; id < 2 * OPERATIONS_CACHED; id++)
        put_operation(store_cluster(fork, str_of(c->arn)), "east", id, OPERATION_COMPLETE);
    stores_commit(fork);
    assert_non_null(find_operation(fork, "a", 3));
    assert_int_equal(count_in_state(s, "REBOOT_COMPLETE"), 1);
}

static void a_failed_read_breaks_the_store(void **state)
{
    OWNED_MEM char *dir = test_dir();
    OWNED(store) s = stores_open(dir);

    (void)state;
    store_run(s, "DROP TABLE operation", "");
    assert_null(store_get_failure(s));
    assert_null(find_operation(s, "a", 1));
    assert_non_null(store_get_failure(s));
    store_begin(s);
    assert_int_equal(store_commit(s, NULL), ERR_IO);
}

TEST_MAIN(TEST(a_long_history_stays_on_disk), TEST(only_finished_and_superseded_operations_leave_memory),
          TEST(a_list_spans_a_change_of_the_region_and_outlives_its_cluster),
          TEST(a_fork_has_only_unfinished_operations_and_keeps_its_own), TEST(a_failed_read_breaks_the_store))
