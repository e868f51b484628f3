/* The runner with a kind that has several tasks and listens on a port. The test takes the agents' place. */
#include "controlplane/fleet/tasks/runner.h"

#include "api/agent/tasks.h"
#include "common/clock.h"
#include "common/json.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/fleet/tasks/hosts.h"
#include "controlplane/fleet/tasks/plan.h"
#include "controlplane/fleet/tasks/task_page.h"
#include "controlplane/fleet/tasks/tasks.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/node_state.h"
#include "tests/lib/stores.h"

#define ARN "arn:aws:test:r:1:worker/pool/id-1"

enum { NODES = 4, DEADLINE_MS = 20000, MEMORY_BYTES = 1 << 30, RULE_PORT = 8083 };

/* The events have a prefix that event_types.c knows. */
const struct task_kind task_kinds[] = {
    { "worker", "workers", "Worker", "REPLICATOR", .program = "klamm-worker", .port = RULE_PORT },
    { 0 },
};

struct agent {
    const char *name, *zone, *address;
    bool lacks_program;
    const char *problem; /* the code that its tasks report */
    json_t *tasks;       /* of the last answer */
};

struct world {
    char *dir;
    struct config config;
    struct fleet fleet;
    struct store *store;
    struct agent agents[NODES];
};

static void build_spec(const struct task_environment *e, const struct task_owner *o, struct desired *ret)
{
    (void)e;
    ret->spec = json_deep_copy(o->settings);
}

static void ignore_wake(struct fleet *f)
{
    (void)f;
}

static void fail_broken(const struct why *reason)
{
    fail_msg("%s", reason->text);
}

static void start_klammd(struct world *w)
{
    static const struct task_driver drivers[] = { { .kind = "worker", .build_spec = build_spec }, { 0 } };

    w->store = stores_open(w->dir);
    w->fleet = (struct fleet){ .base = event_base_new(), .store = w->store, .config = &w->config };
    firewalls_init(&w->fleet.firewalls, w->store, &w->config);
    w->fleet.tasks = task_runner_new(&w->fleet, ignore_wake, fail_broken);
    tasks_set_drivers(&w->fleet, drivers, NULL);
}

static void stop_klammd(struct world *w)
{
    task_runner_free(w->fleet.tasks);
    firewalls_done(&w->fleet.firewalls);
    event_base_free(w->fleet.base);
    store_free(w->store);
}

static struct node *find_node(struct world *w, const char *name)
{
    return store_node(w->store, str_of(name));
}

static json_t *describe_process(const struct agent *a, const json_t *item)
{
    json_t *status = json_deep_copy(json_object_get(item, "spec"));
    json_t *problems = a->problem ? json_pack("[{s:s, s:s}]", "code", a->problem, "message", "m") : NULL;

    json_object_update_new(status, json_pack("{s:i, s:i, s:s, s:o*}", "startedMs", 1, "atMs", 1, "state",
                                             "RUNNING", "problems", problems));
    return json_pack("{s:O, s:O*, s:s, s:o}", "id", json_object_get(item, "id"), "index",
                     json_object_get(item, "index"), "state", "running", "status", status);
}

static void exchange_messages(struct world *w, struct agent *a)
{
    struct node *n = find_node(w, a->name);
    json_auto_t *poll = json_pack("{s:b, s:I}", "workers", !a->lacks_program, "revision", n->revision);
    json_auto_t *report = json_pack("{s:{s:s}, s:[]}", "node", "address", a->address, "workers");
    json_auto_t *answer = json_object();

    n->probed_ms = n->reported_ms = clock_mono_ms();
    task_runner_answer_poll(w->fleet.tasks, n, answer);
    if (json_object_get(answer, "workers"))
        store_set_json(&a->tasks, json_incref(json_object_get(answer, "workers")));
    task_runner_take_poll(w->fleet.tasks, n, poll);
    for (size_t i = 0; i < json_array_size(a->tasks); i++)
        json_array_append_new(json_object_get(report, "workers"),
                              describe_process(a, json_array_get(a->tasks, i)));
    task_runner_take_report(w->fleet.tasks, n, report);
    assert_ok(firewalls_take_report(w->store, n, report, NULL, &(bool){ false }, NULL));
}

