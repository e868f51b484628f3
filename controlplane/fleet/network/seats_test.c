#include "controlplane/fleet/network/seats.h"

#include "controlplane/fleet/network/listeners.h"
#include "controlplane/store/placement.h"
#include "tests/lib/stores.h"

struct world {
    char *dir;
    struct store *store;
    struct cluster *cluster;
    struct config config;
};

static void open_world(struct world *w, int ports)
{
    *w = (struct world){ .dir = test_dir() };
    w->store = stores_open(w->dir);
    w->cluster = store_cluster_new(w->store, "arn", "orders", json_object(), json_object());
    store_set_text(&w->cluster->uuid, "3c4513cf-7b59-41cd-ad80-8e9781745c39-1");
    w->config.network = CONFIG_HOST;
    w->config.ports_first = 20000;
    w->config.ports_last = 20000 + ports - 1;
}

static void close_world(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

static struct process *add(struct world *w, int32_t id, const char *address, const char *node)
{
    struct process *p = store_process_new(w->cluster, PROCESS_BROKER, id);

    store_set_text(&p->address, address);
    placement_set_host(p, node);
    seats_give(w->store, &w->config, p);
    return p;
}

static void say(struct world *w, const char *node, const char *address, const char *advertised)
{
    struct node_facts f = { 0 };
    struct why reason;

    (void)snprintf(f.address, sizeof(f.address), "%s", address);
    (void)snprintf(f.advertised, sizeof(f.advertised), "%s", advertised);
    assert_ok(seats_take(w->store, store_node_new(w->store, node, "a"), &f, &reason));
}

static void every_port_of_msk_has_one_of_its_own(void **state)
{
    static const int ports[] = { 9092,  9093,  9094, 9095, 9096, 9098, 11001, 11002,
                                 14001, 14002, 14003, 9194, 9196, 9198 };
    const struct seat t = { .ports = 20016 }, own = { 0 };
    bool seen[SEATS_BLOCK] = { false };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
        int port = seats_port(&t, ports[i]) - 20016;

        assert_in_range(port, 0, SEATS_BLOCK - 1);
        assert_false(seen[port]);
        seen[port] = true;
        assert_int_equal(seats_port(&own, ports[i]), ports[i]);
    }
    assert_int_equal(seats_port(&t, 14001), seats_port(&t, 14004)); /* of the next broker */
}

static int get_block(struct world *w, const struct process *p)
{
    struct seat t;

    assert_true(seats_find(w->store, p, &t));
    return (t.ports - 20000) / SEATS_BLOCK;
}

static struct process *expect_block(struct world *w, const char *node, int block)
{
    static int32_t id;
    struct process *p = add(w, ++id, "10.1.1.11", node);

    assert_int_equal(get_block(w, p), block);
    return p;
}

static int count_free(struct world *w, const char *node)
{
    struct placement_node n = { .name = node };

    seats_count_free(w->store, &w->config, &(struct placement){ .nodes = &n, .nodes_n = 1 });
    assert_true(n.port_group);
    return n.free_blocks;
}

/* Opens a transaction, with the nodes a, b and c at addresses of their own. */
static void open_three_nodes(struct world *w, int blocks)
{
    open_world(w, blocks * SEATS_BLOCK);
    say(w, "a", "10.0.0.1", "");
    say(w, "b", "10.0.0.2", "");
    say(w, "c", "10.0.0.3", "");
    store_begin(w->store);
}

static void blocks_are_given_once_and_again_when_they_are_free(void **state)
{
    struct world w;
    struct process *first;

    (void)state;
    open_three_nodes(&w, 2);
    first = expect_block(&w, "a", 0);
    assert_int_equal(count_free(&w, "a"), 1);
    expect_block(&w, "a", 1);
    assert_int_equal(count_free(&w, "a"), 0);
    store_remove_process(w.store, first);
    expect_block(&w, "a", 0);
    close_world(&w);
}

static void a_block_is_reused_on_another_node_only_after_all_are_in_use(void **state)
{
    struct world w;

    (void)state;
    open_three_nodes(&w, 3);
    expect_block(&w, "a", 0);
    expect_block(&w, "b", 1);
    expect_block(&w, "c", 2);
    expect_block(&w, "a", 1);
    expect_block(&w, "c", 0);
    expect_block(&w, "b", 2);
    assert_int_equal(count_free(&w, "b"), 1);
    close_world(&w);
}

