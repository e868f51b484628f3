#include "controlplane/fleet/nodes/asking.h"

#include "api/agent/admin.h"
#include "common/clock.h"
#include "controlplane/fleet/fleet_internal.h"

enum { ASK_PAUSE_MS = 3000, PROBE_PAUSE_MS = 2000 };

/* In order of preference. An agent that has not polled since klammd started may be dead. */
enum readiness { READY_NOW, READY_AT_NEXT_POLL, READY_CATCHING_UP, READY_IF_ALIVE, READY_NEVER };

bool fleet_node_connected(const struct node *n)
{
    const struct poll *p = n->session;

    if (!p) /* the frequent pauses after fleet_answer_poll are not disconnections */
        return n->probed_ms && !n->has_hung_up && clock_mono_ms() - n->probed_ms < PROBE_PAUSE_MS;
    /* The server reports no event if an agent is killed while its poll is open. */
    return !http_peer_gone(p->request);
}

/* An agent polls again as soon as it has received a response. */
static enum readiness rate_agent(const struct node *n)
{
    if (!n || n->removed_ms)
        return READY_NEVER;
    if (fleet_node_connected(n))
        return READY_NOW;
    if (n->session || clock_mono_ms() - n->silent_since_ms >= ASK_PAUSE_MS)
        return READY_NEVER;
    return n->heard ? READY_AT_NEXT_POLL : READY_IF_ALIVE;
}

bool asking_can_reach(const struct node *n)
{
    return rate_agent(n) != READY_NEVER;
}

/* A broker is reported as starting until all its replicas are in sync, which can take hours during a
 * throttled reassignment. Its view of the cluster shows that it serves requests meanwhile. */
static enum readiness rate_process(struct fleet *f, const struct process *p, const struct ask *a)
{
    const struct node *n = store_node(f->store, str_of(p->host));
    enum readiness agent = p->kind == PROCESS_BROKER && p->wanted == WANTED_RUN ? rate_agent(n) : READY_NEVER;

    if (agent == READY_NEVER)
        return READY_NEVER;
    if (a->action == ASK_ADMIN && n->administers <= (int)admin_operation_in(a->with))
        return READY_NEVER;
    if (p->seen == SEEN_RUNNING)
        return agent;
    return p->seen == SEEN_STARTING && p->view ? READY_CATCHING_UP : READY_NEVER;
}

struct process *asking_choose_broker(struct fleet *f, struct cluster *c, const struct ask *a)
{
    enum readiness best = READY_NEVER;
    struct process *chosen = NULL;

    list_each(node, &c->processes) {
        struct process *p = list_item(node, struct process, node);
        enum readiness r = rate_process(f, p, a);

        if (r == READY_NOW)
            return p;
        if (r < best) {
            best = r;
            chosen = p;
        }
    }
    return chosen;
}

bool fleet_can_ask(struct fleet *f, struct cluster *c, const struct ask *a)
{
    return asking_choose_broker(f, c, a) != NULL;
}

bool fleet_is_too_old(struct fleet *f, struct cluster *c, const struct ask *a)
{
    static const struct ask any = { .action = ASK_LIST };

    return !fleet_can_ask(f, c, a) && fleet_can_ask(f, c, &any);
}