static void run_turn(struct world *w, int64_t deadline_ms)
{
    assert_true(clock_mono_ms() < deadline_ms);
    for (struct agent *a = w->agents; a < w->agents + NODES; a++)
        exchange_messages(w, a);
    event_base_loopexit(w->fleet.base, &(struct timeval){ 0, 5000 });
    event_base_dispatch(w->fleet.base);
}

#define RUN_UNTIL(w, condition)                                                                              \
    for (int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS; run_turn(w, deadline_ms), !(condition);)       \
    continue

static void open_world(struct world *w)
{
    *w = (struct world){ .dir = test_dir(),
                         .config = { .memory_overcommit = 1, .enforce_security_groups = true },
                         .agents = { { "a1", "a", "10.0.0.1" }, { "a2", "a", "10.0.0.2" },
                                     { "b1", "b", "10.0.0.3" }, { "b2", "b", "10.0.0.4" } } };
    start_klammd(w);
    store_begin(w->store);
    for (struct agent *a = w->agents; a < w->agents + NODES; a++) {
        struct node *n = store_node_new(w->store, a->name, a->zone);

        n->memory_bytes = 4LL * MEMORY_BYTES;
        store_put_node(w->store, n);
    }
    stores_commit(w->store);
}

static void close_world(struct world *w)
{
    stop_klammd(w);
    for (struct agent *a = w->agents; a < w->agents + NODES; a++)
        json_decref(a->tasks);
    mem_free(w->dir);
}

static void request_change(struct world *w, struct task_owner *o, enum owner_state state, int count)
{
    store_begin(w->store);
    o->state = state;
    o->count = count;
    store_put_owner(w->store, o);
    stores_commit(w->store);
    tasks_notify_change(&w->fleet, o);
}

static struct task_owner *create_owner(struct world *w, int count)
{
    struct task_owner *o = store_owner_new(w->store, task_kinds, ARN, "pool");

    o->memory_bytes = MEMORY_BYTES;
    json_array_append_new(o->networks, json_pack("{s:[s]}", "securityGroupIds", "sg-1"));
    request_change(w, o, OWNER_CREATING, count);
    return o;
}

static struct task_owner *run_owner(struct world *w, int count)
{
    struct task_owner *o = create_owner(w, count);

    RUN_UNTIL(w, o->state == OWNER_RUNNING && !o->state_code);
    return o;
}

static void assert_hosts(const struct task_owner *o, const char *expected)
{
    OWNED_BUF hosts = { 0 };

    for (int i = 0; i < o->tasks_n; i++)
        buf_printf(&hosts, "%s%s", i ? " " : "", o->tasks[i]->host);
    assert_string_equal(buf_text(&hosts), expected);
}

static void tasks_spread_over_zones_and_nodes_and_reserve_memory(void **state)
{
    struct world w;
    OWNED_MEM struct placement_node *nodes = NULL;
    const struct task_owner *o;
    const json_t *item;
    unsigned n;

    (void)state;
    open_world(&w);
    o = run_owner(&w, 5);
    assert_hosts(o, "a1 b1 a2 b2 a1");
    nodes = capacity_nodes(w.store, &w.config, NULL, &n);
    assert_int_equal(nodes[0].taken.memory_bytes, 2LL * MEMORY_BYTES);
    assert_int_equal(nodes[1].taken.memory_bytes, MEMORY_BYTES);
    item = task_find_item(w.agents[0].tasks, "id-1", 4);
    assert_string_equal(json_get_text(item, "address"), "10.0.0.1");
    assert_int_equal(json_get_int(item, "port"), o->tasks[4]->port);
    assert_int_equal(json_get_int(json_object_get(item, "spec"), "index"), 4);
    close_world(&w);
}

