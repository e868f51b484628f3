#include "tests/lib/stores.h"

#include "controlplane/fleet/act.h"
#include "controlplane/fleet/grow.h"
#include "controlplane/fleet/wanted.h"
#include "controlplane/store/copy.h"

static const int64_t gib = 1 << 30;

/* klammd's store with a node in each of three zones and one cluster of three m7g.large that is asked for. */
struct world {
    struct store *store;
    struct config config;
    struct cluster *cluster;
    struct act act;
    char *dir;
};

static void put_node(struct world *w, const char *name, const char *zone, int64_t cpus)
{
    struct node *n = store_node_new(w->store, name, zone);

    n->cpus = cpus;
    n->memory_bytes = 64 * gib;
    n->disk_bytes = 100 * gib;
    store_put_node(w->store, n);
}

static struct cluster *put_cluster(struct world *w, const char *name)
{
    json_t *spec = json_pack("{s:{s:[s,s,s], s:s, s:{s:{s:i}}}}", "brokerNodeGroupInfo", "clientSubnets",
                             "s-a", "s-b", "s-c", "instanceType", "kafka.m7g.large", "storageInfo",
                             "ebsStorageInfo", "volumeSize", 40);
    struct cluster *c = store_cluster_new(w->store, name, name, spec, json_object());

    store_set_text(&c->uuid, name);
    store_set_text(&c->kafka_id, "AAAAAAAAAAAAAAAAAAAAAA");
    store_set_text(&c->current_version, "K1");
    c->created_ms = w->act.now_ms;
    c->brokers_n = 3;
    store_put_cluster(w->store, c);
    store_put_operation(w->store, store_operation_new(w->store, name, name, "CREATE_CLUSTER"));
    return c;
}

static void init(struct world *w, int64_t cpus_of_c)
{
    static char ids[3][4] = { "s-a", "s-b", "s-c" }, zones[3][2] = { "a", "b", "c" };

    *w = (struct world){ .dir = test_dir() };
    for (unsigned i = 0; i < 3; i++)
        w->config.subnets[i] = (struct subnet){ ids[i], zones[i], 0x7f100000 + (i << 8), 0xffffff00, NULL };
    w->config.subnets_n = 3;
    w->config.cpu_overcommit = w->config.memory_overcommit = w->config.storage_overcommit = 1;
    w->store = stores_open(w->dir);
    w->act = (struct act){ w->store, &w->config, 1000000 };
    store_begin(w->store);
    put_node(w, "na", "a", 4);
    put_node(w, "nb", "b", 4);
    put_node(w, "nc", "c", cpus_of_c);
    w->cluster = put_cluster(w, "one");
    stores_commit(w->store);
}

static void done(struct world *w)
{
    store_free(w->store);
    mem_free(w->dir);
}

static int64_t place_after(struct world *w, struct cluster *c, int64_t quiet_ms)
{
    struct reconcile_next next = { .action = RECONCILE_PLACE, .quiet_ms = quiet_ms };
    struct why reason;
    int64_t again = -1;

    if (act_on(&w->act, c, &next, &again, &reason))
        fail_msg("%s", reason.text);
    return again;
}

static int64_t place(struct world *w, struct cluster *c)
{
    return place_after(w, c, 0);
}

static void a_cluster_that_fits_nowhere_waits_and_says_why(void **state)
{
    struct world w;
    struct node_facts more = { .cpus = 2, .memory_bytes = 64 * gib, .disk_bytes = 100 * gib };
    struct why reason;
    bool changed;

    (void)state;
    init(&w, 1);
    assert_true(place(&w, w.cluster) > 0);
    assert_int_equal(w.cluster->state, CLUSTER_CREATING);
    assert_string_equal(w.cluster->state_code, "WaitingForCapacity");
    assert_string_equal(w.cluster->state_message,
                        "no node in zone c has room for broker 3 (kafka.m7g.large: 2 vCPUs, 8 GiB memory, 40 "
                        "GiB storage): nc has 1 of 1 vCPUs free");
    assert_ok(act_facts(&w.act, store_node(w.store, str_of("nc")), &more, &changed, &reason));
    assert_true(changed);
    assert_ok(act_facts(&w.act, store_node(w.store, str_of("nc")), &more, &changed, &reason));
    assert_false(changed);
    assert_int_equal(place(&w, w.cluster), 0);
    assert_null(w.cluster->state_message);
    assert_false(list_empty(&w.cluster->processes));
    done(&w);
}

