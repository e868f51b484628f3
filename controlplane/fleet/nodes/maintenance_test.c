#include "tests/lib/stores.h"

#include "controlplane/fleet/nodes/maintenance.h"
#include "controlplane/fleet/nodes/node_guard.h"
#include "controlplane/store/node_state.h"

#define ARN "arn:aws:kafka:us-east-1:123456789012:cluster/one/1"
#define NO_PARTITIONS "\"unsafe\": {\"count\": 0}, \"voters\": 3"

enum { NOW_MS = 1000000 };

static const char *const node_names[] = { "a", "b", "c" };

static void add_process(struct store *s, struct cluster *c, enum process_kind kind, int32_t id,
                        const char *host)
{
    struct process *p = store_process_new(c, kind, id);

    store_set_text(&p->host, host);
    store_set_text(&p->zone, host);
    store_set_text(&p->subnet_id, host);
    p->address = mem_printf("127.0.%d.%d", kind, id % 100);
    p->seen = SEEN_RUNNING;
    store_put_process(s, p);
}

/* A broker and a controller on each of three connected nodes. A transaction is left open. */
static struct store *open_world(const char *dir)
{
    struct store *s = stores_open(dir);
    struct cluster *c = store_cluster_new(s, ARN, "one", json_object(), json_object());

    store_begin(s);
    store_set_text(&c->uuid, "1");
    store_set_text(&c->kafka_id, "AAAAAAAAAAAAAAAAAAAAAA");
    store_set_text(&c->current_version, "K1");
    c->state = CLUSTER_ACTIVE;
    c->brokers_n = 3;
    store_put_cluster(s, c);
    for (int32_t i = 0; i < 3; i++) {
        struct node *n = store_node_new(s, node_names[i], node_names[i]);

        n->heard = true;
        n->silent_since_ms = n->reported_ms = NOW_MS;
        store_put_node(s, n);
        add_process(s, c, PROCESS_CONTROLLER, 10001 + i, n->name);
        add_process(s, c, PROCESS_BROKER, 1 + i, n->name);
    }
    return s;
}

static void close_world(struct store *s)
{
    stores_commit(s);
    store_free(s);
}

/* Restarts klammd, then checks the next step of node a. */
static void expect_step(struct store **s, const char *dir, enum maintenance_step step)
{
    close_world(*s);
    *s = stores_open(dir);
    store_begin(*s);
    assert_int_equal(maintenance_decide(*s, store_node(*s, str_of("a"))).step, step);
}

static void report(struct store *s, const char *id, enum process_seen seen)
{
    struct process *p = store_process(s, str_of(id));

    p->seen = seen;
    store_put_process(s, p);
}

static void every_step_follows_from_the_stored_state(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = open_world(dir);

    (void)state;
    maintenance_start(s, "a", NULL, NOW_MS);
    expect_step(&s, dir, MAINTENANCE_STOP_BROKERS);
    assert_string_equal(node_state_cluster_state(s, store_cluster(s, str_of(ARN))), "MAINTENANCE");
    assert_string_equal(node_state_closed_reason(s, "a"), "in maintenance");
    maintenance_stop_processes(s, "a", PROCESS_BROKER);
    expect_step(&s, dir, MAINTENANCE_AWAIT_STOP);
    report(s, "1/broker-1", SEEN_STOPPED);
    expect_step(&s, dir, MAINTENANCE_STOP_CONTROLLERS);
    maintenance_stop_processes(s, "a", PROCESS_CONTROLLER);
    report(s, "1/controller-10001", SEEN_STOPPED);
    expect_step(&s, dir, MAINTENANCE_ENTER);
    maintenance_enter(s, "a", NOW_MS);
    expect_step(&s, dir, MAINTENANCE_IDLE);
    maintenance_end(s, "a", NOW_MS);
    expect_step(&s, dir, MAINTENANCE_AWAIT_START);
    report(s, "1/broker-1", SEEN_FAILED);
    expect_step(&s, dir, MAINTENANCE_FAIL);
    report(s, "1/broker-1", SEEN_RUNNING);
    report(s, "1/controller-10001", SEEN_RUNNING);
    expect_step(&s, dir, MAINTENANCE_RESTORE);
    maintenance_finish(s, "a", NULL, NOW_MS);
    expect_step(&s, dir, MAINTENANCE_IDLE);
    assert_null(node_state_closed_reason(s, "a"));
    close_world(s);
}