static void a_restart_of_klammd_changes_nothing(void **state)
{
    json_auto_t *before = NULL;
    const struct task_owner *o;
    struct world w;
    int64_t writes;

    (void)state;
    open_world(&w);
    (void)run_owner(&w, 2);
    before = json_incref(w.agents[2].tasks);
    stop_klammd(&w);
    start_klammd(&w);
    writes = store_count_writes(w.store);
    o = store_find_owner(w.store, "id-1");
    event_base_loop(w.fleet.base, EVLOOP_NONBLOCK);
    assert_string_equal(o->state_code, TROUBLE_UNKNOWN);
    RUN_UNTIL(&w, !o->state_code);
    assert_true(w.agents[2].tasks != before && json_equal(w.agents[2].tasks, before));
    assert_true(o->state == OWNER_RUNNING && o->memory_bytes == MEMORY_BYTES);
    assert_int_equal(store_count_writes(w.store), writes);
    close_world(&w);
}

static void a_drain_waits_until_the_task_has_moved(void **state)
{
    json_auto_t *moves = json_array();
    struct world w;
    struct act a;
    const struct task_owner *o;
    int64_t generation, changes, revision, again_ms;

    (void)state;
    open_world(&w);
    o = run_owner(&w, 2);
    a = (struct act){ w.store, &w.config, 1 };
    generation = o->tasks[1]->generation;
    changes = store_marks(w.store)->task_changes;
    revision = find_node(&w, "b1")->revision;
    store_begin(w.store);
    node_state_put(w.store, "b1", (struct node_state){ .cordoned = true, .drain = NODE_DRAIN_RUNNING });
    drain_start(&a, find_node(&w, "b1"), moves, 0);
    stores_commit(w.store);
    assert_ok(drain_advance(&a, find_node(&w, "b1"), &again_ms, NULL));
    assert_int_equal(drain_state_of(w.store, "b1"), DRAIN_RUNNING);

    RUN_UNTIL(&w, !json_array_size(w.agents[2].tasks) && json_array_size(w.agents[3].tasks));
    assert_hosts(o, "a1 b2");
    assert_string_equal(o->tasks[1]->address, "10.0.0.4");
    assert_true(o->tasks[1]->generation > generation && store_marks(w.store)->task_changes > changes);
    assert_true(find_node(&w, "b1")->revision > revision && find_node(&w, "b2")->revision > revision);
    assert_ok(drain_advance(&a, find_node(&w, "b1"), &again_ms, NULL));
    assert_int_equal(drain_state_of(w.store, "b1"), DRAIN_DONE);
    close_world(&w);
}

static void the_count_can_change_and_a_deletion_removes_everything(void **state)
{
    struct task_owner *o;
    struct world w;

    (void)state;
    open_world(&w);
    o = run_owner(&w, 1);
    request_change(&w, o, OWNER_UPDATING, 3);
    RUN_UNTIL(&w, o->state == OWNER_RUNNING);
    assert_hosts(o, "a1 b1 a2");
    request_change(&w, o, OWNER_UPDATING, 2);
    event_base_loop(w.fleet.base, EVLOOP_NONBLOCK);
    assert_int_equal(o->tasks_n, 3); /* the agent has not confirmed it */
    RUN_UNTIL(&w, o->state == OWNER_RUNNING);
    assert_hosts(o, "a1 b1");
    assert_int_equal(json_array_size(w.agents[1].tasks), 0);

    request_change(&w, o, OWNER_DELETING, 2);
    RUN_UNTIL(&w, list_empty(store_owners(w.store)));
    assert_int_equal(json_array_size(w.agents[0].tasks) + json_array_size(w.agents[2].tasks), 0);
    assert_null(store_document(w.store, DOCUMENT_TASKS, ARN));
    assert_null(store_first_task_on(w.store, "a1"));
    close_world(&w);
}