static void a_cluster_that_finds_no_room_in_time_fails_with_the_reason(void **state)
{
    struct world w;
    const struct operation *o;

    (void)state;
    init(&w, 1);
    o = store_active_operation(w.store, w.cluster);
    assert_int_equal(place_after(&w, w.cluster, RECONCILE_PLACE_MS_MAX + 1), 0);
    assert_int_equal(w.cluster->state, CLUSTER_FAILED);
    assert_string_equal(w.cluster->state_code, "InsufficientCapacity");
    assert_int_equal(o->state, OPERATION_FAILED);
    assert_string_equal(o->error_code, "InsufficientCapacity");
    assert_non_null(strstr(o->error_message, "nc has 1 of 1 vCPUs free"));
    done(&w);
}

static void what_runs_on_a_node_is_taken_until_it_is_gone(void **state)
{
    struct world w;
    struct cluster *two, *three;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    store_begin(w.store);
    two = put_cluster(&w, "two");
    three = put_cluster(&w, "three");
    stores_commit(w.store);
    assert_int_equal(place(&w, two), 0);
    assert_true(place(&w, three) > 0);
    assert_non_null(strstr(three->state_message, "na has 0 of 4 vCPUs free"));
    list_each(at, &two->processes)
        list_item(at, struct process, node)->seen = SEEN_GONE;
    assert_int_equal(place(&w, three), 0);
    done(&w);
}

static void overcommit_makes_room(void **state)
{
    struct world w;

    (void)state;
    init(&w, 1);
    w.config.cpu_overcommit = 2;
    assert_int_equal(place(&w, w.cluster), 0);
    done(&w);
}

static struct process *broker(struct world *w, int32_t id)
{
    OWNED_MEM char *text = mem_printf("one/broker-%d", id);

    return store_process(w->store, str_of(text));
}

static int64_t replace(struct world *w, int32_t id)
{
    struct reconcile_next next = { .action = RECONCILE_REPLACE, .process = broker(w, id) };
    struct why reason;
    int64_t again = -1;

    if (act_on(&w->act, w->cluster, &next, &again, &reason))
        fail_msg("%s", reason.text);
    return again;
}

static void a_broker_is_placed_anew_with_its_id_and_address_under_a_new_revision(void **state)
{
    struct world w;
    struct process *p;
    OWNED_MEM char *address = NULL;
    int64_t revision;
    struct why reason;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    w.cluster->state = CLUSTER_HEALING;
    p = broker(&w, 2);
    address = mem_strdup(p->address);
    revision = p->revision;
    p->seen = SEEN_RUNNING;
    assert_ok(act_remove_node(&w.act, store_node(w.store, str_of("nb")), &reason));
    assert_int_equal(p->seen, SEEN_STOPPED); /* so nobody counts on it until it is placed anew */
    w.act.now_ms += RECONCILE_PLACE_MS_MAX + 1; /* a cluster that has served is not given up */
    assert_true(replace(&w, 2) > 0);
    assert_string_equal(w.cluster->state_message,
                        "zone b has no node; add a node to that zone with `klamm-agent join`");
    assert_int_equal(w.cluster->state, CLUSTER_HEALING);
    store_begin(w.store);
    put_node(&w, "nb2", "b", 2);
    stores_commit(w.store);
    assert_int_equal(replace(&w, 2), 0);
    assert_string_equal(p->host, "nb2");
    assert_string_equal(p->address, address);
    assert_true(p->revision > revision);
    assert_int_equal(p->seen, SEEN_NOTHING);
    assert_int_equal(store_node(w.store, str_of("nb2"))->revision, p->revision);
    assert_string_equal(w.cluster->state_message,
                        "Broker 2 is being recreated on node nb2, because node nb was removed.");
    done(&w);
}

static bool report(struct world *w, int32_t id, const char *state, int64_t revision)
{
    OWNED_MEM char *text = mem_printf("one/broker-%d", id);
    json_t *all = json_pack("[{s:s, s:s, s:I}]", "id", text, "state", state, "revision",
                            (json_int_t)revision);
    struct why reason;
    bool changed;

    assert_ok(act_report(&w->act, store_node(w->store, str_of(broker(w, id)->host)), all, &changed, &reason));
    json_decref(all);
    return changed;
}

