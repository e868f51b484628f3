/* Drains with the real store and reconciler, and a model of the agents and of Kafka. */
#include "tests/lib/stores.h"

#include "common/clock.h"
#include "common/log.h"
#include "common/rng.h"
#include "controlplane/fleet/act_internal.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/drain/move.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/fleet/transfer/transfer.h"
#include "controlplane/reconcile/progress.h"
#include "controlplane/reconcile/resize.h"
#include "controlplane/reconcile/wish.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/temporary.h"

enum { SEEDS = 1000, SEEDS_ON_DISK = 4, FAULTY_STEPS = 60, SETTLE_STEPS = 400, REPLICAS = 6 };

static const int64_t gib = 1 << 30;

/* Broker 1, or the temporary broker. */
struct replica_holder {
    int replicas;
    bool registered;
};

struct world {
    struct store *store;
    struct config config;
    struct act act;
    char *dir;              /* NULL: the store is in memory, which is faster but cannot be reopened */
    struct rng rng;
    struct replica_holder holders[2];
    int expected;           /* the number of replicas that must exist */
    const char *advertised; /* by all nodes; NULL: each is known by its own address */
    const char *fails_on;   /* processes do not start on this node... */
    int32_t failing_id;     /* ...if they have this ID */
};

static struct cluster *cluster_of(struct world *w)
{
    return store_cluster(w->store, str_of("one"));
}

static struct node *node_of(struct world *w, const char *name)
{
    return store_node(w->store, str_of(name));
}

static struct process *find_broker(struct world *w, int32_t id)
{
    OWNED_MEM char *name = mem_printf("one/broker-%d", id);

    return store_process(w->store, str_of(name));
}

static struct replica_holder *holder_of(struct world *w, json_int_t id)
{
    return &w->holders[id != 1];
}

static bool is_modelled(const struct process *p)
{
    return p->node_id == 1 || process_is_temporary(p);
}

static void connect_agents(struct world *w)
{
    list_each(at, store_nodes(w->store)) {
        struct node *n = list_item(at, struct node, node);

        n->heard = n->transfers = true;
        n->session = w;
    }
}

/* Each node has room for one broker. */
static void add_node(struct world *w, const char *name)
{
    struct node *n = store_node_new(w->store, name, (char[]){ name[0], 0 });
    struct node_facts facts = { 0 };

    (void)snprintf(facts.address, sizeof(facts.address), "fd00::%s", name);
    (void)snprintf(facts.advertised, sizeof(facts.advertised), "%s", w->advertised ? w->advertised : "");
    assert_ok(seats_take(w->store, n, &facts, NULL));
    n->cpus = 2;
    n->memory_bytes = 8 * gib;
    n->disk_bytes = 50 * gib;
    store_begin(w->store);
    store_put_node(w->store, n);
    stores_commit(w->store);
    connect_agents(w);
}

static int64_t silent_since_ms(void *ctx, const char *host)
{
    (void)ctx;
    (void)host;
    return 0;
}

static bool was_removed(void *ctx, const char *host)
{
    return node_of(ctx, host)->removed_ms != 0;
}

static void reconcile(struct world *w)
{
    struct reconcile_next next;
    struct why reason;
    int64_t again = 0;

    list_each(at, store_nodes(w->act.store))
        assert_ok(drain_advance(&w->act, list_item(at, struct node, node), &again, &reason));
    do {
        struct cluster *c = cluster_of(w);
        struct reconcile_view view = { clock_mono_ms(), 0, silent_since_ms, was_removed, w,
                                       act_operation(w->store, c) };

        progress_look(c, view.operation, view.now_ms);
        next = reconcile_cluster(c, &view);
        assert_ok(act_on(&w->act, c, &next, &again, &reason));
    } while (!again && next.action != RECONCILE_NOTHING);
}

static void obey(struct world *w, struct process *p)
{
    bool fails = w->fails_on && strcmp(p->host, w->fails_on) == 0 && p->node_id == w->failing_id;
    enum process_seen seen = p->wanted == WANTED_GONE      ? SEEN_GONE
                             : p->wanted == WANTED_STOPPED ? SEEN_STOPPED
                             : fails                       ? SEEN_FAILED
                                                           : SEEN_RUNNING;

    if (was_removed(w, p->host) || p->seen == seen)
        return;
    if (seen == SEEN_GONE) {
        assert_true(is_modelled(p));
        assert_int_equal(holder_of(w, p->node_id)->replicas, 0);
        assert_false(holder_of(w, p->node_id)->registered);
    }
    if (seen == SEEN_RUNNING && is_modelled(p))
        holder_of(w, p->node_id)->registered = true;
    p->seen = seen;
    store_begin(w->store);
    store_put_process(w->store, p);
    stores_commit(w->store);
}

