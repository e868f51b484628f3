#include "tests/lib/stores.h"

#include "controlplane/fleet/nodes/etcd_guard.h"
#include "controlplane/store/node_state.h"

static char urls[][32] = { "https://10.0.0.1:2379", "https://10.0.0.2:2379", "https://[fd00::3]:2379",
                           "https://D.example.com:2379", "https://10.0.0.5:2379" };
static const struct etcd_config five = { .endpoints = { urls[0], urls[1], urls[2], urls[3], urls[4] },
                                         .endpoints_n = ARRAY_LEN(urls) };

/* Nodes a to d each have the member with their index, and report it in another way. */
static struct store *open_world(const char *dir)
{
    static const char *const names[] = { "a", "b", "c", "d", "10" };
    struct store *s = stores_open(dir);

    store_begin(s);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        store_put_node(s, store_node_new(s, names[i], "zone"));
    store_put_document(s, DOCUMENT_NODE_ADDRESS, "a", json_pack("{s:s}", "address", "10.0.0.1"));
    store_put_document(s, DOCUMENT_NODE_NETWORKS, "b", json_pack("{s:{s:i}}", "addresses", "10.0.0.2", 24));
    store_put_document(s, DOCUMENT_FIREWALL, "c", json_pack("{s:[s,s]}", "addresses", "10.0.1.3", "fd00::3"));
    return s;
}

static void close_world(struct store *s)
{
    stores_commit(s);
    store_free(s);
}

/* `health` has a character for each member: + healthy, - not healthy, ? unknown. NULL expects a pass. */
static void expect_verdict(struct store *s, const char *node, const char *health, const char *expected)
{
    json_auto_t *states = json_array();
    OWNED_BUF reason = { 0 };

    for (unsigned i = 0; health[i]; i++)
        if (health[i] != '?')
            json_array_append_new(
                states, json_pack("{s:s, s:b}", "url", five.endpoints[i], "healthy", health[i] == '+'));
    assert_int_equal(etcd_guard_judge(s, &five, states, node, &reason), !expected);
    assert_true(expected ? strstr(buf_text(&reason), expected) != NULL : !reason.n);
}

static void a_member_is_found_by_address_or_name(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = open_world(dir);

    (void)state;
    for (char name[] = "a"; *name <= 'd'; ++*name)
        assert_ptr_equal(etcd_guard_find_endpoint(s, &five, name), five.endpoints[*name - 'a']);
    assert_null(etcd_guard_find_endpoint(s, &five, "10"));
    assert_null(etcd_guard_find_endpoint(s, &(struct etcd_config){ 0 }, "a"));
    close_world(s);
}

static void only_the_loss_of_the_quorum_is_refused(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = open_world(dir);

    (void)state;
    expect_verdict(s, "a", "+++++", NULL);
    expect_verdict(s, "a", "++++-", NULL);
    expect_verdict(s, "a", "+++--", "would have 2 of 5 members, but needs 3");
    expect_verdict(s, "d", "+++--", NULL);
    expect_verdict(s, "10", "+++--", NULL);
    expect_verdict(s, "a", "?????", "is not known yet");
    expect_verdict(s, "10", "?????", NULL);
    close_world(s);
}

static void members_of_nodes_in_maintenance_do_not_count(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = open_world(dir);

    (void)state;
    node_state_put(s, "b", (struct node_state){ .maintenance = NODE_MAINTENANCE_ACTIVE });
    expect_verdict(s, "a", "+++++", NULL);
    node_state_put(s, "c", (struct node_state){ .maintenance = NODE_MAINTENANCE_ENTERING });
    expect_verdict(s, "a", "+++++", "Node c, with the member https://[fd00::3]:2379, is in maintenance.");
    expect_verdict(s, "c", "++++-", "would have 2 of 5");
    node_state_put(s, "c", (struct node_state){ .maintenance = NODE_MAINTENANCE_LEAVING });
    expect_verdict(s, "a", "+++++", NULL);
    close_world(s);
}

TEST_MAIN(TEST(a_member_is_found_by_address_or_name), TEST(only_the_loss_of_the_quorum_is_refused),
          TEST(members_of_nodes_in_maintenance_do_not_count))
