#include "tests/lib/stores.h"

#include "common/buf.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/store_private.h"

static struct cluster *add_cluster(struct store *s, const char *uuid)
{
    struct cluster *c = store_cluster_new(s, uuid, uuid, json_object(), json_object());

    store_set_text(&c->uuid, uuid);
    return c;
}

static struct process *add_broker(struct cluster *c, int32_t id, const char *host)
{
    struct process *p = store_process_new(c, PROCESS_BROKER, id);

    placement_set_host(p, host);
    return p;
}

static void expect_on(struct store *s, const char *host, const char *ids)
{
    OWNED_BUF found = { 0 };

    for (const struct process *p = placement_first_on(s, host); p; p = p->next_on_host) {
        OWNED_MEM char *id = store_process_id(p);

        assert_ptr_equal(store_process(s, str_of(id)), p);
        buf_printf(&found, "%s ", id);
    }
    assert_string_equal(found.n ? buf_text(&found) : "", ids);
}

static void lookups_follow_additions_moves_and_removals(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    struct cluster *old = add_cluster(s, "old"), *young = add_cluster(s, "young");
    struct process *moved;

    (void)state;
    expect_on(s, "a", "");
    (void)add_broker(young, 1, "a");
    moved = add_broker(old, 1, "a");
    (void)add_broker(old, 2, "b");
    expect_on(s, "a", "old/broker-1 young/broker-1 ");
    placement_set_host(moved, "b");
    expect_on(s, "a", "young/broker-1 ");
    expect_on(s, "b", "old/broker-1 old/broker-2 ");
    process_forget(moved);
    expect_on(s, "b", "old/broker-2 ");
    cluster_forget(young);
    expect_on(s, "a", "");
    assert_null(store_process(s, str_of("young/broker-1")));
    assert_null(store_process(s, str_of("old/broker-1")));
    assert_null(store_process(s, str_of("old")));
    assert_null(store_process(s, str_of("")));
    store_free(s);
}

TEST_MAIN(TEST(lookups_follow_additions_moves_and_removals))