static bool is_running(struct world *w, json_int_t id)
{
    return find_broker(w, (int32_t)id)->seen == SEEN_RUNNING;
}

/* Returns the state in which the rebalance ends now, or NULL. */
static const char *execute_wish(struct world *w, const json_t *wish)
{
    json_int_t id = json_integer_value(json_array_get(json_object_get(wish, "drain"), 0));
    json_int_t successor = json_integer_value(json_object_get(wish, "successor"));
    struct replica_holder *from = holder_of(w, id);

    if (json_is_true(json_object_get(wish, "cancel")))
        return "cancelled";
    if (json_is_true(json_object_get(wish, "unregister"))) {
        assert_false(is_running(w, id));
        from->registered = from->registered && from->replicas;
        return from->replicas ? "failed" : "done";
    }
    if (!is_running(w, successor) || (from->replicas && !is_running(w, id)))
        return NULL;
    if (!from->replicas)
        return "done";
    from->replicas--;
    holder_of(w, successor)->replicas++;
    return NULL;
}

static int get_ports(struct world *w, const struct process *p)
{
    struct seat seat;

    assert_true(seats_find(w->store, p, &seat));
    return seat.ports;
}

static void check_ports(struct world *w)
{
    list_each(at, &cluster_of(w)->processes) {
        const struct process *p = list_item(at, struct process, node);

        assert_in_range(get_ports(w, p), w->config.ports_first, w->config.ports_last);
        for (struct list *next = at->next; next != &cluster_of(w)->processes; next = next->next) {
            const struct process *other = list_item(next, struct process, node);

            if (w->advertised || strcmp(p->host, other->host) == 0)
                assert_int_not_equal(get_ports(w, p), get_ports(w, other));
        }
    }
}

static void take_step(struct world *w, bool everything)
{
    struct cluster *c = cluster_of(w);
    const char *end = NULL;

    reconcile(w);
    if (w->config.network == CONFIG_HOST)
        check_ports(w);
    list_each(at, &c->processes)
        if (everything || rng_below(&w->rng, 2))
            obey(w, list_item(at, struct process, node));
    if (rebalance_under_way(c) && (everything || rng_below(&w->rng, 3)))
        end = execute_wish(w, c->rebalance);
    if (!end)
        return;
    json_object_set_new(c->rebalance, "seen", json_pack("{s:s, s:s}", "state", end, "reason", end));
    json_object_set_new(c->rebalance, "over", json_true());
    store_begin(w->store);
    store_put_rebalance(w->store, c);
    stores_commit(w->store);
}

static void let_time_pass(struct world *w, int64_t ms)
{
    cluster_of(w)->progress.at_ms -= cluster_of(w)->progress.at_ms ? ms : 0;
    list_each(at, &cluster_of(w)->processes) {
        struct progress *progress = &list_item(at, struct process, node)->progress;

        progress->at_ms -= progress->at_ms ? ms : 0;
    }
}

/* Broker 1 is alone on node a1. The moves of controllers are tested in controlplane/fleet/transfer. */
static void create_cluster(struct world *w)
{
    json_t *spec = json_pack("{s:{s:[s,s,s], s:s, s:{s:{s:i}}}}", "brokerNodeGroupInfo", "clientSubnets",
                             "s-a", "s-b", "s-c", "instanceType", "kafka.m7g.large", "storageInfo",
                             "ebsStorageInfo", "volumeSize", 40);
    struct cluster *c = store_cluster_new(w->store, "one", "one", spec, json_object());

    store_set_text(&c->uuid, "one");
    store_set_text(&c->kafka_id, "AAAAAAAAAAAAAAAAAAAAAA");
    store_set_text(&c->current_version, "K1");
    c->brokers_n = 3;
    store_begin(w->store);
    store_put_cluster(w->store, c);
    stores_commit(w->store);
    take_step(w, true);
    reconcile(w);
    assert_int_equal(c->state, CLUSTER_ACTIVE);
    store_begin(w->store);
    seats_move(w->store, &w->config, list_item(c->processes.next, struct process, node), "b1");
    store_put_process(w->store, list_item(c->processes.next, struct process, node));
    stores_commit(w->store);
}