static void ports_avoid_brokers_and_the_other_tasks_of_an_address(void **state)
{
    const struct task_owner *o;
    struct world w;

    (void)state;
    open_world(&w);
    w.config.network = CONFIG_HOST;
    w.config.ports_first = HOSTS_PORT_FIRST + 2;
    w.config.ports_last = UINT16_MAX;
    for (struct agent *a = w.agents; a < w.agents + NODES; a++) {
        a->address = "10.0.0.1";
        assert_ok(seats_take(w.store, find_node(&w, a->name), &(struct node_facts){ .address = "10.0.0.1" },
                             NULL));
    }
    o = create_owner(&w, 3);
    RUN_UNTIL(&w, o->tasks[1]->host && o->state_code);
    assert_int_equal(o->tasks[0]->port, HOSTS_PORT_FIRST);
    assert_int_equal(o->tasks[1]->port, HOSTS_PORT_FIRST + 1);
    assert_null(o->tasks[2]->host);
    assert_non_null(strstr(o->state_message, "a2 has no free port from 18000 to 19999"));

    w.agents[2].address = "10.0.0.3"; /* its task follows, which frees a port of the shared address */
    RUN_UNTIL(&w, o->state == OWNER_RUNNING);
    assert_string_equal(o->tasks[1]->address, "10.0.0.3");
    assert_int_equal(o->tasks[2]->port, HOSTS_PORT_FIRST + 1);
    close_world(&w);
}

static void assert_sources(struct world *w, const struct task *t, const char *expected)
{
    struct node *n = find_node(w, t->host);
    json_auto_t *policy = firewalls_resolve(&w->fleet.firewalls, n, NULL);
    const json_t *process = json_object_get(json_object_get(policy, "processes"), t->id);
    const json_t *port = json_array_get(json_object_get(process, "ports"), 0);
    OWNED_MEM char *sources = json_dumps(
        json_object_get(json_object_get(policy, "sources"), json_get_text(port, "sources")), JSON_COMPACT);

    assert_ok(firewall_policy_check(policy, NULL));
    assert_string_equal(json_get_text(process, "address"), t->address);
    assert_int_equal(json_get_int(port, "port"), t->port);
    assert_string_equal(sources, expected);
    assert_ok(firewalls_publish(&w->fleet.firewalls, &n, 1, NULL));
    assert_string_equal(json_get_text(store_document(w->store, DOCUMENT_FIREWALL, n->name), "digest"),
                        json_get_text(policy, "digest"));
}

static json_t *make_rule(int port, const char *range)
{
    return json_pack("{s:{s:s, s:i, s:i, s:s, s:s}}", "is", "protocol", "tcp", "from", port, "to", port,
                     "kind", "cidrIpv4", "source", range);
}

static void a_port_admits_the_other_tasks_and_the_sources_of_the_groups(void **state)
{
    const struct task_owner *o;
    struct world w;

    (void)state;
    open_world(&w);
    o = run_owner(&w, 2);
    assert_sources(&w, o->tasks[0], "[\"10.0.0.1/32\",\"10.0.0.3/32\"]");
    store_begin(w.store);
    store_put_document(w.store, DOCUMENT_EC2, "sg-1",
                       json_pack("{s:{s:o, s:o}}", "rules", "1", make_rule(RULE_PORT, "10.7.0.0/16"), "2",
                                 make_rule(o->tasks[0]->port, "10.9.0.0/16")));
    stores_commit(w.store);
    assert_sources(&w, o->tasks[0], "[\"10.0.0.1/32\",\"10.0.0.3/32\",\"10.7.0.0/16\"]");
    w.agents[2].lacks_program = true;
    RUN_UNTIL(&w, json_array_size(w.agents[3].tasks));
    assert_sources(&w, o->tasks[0], "[\"10.0.0.1/32\",\"10.0.0.4/32\",\"10.7.0.0/16\"]");
    close_world(&w);
}