static void a_repeated_cancel_does_not_skip_the_wait(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = open_world(dir);

    (void)state;
    maintenance_start(s, "a", NULL, NOW_MS);
    maintenance_stop_processes(s, "a", PROCESS_BROKER);
    for (int i = 0; i < 2; i++) {
        maintenance_cancel(s, "a", NOW_MS);
        expect_step(&s, dir, MAINTENANCE_AWAIT_START);
    }
    maintenance_end(s, "a", NOW_MS);
    expect_step(&s, dir, MAINTENANCE_AWAIT_START);
    maintenance_cancel(s, "a", NOW_MS);
    expect_step(&s, dir, MAINTENANCE_IDLE);
    close_world(s);
}

/* Returns whether node b may stop, given the agent's answer; `expected` must be part of the reasons. */
static bool judge(struct store *s, const char *answer, const char *accepted, const char *expected)
{
    json_t *names = json_loads(accepted, 0, NULL);
    json_t *results = json_pack("[{s:s, s:o, s:o}]", "clusterName", "one", "request",
                                node_guard_request(s, store_cluster(s, str_of(ARN)), "b", names, NOW_MS),
                                "answer", json_loads(answer, 0, NULL));
    OWNED_BUF reasons = { 0 };
    bool safe = node_guard_judge(results, names, true, &reasons);

    assert_int_equal(json_array_size(results), 1);
    if (!strstr(buf_text(&reasons), expected))
        fail_msg("expected \"%s\" in \"%s\"", expected, buf_text(&reasons));
    json_decref(results);
    json_decref(names);
    return safe;
}

static void the_guard_counts_only_dependable_controllers(void **state)
{
    static const char all[] = "{" NO_PARTITIONS ", \"currentVoters\": [10001, 10002, 10003]}";
    OWNED_MEM char *dir = test_dir();
    struct store *s = open_world(dir);

    (void)state;
    assert_true(judge(s, all, "[]", ""));
    assert_false(judge(s, "{" NO_PARTITIONS ", \"currentVoters\": [10001, 10002]}", "[]", "1 of 3"));
    node_state_put(s, "a", (struct node_state){ .cordoned = true });
    assert_true(judge(s, all, "[]", ""));
    node_state_put(s, "a", (struct node_state){ .drain = NODE_DRAIN_RUNNING });
    assert_false(judge(s, all, "[]", "Node a is being drained."));
    node_state_put(s, "a", (struct node_state){ .maintenance = NODE_MAINTENANCE_ENTERING });
    assert_false(judge(s, all, "[\"one/t\"]", "Node a is in maintenance."));
    assert_true(judge(s, all, "[\"one\"]", ""));
    node_state_put(s, "a", (struct node_state){ 0 });
    store_node(s, str_of("c"))->silent_since_ms = 1;
    assert_false(judge(s, all, "[]", "Node c is disconnected."));
    close_world(s);
}

static void the_guard_refuses_what_is_unknown_or_busy(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = open_world(dir);
    struct why reason;

    (void)state;
    assert_false(judge(s, "{}", "[]", "is unknown"));
    assert_false(judge(s, "{\"error\": \"X\", \"message\": \"no answer\"}", "[]", "unknown: no answer."));
    assert_ok(node_guard_check_idle(s, "a", &reason));
    store_cluster(s, str_of(ARN))->state = CLUSTER_UPDATING;
    assert_int_equal(node_guard_check_idle(s, "a", &reason), ERR_BUSY);
    assert_ok(node_guard_check_idle(s, "elsewhere", &reason));
    close_world(s);
}

static void a_large_topic_hides_no_other_in_a_refusal(void **state)
{
    json_t *list = json_pack("{s:i, s:[{s:s, s:[i,i,i,i]}, {s:s, s:[i]}]}", "count", 5, "topics", "topicName",
                             "a", "partitions", 0, 1, 2, 3, "topicName", "b", "partitions", 7);
    OWNED_BUF text = { 0 };

    (void)state;
    node_guard_name_partitions(list, 3, &text);
    assert_string_equal(buf_text(&text), "5 partitions (a-0, a-1, b-7 and 2 more)");
    json_decref(list);
}

TEST_MAIN(TEST(every_step_follows_from_the_stored_state), TEST(the_guard_counts_only_dependable_controllers),
          TEST(the_guard_refuses_what_is_unknown_or_busy), TEST(a_large_topic_hides_no_other_in_a_refusal),
          TEST(a_repeated_cancel_does_not_skip_the_wait))