static struct store *fork_empty_store(void)
{
    static struct store *empty;

    if (!empty) {
        OWNED_MEM char *dir = test_dir();

        empty = stores_open(dir);
    }
    return store_fork(empty);
}

/* With `blocks` of ports other than 0, the network mode is host. */
static void init_network(struct world *w, uint64_t seed, int blocks, const char *advertised)
{
    static char ids[3][4] = { "s-a", "s-b", "s-c" }, zones[3][2] = { "a", "b", "c" }, word[] = "x";

    *w = (struct world){ .holders[0].replicas = REPLICAS, .expected = REPLICAS, .advertised = advertised };
    log_level_set(LOG_ERROR);
    rng_seed(&w->rng, seed);
    for (unsigned i = 0; i < 3; i++)
        w->config.subnets[i] = (struct subnet){ ids[i], zones[i], 0x7f100000 + (i << 8), 0xffffff00, NULL };
    w->config.subnets_n = 3;
    if (blocks)
        w->config.network = CONFIG_HOST;
    w->config.ports_first = 20000;
    w->config.ports_last = 20000 + blocks * SEATS_BLOCK - 1;
    w->config.region = w->config.account_id = word;
    w->config.cpu_overcommit = w->config.memory_overcommit = w->config.storage_overcommit = 1;
    w->dir = seed && seed <= SEEDS_ON_DISK ? test_dir() : NULL;
    w->store = w->dir ? stores_open(w->dir) : fork_empty_store();
    w->act = (struct act){ w->store, &w->config, 1000000 };
    add_node(w, "a1");
    add_node(w, "b1");
    add_node(w, "c1");
    create_cluster(w);
}

static void init(struct world *w, uint64_t seed)
{
    init_network(w, seed, 0, NULL);
}

