#include "controlplane/fleet/network/reach.h"

#include "tests/lib/stores.h"

struct world {
    char *dir;
    struct store *store;
    struct cluster *cluster;
    struct node *node;
    struct config config;
    struct why reason;
};

static void put_subnet(struct world *w, const char *cidr)
{
    store_begin(w->store);
    store_put_document(w->store, DOCUMENT_EC2, "subnet-1",
                       json_pack("{s:s, s:s, s:s}", VPCS_TYPE, "subnet", "cidr", cidr, "zone", "a"));
    assert_ok(store_commit(w->store, &w->reason));
}

static void open_world(struct world *w)
{
    json_t *spec = json_pack("{s:{s:[s]}}", "brokerNodeGroupInfo", "clientSubnets", "subnet-1");

    *w = (struct world){ .dir = test_dir(), .config.network = CONFIG_ADDRESSES };
    w->store = stores_open(w->dir);
    w->cluster = store_cluster_new(w->store, "arn", "orders", spec, json_object());
    w->node = store_node_new(w->store, "node-a", "a");
    w->node->reported_ms = 100;
    w->config.address_ranges = (struct address_ranges){ { { 0x0a000000, 0xff000000, 8 } }, 1 };
    put_subnet(w, "10.0.1.0/24");
}

static void close_world(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

/* Takes the report, and returns the verdict on the cluster. */
static err_t report(struct world *w, const char *text, const char *peer)
{
    json_t *o = json_loads(text, 0, NULL);
    bool changed = false;
    err_t e;

    assert_non_null(o);
    assert_ok(reach_take_report(w->store, &w->config, w->node, o, peer, &changed, &w->reason));
    changed = false;
    assert_ok(reach_take_report(w->store, &w->config, w->node, o, peer, &changed, &w->reason));
    assert_false(changed);
    json_decref(o);
    e = reach_check_cluster(w->store, &w->config, w->cluster, 100, &w->reason);
    assert_int_equal(reach_closed_reason(w->store, &w->config, w->cluster, w->node) != NULL, e != ERR_OK);
    return e;
}

static void a_network_of_the_node_must_contain_the_subnet(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    assert_ok(report(&w, "{\"networks\": [\"10.0.1.5/24\"]}", NULL));
    assert_ok(report(&w, "{\"networks\": [7, \"x\", \"10.0.9.5/16\", \"10.0.1.10/32\"]}", NULL));
    assert_true(reach_is_node_address(w.store, "10.0.1.10"));
    assert_false(reach_is_node_address(w.store, "10.0.1.11"));
    assert_int_equal(report(&w, "{\"networks\": [\"10.0.1.5/25\", \"10.0.1.10/32\"]}", NULL), ERR_NOT_FOUND);
    assert_int_equal(report(&w, "{\"networks\": [\"10.0.2.5/24\"]}", "10.0.1.5"), ERR_NOT_FOUND);
    assert_non_null(strstr(w.reason.text, "no node in zone a can reach subnet subnet-1 (10.0.1.0/24)"));
    assert_int_equal(reach_check_cluster(w.store, &w.config, w.cluster, 101, &w.reason), ERR_AGAIN);
    w.config.network = CONFIG_HOST;
    assert_ok(report(&w, "{}", NULL));
    close_world(&w);
}

static void the_node_of_an_older_agent_needs_an_address_in_the_subnet(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    assert_ok(report(&w, "{}", "::ffff:10.0.1.5"));
    assert_true(reach_is_node_address(w.store, "10.0.1.5"));
    assert_ok(report(&w, "{\"node\": {\"address\": \"10.0.1.6\"}}", "10.0.2.5"));
    assert_ok(report(&w, "{\"firewall\": {\"addresses\": [\"fd00::1\", \"10.0.1.7\"]}}", "10.0.2.5"));
    assert_int_equal(report(&w, "{}", "10.0.2.5"), ERR_NOT_FOUND);
    put_subnet(&w, "127.0.0.0/24");
    assert_int_equal(report(&w, "{}", "127.0.0.1"), ERR_NOT_FOUND);
    close_world(&w);
}

static void only_reserved_addresses_are_used(void **state)
{
    char id[] = "subnet-a", zone[] = "a";
    struct world w;

    (void)state;
    open_world(&w);
    assert_ok(report(&w, "{\"networks\": [\"10.0.9.5/16\"]}", NULL));
    w.config.address_ranges.items[0] = (struct cidr){ 0x0a000100, 0xffffff80, 25 };
    assert_int_equal(reach_check_cluster(w.store, &w.config, w.cluster, 0, &w.reason), ERR_NOT_FOUND);
    assert_non_null(strstr(w.reason.text, "brokers.address_ranges"));
    w.config.subnets[w.config.subnets_n++] = (struct subnet){ id, zone, 0x0a000000, 0xfffffe00, NULL };
    assert_ok(reach_check_cluster(w.store, &w.config, w.cluster, 0, &w.reason));
    zone[0] = 'b';
    assert_int_equal(reach_check_cluster(w.store, &w.config, w.cluster, 0, &w.reason), ERR_NOT_FOUND);
    close_world(&w);
}

TEST_MAIN(TEST(a_network_of_the_node_must_contain_the_subnet),
          TEST(the_node_of_an_older_agent_needs_an_address_in_the_subnet),
          TEST(only_reserved_addresses_are_used))
