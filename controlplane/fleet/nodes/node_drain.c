#include "controlplane/fleet/nodes/node_drain.h"

#include "controlplane/fleet/drain/drain.h"
#include "controlplane/store/node_state.h"

void node_drain_start(const struct act *a, const struct node *n, const json_t *moves, int64_t rate_bytes)
{
    struct node_state state = node_state_get(a->store, n->name);

    state.cordoned = true;
    state.drain = NODE_DRAIN_RUNNING;
    node_state_put(a->store, n->name, state);
    node_state_put_event(a->store, n->name, "NODE_DRAIN_STARTED", "Node %s is cordoned and is being drained.",
                         n->name);
    drain_start(a, n, moves, rate_bytes);
}

static void record_end(struct store *s, const struct node *n, enum drain_state end)
{
    struct node_state state = node_state_get(s, n->name);
    json_t *drain = drain_describe(s, n);
    const char *reason = json_string_value(json_object_get(drain, "reason"));

    state.drain = end == DRAIN_DONE ? NODE_DRAIN_DONE : NODE_DRAIN_NONE;
    node_state_put(s, n->name, state);
    if (end == DRAIN_DONE)
        node_state_put_event(s, n->name, "NODE_DRAIN_COMPLETED", "Node %s is empty and can be removed.",
                             n->name);
    else if (end == DRAIN_CANCELLED)
        node_state_put_event(s, n->name, "NODE_DRAIN_CANCELLED",
                             "The drain of node %s was cancelled. The node stays cordoned.", n->name);
    else
        node_state_put_event(s, n->name, "NODE_DRAIN_FAILED", "The drain of node %s failed: %s", n->name,
                             reason ? reason : "the reason is unknown");
    json_decref(drain);
}

err_t node_drain_follow(struct store *s, const struct node *n, struct why *reterr)
{
    enum drain_state now = drain_state_of(s, n->name);

    if (node_state_get(s, n->name).drain != NODE_DRAIN_RUNNING || now == DRAIN_RUNNING ||
        now == DRAIN_CANCELLING)
        return ERR_OK;
    store_begin(s);
    record_end(s, n, now);
    return store_commit(s, reterr);
}