static void done(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

static void start_drain(struct world *w)
{
    json_t *moves = NULL;
    struct why reason;

    if (drain_plan(&w->act, node_of(w, "a1"), &moves, &reason))
        fail_msg("%s", reason.text);
    store_begin(w->store);
    drain_start(&w->act, node_of(w, "a1"), moves, 0);
    stores_commit(w->store);
    json_decref(moves);
}

static void cancel_drain(struct world *w)
{
    store_begin(w->store);
    drain_cancel(&w->act, node_of(w, "a1"));
    stores_commit(w->store);
}

static void expect_refusal(struct world *w, const char *text)
{
    json_t *moves = NULL;
    struct why reason;

    assert_int_equal(drain_plan(&w->act, node_of(w, "a1"), &moves, &reason), ERR_CONFLICT);
    if (!strstr(reason.text, text))
        fail_msg("%s", reason.text);
}

static void expect_reason(struct world *w, const char *text)
{
    json_t *drain = drain_describe(w->store, node_of(w, "a1"));
    const char *reason = json_string_value(json_object_get(drain, "reason"));

    if (!strstr(reason, text))
        fail_msg("%s", reason);
    json_decref(drain);
}

static void run_until_phase(struct world *w, enum move_phase phase)
{
    for (int i = 0; i < SETTLE_STEPS; i++) {
        const struct operation *o;

        reconcile(w);
        o = store_active_operation(w->store, cluster_of(w));
        if (o && move_read(cluster_of(w), o).phase == phase)
            return;
        take_step(w, true);
    }
    fail_msg("phase %s was not reached", move_phase_name(phase));
}

/* Checks what must hold after every drain, and returns how it ended. */
static enum drain_state settle(struct world *w)
{
    struct cluster *c = cluster_of(w);

    for (int i = 0; i < SETTLE_STEPS; i++) {
        take_step(w, true);
        if (c->state == CLUSTER_ACTIVE && drain_state_of(w->store, "a1") >= DRAIN_DONE &&
            !was_removed(w, find_broker(w, 1)->host))
            break;
        let_time_pass(w, MOVE_RETRY_MS);
    }
    take_step(w, true);
    assert_int_equal(c->state, CLUSTER_ACTIVE);
    assert_false(cluster_has_temporary(c));
    assert_false(rebalance_under_way(c));
    assert_int_equal(find_broker(w, 1)->seen, SEEN_RUNNING);
    assert_string_equal(find_broker(w, 1)->address, "127.16.0.11");
    assert_int_equal(w->holders[0].replicas, w->expected);
    assert_int_equal(c->brokers_n, 3);
    assert_int_equal(act_last_broker_id(c), 3);
    return drain_state_of(w->store, "a1");
}

static void a_refusal_names_its_cause(void **state)
{
    struct world w;

    (void)state;
    init(&w, 0);
    expect_refusal(&w, "cluster one: no node in zone a has room for broker 1");
    add_node(&w, "a2");
    node_of(&w, "a2")->transfers = false;
    expect_refusal(&w, "a2 is running an agent that is too old");
    connect_agents(&w);
    node_of(&w, "c1")->heard = false;
    expect_refusal(&w, "node c1, which hosts controller 10003 of cluster one, is disconnected");
    connect_agents(&w);
    find_broker(&w, 1)->used_bytes = 11 * gib;
    expect_refusal(&w, "51 GiB storage): a1 is the node to be drained; a2 has 50 of 50 GiB storage free");
    find_broker(&w, 1)->used_bytes = 10 * gib;
    memcpy(node_of(&w, "a2")->volumes, "lvm", sizeof("lvm"));
    expect_refusal(&w, "a2 is short of the storage for two logical volumes");
    memcpy(node_of(&w, "a2")->volumes, "loop", sizeof("loop"));
    memcpy(find_broker(&w, 1)->encryption.host, "a1", sizeof("a1"));
    find_broker(&w, 1)->encryption.seen.state = ENCRYPTED_YES;
    expect_refusal(&w, "a2 is unable to encrypt the moved volume");
    find_broker(&w, 1)->encryption.seen.state = ENCRYPTED_NO;
    store_set_spec(cluster_of(&w), SPEC_VOLUME_KMS_KEY, json_string("arn:key"));
    expect_refusal(&w, "cannot get new volumes, because its KMS key arn:key was deleted");
    store_set_spec(cluster_of(&w), SPEC_VOLUME_KMS_KEY, NULL);
    start_drain(&w);
    expect_refusal(&w, "node a1 is already being drained");
    assert_int_equal(settle(&w), DRAIN_DONE);
    assert_string_equal(find_broker(&w, 1)->host, "a2");
    done(&w);
}

static void a_busy_cluster_is_waited_for(void **state)
{
    struct world w;
    int64_t again;

    (void)state;
    init(&w, 0);
    add_node(&w, "a2");
    cluster_of(&w)->state = CLUSTER_HEALING;
    start_drain(&w);
    assert_ok(drain_advance(&w.act, node_of(&w, "a1"), &again, NULL));
    assert_true(again > 0);
    expect_reason(&w, "waiting for cluster one, which is HEALING");
    assert_int_equal(settle(&w), DRAIN_DONE);
    done(&w);
}

static void a_broker_that_fails_on_the_target_returns_to_its_node(void **state)
{
    static const int32_t ids[] = { 1, TEMPORARY_ID_FIRST };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        struct world w;

        init(&w, 0);
        add_node(&w, "a2");
        w.fails_on = "a2";
        w.failing_id = ids[i];
        start_drain(&w);
        assert_int_equal(settle(&w), DRAIN_FAILED);
        expect_reason(&w, "on node a2 has failed");
        assert_string_equal(find_broker(&w, 1)->host, "a1");
        done(&w);
    }
}

static void a_copy_that_makes_no_progress_is_rolled_back(void **state)
{
    struct world w;

    (void)state;
    init(&w, 0);
    add_node(&w, "a2");
    start_drain(&w);
    run_until_phase(&w, MOVE_EVACUATE);
    take_step(&w, true);
    let_time_pass(&w, RECONCILE_LAUNCH_MS_MAX);
    assert_int_equal(settle(&w), DRAIN_FAILED);
    expect_reason(&w, "no progress for 600 s (moving replicas to the temporary broker");
    assert_string_equal(find_broker(&w, 1)->host, "a1");
    done(&w);
}

static void a_cancellation_is_rolled_back_until_the_volume_is_deleted(void **state)
{
    (void)state;
    for (enum move_phase phase = MOVE_LAUNCH; phase < MOVE_PHASES; phase++) {
        struct world w;

        if (phase == MOVE_TAKE_BACK)
            continue;
        init(&w, 0);
        add_node(&w, "a2");
        start_drain(&w);
        run_until_phase(&w, phase);
        cancel_drain(&w);
        assert_int_equal(settle(&w), phase < MOVE_DELETE ? DRAIN_CANCELLED : DRAIN_DONE);
        assert_string_equal(find_broker(&w, 1)->host, phase < MOVE_DELETE ? "a1" : "a2");
        done(&w);
    }
}

