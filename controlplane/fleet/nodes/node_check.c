#include "controlplane/fleet/nodes/node_check.h"

#include "common/clock.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/nodes/node_guard.h"

enum { ROUNDS_MAX = 3 };

struct query {
    struct node_check *check;
    json_t *result;          /* an item of check->results */
    struct pending *pending; /* NULL once it is answered */
};

struct node_check {
    struct fleet *fleet;
    char *node;
    enum admin_operation operation;
    json_t *accepted, *results;
    struct query *queries; /* one for each result */
    unsigned waiting, rounds;
    struct event *answered;
    node_check_fn done;
    void *ctx;
};

static json_t *list_requests(struct store *s, const char *node, const json_t *accepted)
{
    json_t *results = json_array();
    int64_t now_ms = clock_mono_ms();

    list_each (at, store_clusters(s)) {
        const struct cluster *c = list_item(at, struct cluster, node);

        if (node_guard_covers(node, c))
            json_array_append_new(results, json_pack("{s:s, s:s, s:o}", "clusterArn", c->arn, "clusterName",
                                                     c->name, "request",
                                                     node_guard_request(s, c, node, accepted, now_ms)));
    }
    return results;
}

bool node_check_is_current(struct store *s, const char *node, const json_t *accepted, const json_t *results)
{
    json_t *now = list_requests(s, node, accepted);
    bool same = json_array_size(now) == json_array_size(results);

    for (size_t i = 0; same && i < json_array_size(now); i++) {
        const json_t *a = json_array_get(now, i), *b = json_array_get(results, i);

        same = json_equal(json_object_get(a, "clusterArn"), json_object_get(b, "clusterArn")) &&
               json_equal(json_object_get(a, "request"), json_object_get(b, "request"));
    }
    json_decref(now);
    return same;
}

static void set_unknown(json_t *result, const char *error, const char *message)
{
    json_object_set_new(result, "answer", json_pack("{s:s, s:s}", "error", error, "message", message));
}

/* Prefers a broker on another node. Sets the result's answer if there is none. */
static const struct process *choose_broker(const struct node_check *k, json_t *result)
{
    struct store *s = k->fleet->store;
    struct cluster *c = store_cluster(s, str_of(json_string_value(json_object_get(result, "clusterArn"))));
    const struct process *chosen = NULL;
    bool too_old = false;

    list_each (at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);
        const struct node *n = store_node(s, str_of(p->host));

        if (p->kind != PROCESS_BROKER || p->wanted != WANTED_RUN || p->seen != SEEN_RUNNING ||
            !node_guard_is_present(n, clock_mono_ms()))
            continue;
        if (n->administers <= (int)k->operation)
            too_old = true;
        else if (!chosen || strcmp(chosen->host, k->node) == 0)
            chosen = p;
    }
    if (!chosen && too_old)
        set_unknown(result, "UNSUPPORTED_VERSION",
                    "the agents of its running brokers are too old for this check; upgrade klamm-agent");
    else if (!chosen)
        set_unknown(result, ASK_UNREACHABLE,
                    "none of its brokers is running on a node with a connected agent");
    return chosen;
}

static void on_answer(void *ctx, const json_t *answer)
{
    struct query *q = ctx;

    q->pending = NULL;
    json_object_set_new(q->result, "answer", json_deep_copy(answer));
    if (!--q->check->waiting)
        event_active(q->check->answered, 0, 0);
}

static void send_query(struct node_check *k, struct query *q)
{
    const struct process *p = choose_broker(k, q->result);
    struct ask a = { .action = ASK_ADMIN };

    if (!p)
        return;
    a.with = json_copy(json_object_get(q->result, "request"));
    json_object_set_new(a.with, "operation", json_string(admin_operation_name(k->operation)));
    json_object_set_new(a.with, "broker", json_integer(p->node_id));
    q->pending = asks_new(&k->fleet->asks, p, &a, on_answer, q);
    k->waiting++;
}

static void start_round(struct node_check *k)
{
    json_decref(k->results);
    k->results = list_requests(k->fleet->store, k->node, k->accepted);
    k->queries = mem_resize_array(k->queries, json_array_size(k->results) + 1, sizeof(*k->queries));
    k->rounds++;
    for (size_t i = 0; i < json_array_size(k->results); i++) {
        k->queries[i] = (struct query){ .check = k, .result = json_array_get(k->results, i) };
        send_query(k, &k->queries[i]);
    }
    if (!k->waiting)
        event_active(k->answered, 0, 0);
}

static void on_answered(evutil_socket_t fd, short what, void *ctx)
{
    struct node_check *k = ctx;
    bool current = node_check_is_current(k->fleet->store, k->node, k->accepted, k->results);
    json_t *results;

    (void)fd;
    (void)what;
    if (!current && k->rounds < ROUNDS_MAX) {
        start_round(k);
        return;
    }
    results = current ? json_incref(k->results) : list_requests(k->fleet->store, k->node, k->accepted);
    for (size_t i = 0; !current && i < json_array_size(results); i++)
        set_unknown(json_array_get(results, i), ASK_UNREACHABLE, "it kept changing during the check");
    k->done(k->ctx, results);
    json_decref(results);
    node_check_cancel(k);
}

struct node_check *node_check_new(struct fleet *f, const char *node, enum admin_operation operation,
                                  const json_t *accepted, node_check_fn done, void *ctx)
{
    struct node_check *k = mem_new(struct node_check);

    *k = (struct node_check){ .fleet = f, .node = mem_strdup(node), .operation = operation,
                              .accepted = json_deep_copy(accepted), .done = done, .ctx = ctx };
    k->answered = event_new(f->base, -1, 0, on_answered, k);
    start_round(k);
    return k;
}

void node_check_cancel(struct node_check *k)
{
    for (size_t i = 0; i < json_array_size(k->results); i++)
        if (k->queries[i].pending)
            asks_cancel(k->queries[i].pending);
    event_free(k->answered);
    json_decref(k->accepted);
    json_decref(k->results);
    mem_free(k->queries);
    mem_free(k->node);
    mem_free(k);
}