/* klammd was restored from an old backup: what is stored is asked for again, by the newest revision. */
static void what_an_old_backup_knows_nothing_of_is_asked_for_anew(void **state)
{
    struct world w;
    struct process *p;
    int64_t opened;

    (void)state;
    init(&w, 4);
    opened = store_opened_revision(w.store);
    assert_int_equal(place(&w, w.cluster), 0);
    p = broker(&w, 2);
    assert_true(report(&w, 2, "running", p->revision));
    p->revision = opened - 10;
    assert_true(report(&w, 2, "gone", opened));
    assert_int_equal(p->seen, SEEN_STARTING);
    assert_true(p->revision > opened);
    assert_int_equal(store_node(w.store, str_of(p->host))->revision, p->revision);
    assert_false(report(&w, 2, "gone", p->revision + 1)); /* nobody has asked for that: a lie */
    assert_true(report(&w, 2, "running", p->revision));
    done(&w);
}

/* Its clock was years ahead, so its revisions are above all that the restored one would give out. */
static void a_lost_klammd_whose_clock_was_ahead_is_overtaken(void **state)
{
    const int64_t ahead_ms = (int64_t)5 * 365 * 86400000;
    struct world w;
    struct process *p;
    struct why reason;
    int64_t theirs;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    p = broker(&w, 2);
    theirs = p->revision + ahead_ms;
    assert_false(report(&w, 2, "running", theirs)); /* nobody can have given that: a lie */
    assert_ok(store_succeed(w.store, w.act.now_ms, &reason));
    assert_true(report(&w, 2, "running", theirs));
    assert_true(p->revision > theirs);
    assert_false(report(&w, 2, "running", INT64_MAX));
    assert_true(report(&w, 2, "running", p->revision));
    done(&w);
}

/* A klammd out of a backup, which has one cluster, its processes on na, nb and nc. */
static void a_cluster_that_was_deleted_since_is_forgotten_when_all_say_so(void **state)
{
    struct world w;
    struct why reason;
    int64_t then;
    int n = 0;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    w.cluster->state = CLUSTER_ACTIVE;
    assert_ok(store_succeed(w.store, w.act.now_ms, &reason));
    then = store_next_revision(w.store) + 10;
    list_each (node, &w.cluster->processes) {
        const struct process *p = list_item(node, struct process, node);
        OWNED_MEM char *id = store_process_id(p);
        json_t *all = json_pack("[{s:s, s:s, s:I}]", "id", id, "state", "gone", "revision", (json_int_t)then);
        bool changed;

        assert_int_equal(w.cluster->state, CLUSTER_ACTIVE);
        assert_int_equal(p->wanted, WANTED_RUN);
        assert_ok(act_report(&w.act, store_node(w.store, str_of(p->host)), all, &changed, &reason));
        json_decref(all);
        n++;
    }
    assert_true(n > 3);
    assert_int_equal(w.cluster->state, CLUSTER_DELETING);
    list_each (node, &w.cluster->processes)
        assert_int_equal(list_item(node, struct process, node)->seen, SEEN_GONE);
    done(&w);
}

/* Forgetting it would also destroy the data keys of its new volumes. */
static void a_cluster_whose_nodes_were_all_drained_since_the_backup_is_not_forgotten(void **state)
{
    struct world w;
    json_t *all;
    int64_t then;
    bool changed;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    w.cluster->state = CLUSTER_ACTIVE;
    store_begin(w.store);
    put_node(&w, "nb2", "b", 2);
    stores_commit(w.store);
    assert_ok(store_succeed(w.store, w.act.now_ms, NULL));
    then = store_next_revision(w.store) + 10;
    store_node(w.store, str_of("nb"))->heard = true;
    all = json_pack("[{s:s, s:s, s:I}]", "id", "one/broker-2", "state", "running", "revision",
                    (json_int_t)then + 1);
    assert_ok(act_report(&w.act, store_node(w.store, str_of("nb2")), all, &changed, NULL));
    list_each (node, &w.cluster->processes) {
        const struct process *p = list_item(node, struct process, node);
        OWNED_MEM char *id = store_process_id(p);
        json_t *gone =
            json_pack("[{s:s, s:s, s:I}]", "id", id, "state", "gone", "revision", (json_int_t)then);

        assert_ok(act_report(&w.act, store_node(w.store, str_of(p->host)), gone, &changed, NULL));
        json_decref(gone);
    }
    assert_int_equal(w.cluster->state, CLUSTER_ACTIVE);
    assert_ok(act_report(&w.act, store_node(w.store, str_of("nb2")), all, &changed, NULL));
    assert_string_equal(broker(&w, 2)->host, "nb2");
    json_decref(all);
    done(&w);
}