static void a_restored_backup_does_not_delete_the_broker_a_second_time(void **state)
{
    static const char *const nodes[] = { "a1", "a2" };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        struct world w;
        json_t *report;
        bool changed;

        init(&w, 1);
        add_node(&w, "a2");
        start_drain(&w);
        run_until_phase(&w, MOVE_DELETE);
        assert_ok(store_succeed(w.store, w.act.now_ms, NULL));
        w.holders[0] = (struct replica_holder){ REPLICAS, true };
        w.holders[1].replicas = 0;
        node_of(&w, "a1")->heard = false;
        report = json_pack("[{s:s, s:s, s:I}]", "id", "one/broker-1", "state", "running", "revision",
                           (json_int_t)store_next_revision(w.store) + 100);
        assert_ok(act_report(&w.act, node_of(&w, nodes[i]), report, &changed, NULL));
        json_decref(report);
        assert_int_equal(find_broker(&w, 1)->wanted, WANTED_RUN);
        run_until_phase(&w, MOVE_DELETE_TEMPORARY);
        assert_string_equal(find_broker(&w, 1)->host, nodes[i]);
        done(&w);
    }
}

static void remove_node(struct world *w, const char *name)
{
    list_each(at, &cluster_of(w)->processes) {
        const struct process *p = list_item(at, struct process, node);

        if (!is_modelled(p) || strcmp(p->host, name) != 0)
            continue;
        w->expected -= holder_of(w, p->node_id)->replicas;
        holder_of(w, p->node_id)->replicas = 0;
    }
    assert_ok(act_remove_node(&w->act, node_of(w, name), NULL));
}

static void advance_transfer(struct world *w, const char *id)
{
    struct transfer_view view;

    transfer_look(w->store, id, &view);
    assert_ok(transfer_act(w->store, &w->config, id, &view, TRANSFER_ADVANCE, "", NULL));
}

static void a_controller_that_fails_on_the_target_is_started_again(void **state)
{
    static const char id[] = "one/controller-10001";
    struct process *p;
    struct world w;

    (void)state;
    init(&w, 0);
    add_node(&w, "a2");
    p = store_process(w.store, str_of(id));
    store_set_text(&p->host, "a1");
    store_set_text(&find_broker(&w, 1)->host, "b1");
    start_drain(&w);
    reconcile(&w);
    for (int phase = PHASE_WAIT; phase < PHASE_START; phase++)
        advance_transfer(&w, id);
    p->seen = SEEN_FAILED;
    reconcile(&w);
    expect_reason(&w, "controller 10001 on node a2 has failed and will be restarted");
    let_time_pass(&w, MOVE_RETRY_MS);
    reconcile(&w);
    assert_true(p->seen == SEEN_STARTING && p->restart == p->revision);
    p->seen = SEEN_RUNNING;
    reconcile(&w);
    advance_transfer(&w, id);
    advance_transfer(&w, id);
    expect_reason(&w, "controller 10001 has moved to node a2");
    done(&w);
}

/* Gives a process of another cluster the ports of `p` on `node`. */
static void occupy_ports(struct world *w, const struct process *p, const char *node)
{
    OWNED_MEM char *name = mem_printf("other-%d", get_ports(w, p));
    struct cluster *c = store_cluster_new(w->store, name, name, json_object(), json_object());

    store_set_text(&c->uuid, name);
    store_set_text(&store_process_new(c, PROCESS_CONTROLLER, 1)->address, "");
    placement_set_host(list_item(c->processes.next, struct process, node), node);
    store_begin(w->store);
    store_put_document(w->store, DOCUMENT_SEATS, name, json_pack("{s:i}", "controller-1", get_ports(w, p)));
    stores_commit(w->store);
}

static void a_broker_gets_other_ports_where_its_own_are_taken(void **state)
{
    (void)state;
    for (int way = 0; way < 3; way++) { /* a drain, a drain that fails, and a replacement */
        struct world w;
        int before;

        init_network(&w, 0, 3, NULL);
        add_node(&w, "a2");
        before = get_ports(&w, find_broker(&w, 1));
        occupy_ports(&w, find_broker(&w, 1), "a2");
        w.fails_on = way == 1 ? "a2" : NULL;
        w.failing_id = 1;
        if (way < 2) {
            start_drain(&w);
            assert_int_equal(settle(&w), way ? DRAIN_FAILED : DRAIN_DONE);
        } else {
            remove_node(&w, "a1");
            take_step(&w, true);
        }
        assert_string_equal(find_broker(&w, 1)->host, way == 1 ? "a1" : "a2");
        assert_int_equal(get_ports(&w, find_broker(&w, 1)) == before, way == 1);
        assert_int_equal(json_object_size(store_document(w.store, DOCUMENT_SEATS, "one")), way < 2 ? 7 : 6);
        done(&w);
    }
}

