#include "controlplane/fleet/liveness.h"

#include "controlplane/fleet/agents.h"

/* An agent has no poll open between an answer and its next request. */
enum { BETWEEN_POLLS_MS = 3000 };

enum liveness liveness_of(const struct node *n, int64_t now_ms)
{
    bool is_recent, has_hung_up;

    if (!n || n->removed_ms)
        return LIVENESS_REMOVED;
    is_recent = n->reported_ms && now_ms - n->reported_ms < LIVENESS_TIMEOUT_MS;
    has_hung_up = n->has_hung_up || (n->session && !fleet_node_connected(n));
    if (is_recent)
        return has_hung_up ? LIVENESS_AWAITED : LIVENESS_CURRENT;
    if (!n->expected_ms || now_ms - n->expected_ms < LIVENESS_TIMEOUT_MS)
        return LIVENESS_AWAITED;
    return LIVENESS_UNREACHABLE;
}

void liveness_extend(struct node *n, int64_t as_of_ms, int64_t by_ms, int64_t now_ms)
{
    int64_t since_ms = n->reported_ms > n->expected_ms ? n->reported_ms : n->expected_ms;

    if (as_of_ms - since_ms < LIVENESS_TIMEOUT_MS)
        n->expected_ms = since_ms + by_ms < now_ms ? since_ms + by_ms : now_ms;
}

bool liveness_is_current(const struct node *n, int64_t now_ms)
{
    return liveness_of(n, now_ms) == LIVENESS_CURRENT;
}

bool liveness_is_connected(const struct node *n, int64_t now_ms)
{
    enum liveness liveness = liveness_of(n, now_ms);

    return liveness == LIVENESS_CURRENT || (liveness == LIVENESS_AWAITED && fleet_node_connected(n));
}

bool liveness_is_polling(const struct node *n, int64_t now_ms)
{
    return n->session ? fleet_node_connected(n) : now_ms - n->silent_since_ms < BETWEEN_POLLS_MS;
}

const char *liveness_process_state(const struct node *n, const struct process *p, int64_t now_ms)
{
    enum liveness liveness = liveness_of(n, now_ms);
    bool is_final = p->seen == SEEN_GONE || p->seen == SEEN_NOTHING || liveness == LIVENESS_REMOVED ||
                    (p->seen == SEEN_STOPPED && p->wanted == WANTED_STOPPED);

    return is_final || liveness == LIVENESS_CURRENT ? store_seen_name(p->seen) : "unknown";
}