/* The old node is still connected, and reports before or after the new one. */
static void a_broker_that_was_drained_since_the_backup_does_not_start_empty(void **state)
{
    (void)state;
    for (int new_node_first = 0; new_node_first < 2; new_node_first++) {
        struct world w;
        struct process *p;
        json_t *running;
        int64_t revision;
        bool changed;

        init(&w, 4);
        assert_int_equal(place(&w, w.cluster), 0);
        store_begin(w.store);
        put_node(&w, "nb2", "b", 2);
        stores_commit(w.store);
        assert_ok(store_succeed(w.store, w.act.now_ms, NULL));
        p = broker(&w, 2);
        revision = p->revision;
        running = json_pack("[{s:s, s:s, s:I}]", "id", "one/broker-2", "state", "running", "revision",
                            (json_int_t)revision + 6);
        store_node(w.store, str_of("nb"))->heard = true;
        (void)report(&w, 1, "running", broker(&w, 1)->revision);
        (void)report(&w, 3, "running", broker(&w, 3)->revision);
        if (new_node_first)
            assert_ok(act_report(&w.act, store_node(w.store, str_of("nb2")), running, &changed, NULL));
        (void)report(&w, 2, "gone", revision + 5);
        (void)report(&w, 2, "gone", revision + 5);
        assert_int_equal(p->revision, revision);
        assert_ok(act_report(&w.act, store_node(w.store, str_of("nb2")), running, &changed, NULL));
        assert_string_equal(p->host, "nb2");
        json_decref(running);
        done(&w);
    }
}

/* Its node was given up after the backup; the one before comes back, and has to stop what it had. */
static void a_broker_that_has_moved_since_is_where_it_runs(void **state)
{
    struct world w;
    struct process *p;
    struct why reason;
    json_t *all, *wanted;
    bool changed;

    (void)state;
    init(&w, 4);
    store_begin(w.store);
    put_node(&w, "nb2", "b", 2);
    stores_commit(w.store);
    assert_int_equal(place(&w, w.cluster), 0);
    assert_ok(store_succeed(w.store, w.act.now_ms, &reason));
    p = broker(&w, 2);
    store_set_text(&p->host, "nb");
    all = json_pack("[{s:s, s:s, s:I}]", "id", "one/broker-2", "state", "running", "revision",
                    (json_int_t)p->revision + 5);
    store_node(w.store, str_of("nb"))->heard = true; /* then it is a lie */
    assert_ok(act_report(&w.act, store_node(w.store, str_of("nb2")), all, &changed, &reason));
    assert_string_equal(p->host, "nb");
    store_node(w.store, str_of("nb"))->heard = false;
    assert_ok(act_report(&w.act, store_node(w.store, str_of("nb2")), all, &changed, &reason));
    assert_string_equal(p->host, "nb2");
    assert_ok(act_report(&w.act, store_node(w.store, str_of("nb")), all, &changed, &reason));
    wanted = wanted_of_node(w.store, &(struct identities){ 0 }, store_node(w.store, str_of("nb")));
    json_decref(all);
    all = NULL;
    for (size_t i = 0; i < json_array_size(json_object_get(wanted, "processes")); i++) {
        json_t *one = json_array_get(json_object_get(wanted, "processes"), i);

        if (strcmp(json_string_value(json_object_get(one, "id")), "one/broker-2") == 0)
            all = one;
    }
    assert_true(json_is_true(json_object_get(all, "stopped")) && json_is_false(json_object_get(all, "gone")));
    json_decref(wanted);
    done(&w);
}

static void what_runs_with_newer_than_a_backup_is_restarted(void **state)
{
    struct reconcile_next next = { .action = RECONCILE_RESTART };
    struct seen_process s = { .id = (char[]){ "one/broker-2" }, .state = (char[]){ "running" },
                              .ahead = true };
    struct world w;
    struct process *p;
    struct why reason;
    json_t *all = json_array();
    int64_t again;
    bool changed;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    next.process = p = broker(&w, 2);
    assert_true(report(&w, 2, "running", p->revision));
    s.revision = p->revision;
    json_array_append_new(all, seen_encode(&s));
    assert_ok(act_report(&w.act, store_node(w.store, str_of(p->host)), all, &changed, &reason));
    assert_true(changed && p->ahead);
    assert_ok(act_on(&w.act, w.cluster, &next, &again, &reason));
    assert_true(p->restart == p->revision && p->revision > s.revision);
    assert_int_equal(p->seen, SEEN_STARTING);
    assert_ok(act_report(&w.act, store_node(w.store, str_of(p->host)), all, &changed, &reason));
    assert_false(changed || p->ahead); /* that was before */
    json_decref(all);
    done(&w);
}