static void problems_of_any_task_reach_the_owner_and_the_metrics(void **state)
{
    OWNED_BUF page = { 0 };
    const struct task_owner *o;
    struct world w;

    (void)state;
    open_world(&w);
    for (struct agent *a = w.agents; a < w.agents + NODES; a++)
        a->lacks_program = true;
    o = create_owner(&w, 3);
    RUN_UNTIL(&w, o->state_code);
    assert_non_null(strstr(o->state_message, "No node can run the worker: a1 is without klamm-worker"));
    for (struct agent *a = w.agents; a < w.agents + NODES; a++) {
        a->lacks_program = false;
        a->problem = a == w.agents ? NULL : "Stuck";
    }
    RUN_UNTIL(&w, o->state == OWNER_RUNNING);
    assert_string_equal(o->state_code, "Stuck");
    task_page_put(w.store, &w.fleet, &(struct metrics){ .out = &page });
    assert_non_null(strstr(buf_text(&page), "klamm_worker_reporting{worker=\"pool\"} 1\n"));
    assert_non_null(strstr(buf_text(&page), "klamm_worker_problems{worker=\"pool\",code=\"Stuck\"} 2\n"));
    close_world(&w);
}

static void a_dry_run_lists_each_task(void **state)
{
    struct foresight plan = { .steps = json_array() };
    struct task_owner *copy;
    struct store *fork;
    struct world w;

    (void)state;
    open_world(&w);
    (void)run_owner(&w, 2);
    fork = store_fork(w.store);
    copy = store_find_owner(fork, "id-1");
    assert_non_null(tasks_find_current_status(&w.fleet, copy->tasks[1]));
    copy->count = 1;
    json_object_set_new(copy->settings, "new", json_true());
    task_plan_add(w.store, fork, &plan);
    assert_int_equal(json_array_size(plan.steps), 2);
    assert_string_equal(json_get_text(json_array_get(plan.steps, 0), "action"), "apply");
    assert_string_equal(json_get_text(json_array_get(plan.steps, 1), "action"), "remove");
    assert_string_equal(json_get_text(json_array_get(plan.steps, 1), "id"), "pool (task 1)");
    assert_string_equal(json_get_text(json_array_get(plan.steps, 1), "node"), "b1");
    json_decref(plan.steps);
    store_free(fork);
    close_world(&w);
}

static void an_unknown_kind_is_kept_and_a_damaged_document_is_reported(void **state)
{
    OWNED_MEM char *dir = test_dir(), *path = mem_printf("%s/klammd.db", dir);
    struct store *s = stores_open(dir);
    struct why reason;

    (void)state;
    store_begin(s);
    store_put_document(s, DOCUMENT_TASKS, ARN, json_pack("{s:s}", "kind", "later"));
    stores_commit(s);
    store_free(s);
    s = stores_open(dir);
    assert_true(list_empty(store_owners(s)) && store_document(s, DOCUMENT_TASKS, ARN));
    store_begin(s);
    store_put_document(s, DOCUMENT_TASKS, ARN, json_pack("{s:s}", "kind", "worker"));
    stores_commit(s);
    s = store_free(s);
    assert_int_equal(store_open(path, &s, &reason), ERR_CORRUPT);
    assert_non_null(strstr(reason.text, ARN));
}

TEST_MAIN(TEST(tasks_spread_over_zones_and_nodes_and_reserve_memory),
          TEST(a_restart_of_klammd_changes_nothing), TEST(a_drain_waits_until_the_task_has_moved),
          TEST(the_count_can_change_and_a_deletion_removes_everything),
          TEST(ports_avoid_brokers_and_the_other_tasks_of_an_address),
          TEST(a_port_admits_the_other_tasks_and_the_sources_of_the_groups),
          TEST(problems_of_any_task_reach_the_owner_and_the_metrics), TEST(a_dry_run_lists_each_task),
          TEST(an_unknown_kind_is_kept_and_a_damaged_document_is_reported))
