#include "controlplane/fleet/network/relocations.h"

#include "controlplane/store/placement.h"
#include "tests/lib/stores.h"

struct world {
    char *dir;
    struct store *store;
    struct config config;
    struct node *node;
    struct process *broker, *controller;
};

/* Only the broker has `serves_at`, which may be NULL. */
static void report(struct world *w, const char *address, const char *advertised, const char *serves_at)
{
    json_auto_t *processes = json_pack("[{s:s, s:s*}]", "id", "uuid/broker-1", "servesAt", serves_at);
    struct node_facts f = { 0 };

    (void)snprintf(f.address, sizeof(f.address), "%s", address);
    (void)snprintf(f.advertised, sizeof(f.advertised), "%s", advertised);
    assert_ok(relocations_take_report(w->store, &w->config, w->node, &f, processes, NULL));
    assert_ok(seats_take(w->store, w->node, &f, NULL));
}

static struct process *add_process(struct world *w, struct cluster *c, enum process_kind kind, int32_t id)
{
    struct process *p = store_process_new(c, kind, id);

    placement_set_host(p, "a");
    seats_give(w->store, &w->config, p);
    return p;
}

static void open_world(struct world *w)
{
    struct cluster *c;

    *w = (struct world){ .dir = test_dir(),
                         .config = { .network = CONFIG_HOST, .ports_first = 20000, .ports_last = 20999 } };
    w->store = stores_open(w->dir);
    w->node = store_node_new(w->store, "a", "a");
    c = store_cluster_new(w->store, "arn", "orders", json_object(), json_object());
    store_set_text(&c->uuid, "uuid");
    report(w, "10.0.0.1", "", NULL);
    store_begin(w->store);
    w->broker = add_process(w, c, PROCESS_BROKER, 1);
    w->controller = add_process(w, c, PROCESS_CONTROLLER, 1001);
    stores_commit(w->store);
}

static void close_world(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

static void check_seat(struct world *w, const struct process *p, const char *host, const char *advertised,
                       bool is_pinned)
{
    struct seat t;

    assert_true(seats_find(w->store, p, &t));
    assert_string_equal(t.host, host);
    assert_string_equal(t.advertised, advertised);
    assert_int_equal(seats_is_pinned(w->store, p), is_pinned);
}

static void processes_that_have_lost_their_address_follow_at_once(void **state)
{
    struct world w;
    int64_t revision;

    (void)state;
    open_world(&w);
    revision = w.node->revision;
    report(&w, "10.0.0.1", "", NULL);
    report(&w, "", "", NULL);
    assert_int_equal(w.node->revision, revision);
    report(&w, "10.0.0.2", "", NULL);
    check_seat(&w, w.broker, "10.0.0.2", "10.0.0.2", false);
    assert_true(w.node->revision > revision);
    assert_int_equal(w.broker->revision, 0);
    close_world(&w);
}

static void a_process_stays_at_its_address_while_it_serves_there(void **state)
{
    struct world w;
    int64_t revision;

    (void)state;
    open_world(&w);
    report(&w, "10.0.0.2", "", "10.0.0.1");
    report(&w, "10.0.0.3", "", "10.0.0.1");
    check_seat(&w, w.broker, "10.0.0.1", "10.0.0.1", true);
    check_seat(&w, w.controller, "10.0.0.3", "10.0.0.3", false);
    revision = w.node->revision;
    report(&w, "10.0.0.3", "", NULL);
    check_seat(&w, w.broker, "10.0.0.3", "10.0.0.3", false);
    assert_true(w.node->revision > revision);
    report(&w, "10.0.0.3", "", "10.0.0.1"); /* a late report */
    check_seat(&w, w.broker, "10.0.0.3", "10.0.0.3", false);
    close_world(&w);
}

static void a_new_name_needs_a_restart_only_of_brokers_that_advertise_it(void **state)
{
    char domain[] = "kafka.example.org";
    struct world w;

    (void)state;
    open_world(&w);
    report(&w, "10.0.0.1", "gate", NULL);
    check_seat(&w, w.broker, "10.0.0.1", "10.0.0.1", true);
    check_seat(&w, w.controller, "10.0.0.1", "gate", false);
    report(&w, "10.0.0.1", "", NULL);
    check_seat(&w, w.broker, "10.0.0.1", "10.0.0.1", false);
    w.config.domain = domain;
    report(&w, "10.0.0.1", "gate", NULL);
    check_seat(&w, w.broker, "10.0.0.1", "gate", false);
    close_world(&w);
}

static void a_move_to_another_node_ends_the_pin(void **state)
{
    struct world w;

    (void)state;
    open_world(&w);
    report(&w, "10.0.0.2", "", "10.0.0.1");
    w.node = store_node_new(w.store, "b", "a");
    report(&w, "10.0.0.9", "", NULL);
    store_begin(w.store);
    seats_move(w.store, &w.config, w.broker, "b");
    stores_commit(w.store);
    check_seat(&w, w.broker, "10.0.0.9", "10.0.0.9", false);
    close_world(&w);
}

TEST_MAIN(TEST(processes_that_have_lost_their_address_follow_at_once),
          TEST(a_process_stays_at_its_address_while_it_serves_there),
          TEST(a_new_name_needs_a_restart_only_of_brokers_that_advertise_it),
          TEST(a_move_to_another_node_ends_the_pin))