static void a_move_needs_ports_for_the_temporary_broker(void **state)
{
    struct world w;

    (void)state;
    init_network(&w, 0, 3, NULL);
    add_node(&w, "a2");
    occupy_ports(&w, find_broker(&w, 2), "a2");
    occupy_ports(&w, store_process(w.store, str_of("one/controller-10002")), "a2");
    expect_refusal(&w, "a2 has too few free ports in brokers.ports");
    done(&w);
    init_network(&w, 0, 6, "gate");
    add_node(&w, "a2");
    expect_refusal(&w, "a2 has too few free ports in brokers.ports");
    w.config.ports_last += SEATS_BLOCK;
    start_drain(&w);
    assert_int_equal(settle(&w), DRAIN_DONE);
    done(&w);
}

static void brokers_are_not_added_beyond_the_range_of_ports(void **state)
{
    struct operation *o;
    struct world w;

    (void)state;
    init_network(&w, 0, 8, "gate");
    add_node(&w, "a2");
    add_node(&w, "b2");
    add_node(&w, "c2");
    store_begin(w.store);
    o = act_new_operation(&w.act, cluster_of(&w), RESIZE_INCREASE);
    resize_plan(cluster_of(&w), o, 6, false, store_next_revision(w.store));
    cluster_of(&w)->state = CLUSTER_UPDATING;
    stores_commit(w.store);
    take_step(&w, true);
    assert_string_equal(o->error_code, "InsufficientCapacity");
    assert_non_null(strstr(o->error_message, "c2 has too few free ports in brokers.ports"));
    assert_int_equal(cluster_of(&w)->brokers_n, 3);
    done(&w);
}

static void inject_fault(struct world *w)
{
    uint64_t die = rng_below(&w->rng, 150);
    struct replica_holder *holder = &w->holders[die % 2];

    if (die < 2) {
        remove_node(w, die ? "a1" : "a2");
    } else if (die < 3) {
        cancel_drain(w);
    } else if (die < 6) {
        let_time_pass(w, RECONCILE_AWAY_MS_MAX);
    } else if (die < 8) {
        w->fails_on = "a2";
        w->failing_id = die % 2 ? 1 : TEMPORARY_ID_FIRST;
    } else if (die < 30 && w->dir) { /* klammd restarts */
        store_free(w->store);
        w->act.store = w->store = stores_open(w->dir);
        connect_agents(w);
    } else if (die >= 130 && holder->registered) { /* somebody assigns a replica */
        holder->replicas++;
        w->expected++;
    }
}

static void every_sequence_of_faults_ends_in_a_sound_cluster(void **state)
{
    int ends[DRAIN_FAILED + 1] = { 0 };

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world w;

        init_network(&w, seed, seed % 4 ? 0 : 3, NULL);
        add_node(&w, "a2");
        start_drain(&w);
        for (int i = 0; i < FAULTY_STEPS; i++) {
            take_step(&w, false);
            inject_fault(&w);
        }
        w.fails_on = NULL;
        add_node(&w, "a3");
        ends[settle(&w)]++;
        done(&w);
    }
    assert_int_equal(ends[DRAIN_DONE] + ends[DRAIN_CANCELLED] + ends[DRAIN_FAILED], SEEDS);
    assert_true(ends[DRAIN_DONE] && ends[DRAIN_CANCELLED] && ends[DRAIN_FAILED]);
}

TEST_MAIN(TEST(a_refusal_names_its_cause), TEST(a_busy_cluster_is_waited_for),
          TEST(a_broker_that_fails_on_the_target_returns_to_its_node),
          TEST(a_copy_that_makes_no_progress_is_rolled_back),
          TEST(a_cancellation_is_rolled_back_until_the_volume_is_deleted),
          TEST(a_restored_backup_does_not_delete_the_broker_a_second_time),
          TEST(a_controller_that_fails_on_the_target_is_started_again),
          TEST(a_broker_gets_other_ports_where_its_own_are_taken),
          TEST(a_move_needs_ports_for_the_temporary_broker),
          TEST(brokers_are_not_added_beyond_the_range_of_ports),
          TEST(every_sequence_of_faults_ends_in_a_sound_cluster))