/* --- storage that grows by itself --- */

static void set_policy(struct world *w, double percent, int max, bool suspended)
{
    store_set_json(&w->cluster->scaling,
                   json_pack("{s:{s:i, s:i, s:{s:b}}, s:{s:s, s:f}}", "target", "min", 1, "max", max,
                             "suspended", "DynamicScalingOutSuspended", suspended, "policy", "name", "p",
                             "percent", percent));
}

/* Broker 1 of the cluster uses so much of its volume of 40 GiB; whether an operation is begun for that. */
static bool grows_at(struct world *w, int64_t used_gib)
{
    struct process *p = store_process(w->store, str_of("one/broker-1"));
    struct why reason;
    bool begun;

    p->used_bytes = used_gib * gib;
    if (grow_by_itself(&w->act, w->cluster, &begun, &reason))
        fail_msg("%s", reason.text);
    return begun;
}

static void volumes_grow_by_themselves_as_their_policy_says(void **state)
{
    const struct operation *o;
    struct world w;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    w.cluster->state = CLUSTER_ACTIVE;
    assert_false(grows_at(&w, 39)); /* no policy */
    set_policy(&w, 50, 80, true);
    assert_false(grows_at(&w, 39)); /* suspended */
    set_policy(&w, 50, 80, false);
    assert_false(grows_at(&w, 20));
    w.cluster->state = CLUSTER_UPDATING;
    assert_false(grows_at(&w, 39)); /* one operation at a time */
    w.cluster->state = CLUSTER_ACTIVE;
    assert_true(grows_at(&w, 25));
    assert_int_equal(cluster_get_spec(w.cluster)->volume_gib, 50);
    assert_int_equal(w.cluster->state, CLUSTER_UPDATING);
    o = w.cluster->newest;
    assert_string_equal(o->type, "UPDATE_BROKER_STORAGE");
    assert_string_equal(json_string_value(json_object_get(o->plan, "how")), "apply");
    assert_non_null(json_object_get(o->plan, "cause"));
    assert_false(grows_at(&w, 49));
    done(&w);
}

static void what_keeps_volumes_from_growing_is_kept_for_who_asks(void **state)
{
    struct world w;

    (void)state;
    init(&w, 4);
    assert_int_equal(place(&w, w.cluster), 0);
    w.cluster->state = CLUSTER_ACTIVE;
    set_policy(&w, 50, 45, false);
    assert_false(grows_at(&w, 30));
    assert_non_null(strstr(w.cluster->scaling_refusal, "maximum"));
    set_policy(&w, 50, 1000, false);
    assert_false(grows_at(&w, 60)); /* 120 GiB, and its node has 100 */
    assert_non_null(strstr(w.cluster->scaling_refusal, "GiB storage free"));
    assert_int_equal(w.cluster->scaling_refused_ms, w.act.now_ms);
    assert_int_equal(cluster_get_spec(w.cluster)->volume_gib, 40);
    assert_false(grows_at(&w, 10));
    assert_null(w.cluster->scaling_refusal);
    done(&w);
}

TEST_MAIN(TEST(volumes_grow_by_themselves_as_their_policy_says),
          TEST(what_keeps_volumes_from_growing_is_kept_for_who_asks),
          TEST(what_an_old_backup_knows_nothing_of_is_asked_for_anew),
          TEST(a_lost_klammd_whose_clock_was_ahead_is_overtaken),
          TEST(a_cluster_whose_nodes_were_all_drained_since_the_backup_is_not_forgotten),
          TEST(a_cluster_that_was_deleted_since_is_forgotten_when_all_say_so),
          TEST(a_broker_that_was_drained_since_the_backup_does_not_start_empty),
          TEST(a_broker_that_has_moved_since_is_where_it_runs),
          TEST(what_runs_with_newer_than_a_backup_is_restarted),
          TEST(a_broker_is_placed_anew_with_its_id_and_address_under_a_new_revision),
          TEST(a_cluster_that_fits_nowhere_waits_and_says_why),
          TEST(a_cluster_that_finds_no_room_in_time_fails_with_the_reason),
          TEST(what_runs_on_a_node_is_taken_until_it_is_gone), TEST(overcommit_makes_room))