static void nodes_with_one_address_or_name_share_their_blocks(void **state)
{
    struct world w;

    (void)state;
    open_world(&w, 3 * SEATS_BLOCK);
    say(&w, "a", "10.0.0.1", "");
    say(&w, "b", "10.0.0.2", "Gate.example.org");
    say(&w, "c", "10.0.0.1", "gate.example.org");
    say(&w, "d", "10.0.0.4", "10.0.0.2");
    say(&w, "alone", "10.0.0.5", "");
    store_begin(w.store);
    expect_block(&w, "a", 0);
    expect_block(&w, "b", 1);
    expect_block(&w, "alone", 2);
    expect_block(&w, "d", 2);
    assert_int_equal(count_free(&w, "c"), 0);
    assert_int_equal(count_free(&w, "alone"), 2);
    store_node(w.store, str_of("a"))->removed_ms = 1;
    assert_int_equal(count_free(&w, "c"), 1);
    close_world(&w);
}

static void a_process_that_moves_keeps_its_block_if_it_is_free(void **state)
{
    struct world w;
    struct process *p, *other;

    (void)state;
    open_three_nodes(&w, 2);
    p = expect_block(&w, "a", 0);
    other = expect_block(&w, "a", 1);
    expect_block(&w, "c", 0);
    seats_move(w.store, &w.config, p, "b");
    assert_true(get_block(&w, p) == 0 && !p->restart);
    seats_move(w.store, &w.config, p, "c");
    assert_true(get_block(&w, p) == 1 && p->restart);
    assert_string_equal(p->host, "c");
    assert_false(seats_can_move(w.store, &w.config, other, "c"));
    assert_true(seats_can_move(w.store, &w.config, p, "c"));
    close_world(&w);
}

static void a_reservation_holds_the_target_and_then_the_source(void **state)
{
    struct world w;
    struct process *p;

    (void)state;
    open_three_nodes(&w, 3);
    p = expect_block(&w, "a", 0);
    expect_block(&w, "c", 1);
    expect_block(&w, "c", 2);
    expect_block(&w, "b", 0);
    seats_reserve(w.store, &w.config, p, "b");
    assert_int_equal(get_block(&w, p), 0);
    expect_block(&w, "b", 2);
    assert_int_equal(count_free(&w, "b"), 0);
    seats_move(w.store, &w.config, p, "b");
    assert_int_equal(get_block(&w, p), 1);
    assert_int_equal(count_free(&w, "a"), 2);
    seats_move(w.store, &w.config, p, "a");
    assert_int_equal(get_block(&w, p), 0);
    seats_end_reservation(w.store, p);
    assert_int_equal(count_free(&w, "b"), 1);
    close_world(&w);
}

static void a_block_of_an_earlier_range_is_not_overlapped(void **state)
{
    struct world w;
    struct process *p;

    (void)state;
    open_three_nodes(&w, 3);
    w.config.ports_first += SEATS_BLOCK / 2;
    p = expect_block(&w, "a", 0);
    w.config.ports_first = 20000;
    assert_int_equal(count_free(&w, "a"), 1);
    expect_block(&w, "a", 2);
    w.config.ports_first = 20000 + SEATS_BLOCK * 2;
    seats_move(w.store, &w.config, p, "b");
    assert_int_equal(get_block(&w, p), 0);
    close_world(&w);
}

static void a_node_is_known_once_its_agent_has_said_where_it_is(void **state)
{
    struct world w;
    struct process *p;
    struct seat t;
    OWNED_BUF routes = { 0 };

    (void)state;
    open_world(&w, 100);
    store_begin(w.store);
    p = add(&w, 1, "10.1.1.11", "node-a");
    stores_commit(w.store);
    assert_false(seats_find(w.store, p, &t));
    assert_false(seats_knows(w.store, "node-a"));
    say(&w, "node-a", "fd00::5", "gate.example.org");
    assert_true(seats_find(w.store, p, &t));
    assert_string_equal(t.host, "fd00::5");
    assert_string_equal(t.advertised, "gate.example.org");
    seats_put_routes(w.store, w.cluster, &routes);
    assert_string_equal(buf_text(&routes), "10.1.1.11:9093 [fd00::5]:20001\n"
                                           "10.1.1.11:9095 [fd00::5]:20003\n");
    close_world(&w);
}

TEST_MAIN(TEST(every_port_of_msk_has_one_of_its_own),
          TEST(blocks_are_given_once_and_again_when_they_are_free),
          TEST(a_block_is_reused_on_another_node_only_after_all_are_in_use),
          TEST(nodes_with_one_address_or_name_share_their_blocks),
          TEST(a_process_that_moves_keeps_its_block_if_it_is_free),
          TEST(a_reservation_holds_the_target_and_then_the_source),
          TEST(a_block_of_an_earlier_range_is_not_overlapped),
          TEST(a_node_is_known_once_its_agent_has_said_where_it_is))
