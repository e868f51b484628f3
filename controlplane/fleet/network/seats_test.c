#include "controlplane/fleet/network/seats.h"

#include "controlplane/fleet/network/listeners.h"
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
    w->config.ports_first = 20000;
    w->config.ports_last = 20000 + ports - 1;
}

static void close_world(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

static struct process *add(struct world *w, int32_t id, const char *address)
{
    struct process *p = store_process_new(w->cluster, PROCESS_BROKER, id);

    store_set_text(&p->address, address);
    store_set_text(&p->host, "node-a");
    seats_give(w->store, &w->config, p);
    return p;
}

static void say(struct world *w, const char *address, const char *advertised)
{
    struct node_facts f = { 0 };
    struct why reason;

    (void)snprintf(f.address, sizeof(f.address), "%s", address);
    (void)snprintf(f.advertised, sizeof(f.advertised), "%s", advertised);
    assert_ok(seats_take(w->store, store_node_new(w->store, "node-a", "a"), &f, &reason));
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

static void blocks_are_given_once_and_again_when_they_are_free(void **state)
{
    struct world w;
    struct process *first;
    struct seat t;

    (void)state;
    open_world(&w, 2 * SEATS_BLOCK);
    store_begin(w.store);
    first = add(&w, 1, "10.1.1.11");
    assert_true(seats_have_room(w.store, &w.config, 1));
    assert_false(seats_have_room(w.store, &w.config, 2));
    add(&w, 2, "10.1.1.12");
    assert_false(seats_have_room(w.store, &w.config, 1));
    store_remove_process(w.store, first);
    stores_commit(w.store);
    say(&w, "10.0.0.5", "");
    store_begin(w.store);
    assert_true(seats_find(w.store, add(&w, 3, "10.1.1.13"), &t));
    stores_commit(w.store);
    assert_int_equal(t.ports, 20000);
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
    p = add(&w, 1, "10.1.1.11");
    stores_commit(w.store);
    assert_false(seats_find(w.store, p, &t));
    assert_false(seats_knows(w.store, "node-a"));
    say(&w, "fd00::5", "gate.example.org");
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
          TEST(a_node_is_known_once_its_agent_has_said_where_it_is))
