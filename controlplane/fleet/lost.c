#include "controlplane/fleet/lost.h"

#include <string.h>

#include "common/backoff.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/map_values.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/store/node_state.h"
#include "controlplane/store/placement.h"

/* A look visits every node, and the loss of a zone makes a third of them due at once. Looks may therefore
 * take only 1 / SHARE of the time, after a burst of BURST_MS / SHARE. */
enum { AGAIN_MS = 10000, SHARE = 10, BURST_MS = 2000 };

/* Of one node. */
struct check {
    struct lost *all;
    char *name;
    unsigned waits; /* for so many answers */
    bool keep;      /* something speaks against giving it up */
    char *said;     /* what did last */
    int64_t again_ms;
    bool suspended;     /* by maintenance, as of the last look */
    int64_t resumed_ms; /* when that ended; 0: it was not suspended */
};

static struct check *find(struct lost *l, const char *name)
{
    return map_get_str(&l->checks, str_of(name));
}

static struct check *begin_check(struct lost *l, const char *name)
{
    struct check *c = mem_new(struct check);

    *c = (struct check){ .all = l, .name = mem_strdup(name) };
    (void)map_set(&l->checks, name, strlen(name), c);
    return c;
}

static void check_free(struct check *c)
{
    mem_free(c->name);
    mem_free(c->said);
    mem_free(c);
}

/* The first reason of a look; told when it is another one than before. */
static void keep(struct check *c, const char *reason)
{
    if (c->keep)
        return;
    c->keep = true;
    if (c->said && strcmp(c->said, reason) == 0)
        return;
    log_event(LOG_WARN, "node_kept", "name=%s reason=\"%s\"", c->name, reason);
    store_set_text(&c->said, reason);
}

static bool is_suspended(struct lost *l, const char *name)
{
    enum node_maintenance state = node_state_get(l->store, name).maintenance;

    return state == NODE_MAINTENANCE_ENTERING || state == NODE_MAINTENANCE_ACTIVE;
}

static void end_of_look(struct check *c)
{
    struct why reason;

    if (c->waits || c->keep || is_suspended(c->all, c->name))
        return;
    log_event(LOG_WARN, "node_lost", "name=%s away_s=%lld", c->name,
              (long long)c->all->config->lost_after_s);
    if (fleet_remove_node(c->all->fleet, c->all->store, str_of(c->name), true, &reason))
        keep(c, reason.text);
}

static void on_answer(void *ctx, const json_t *answer)
{
    struct check *c = ctx;
    const char *error = json_string_value(json_object_get(answer, "error"));
    const char *message = json_string_value(json_object_get(answer, "message"));
    const char *such = json_string_value(json_object_get(answer, "such"));
    long long lost = json_integer_value(json_object_get(answer, "lost"));
    OWNED_MEM char *reason = NULL;

    c->waits--;
    if (error)
        reason = mem_printf("the cluster of a broker on this node cannot be queried: %s",
                            message ? message : error);
    else if (!json_is_false(json_object_get(answer, "alive")))
        reason = mem_strdup("the node's agent is disconnected, but its broker is still serving clients");
    else if (lost || !json_object_get(answer, "lost"))
        reason = mem_printf("%lld partitions have no in-sync replica on another node, for example %s", lost,
                            such ? such : "?");
    if (reason)
        keep(c, reason);
    end_of_look(c);
}

static void ask(struct check *c, struct cluster *cluster, const struct process *p)
{
    struct ask a = { .action = ASK_LOSSES, .from = p->node_id };

    if (fleet_ask(c->all->fleet, cluster, &a, on_answer, c))
        c->waits++;
    else
        keep(c, "the node hosts a broker, and no other broker of that cluster is reachable");
}

/* Whether nodes that are there take all of it: what is found a place counts as placed. */
static bool have_room(struct check *c, const struct cluster *cluster, struct placement *p)
{
    struct why reason;

    for (struct list *at = cluster->processes.next; at != &cluster->processes; at = at->next) {
        const struct process *it = list_item(at, struct process, node);
        struct placement_node *to;

        if (strcmp(it->host, c->name) != 0 || it->seen == SEEN_GONE)
            continue;
        if (placement_choose(p, it->zone, it->kind == PROCESS_CONTROLLER, it->node_id, &to,
                             &reason)) {
            keep(c, reason.text);
            return false;
        }
    }
    return true;
}

static void check_room(struct check *c, const struct cluster *cluster)
{
    struct store *s = c->all->store;
    struct placement p = { .instance_type = cluster_get_spec(cluster)->type_name,
                           .broker = capacity_of_broker(cluster_get_spec(cluster)),
                           .controller = capacity_of_controller() };
    OWNED_MEM struct placement_node *nodes = capacity_nodes(s, c->all->config, cluster, &p.nodes_n);
    unsigned there = 0;

    p.nodes = nodes;
    seats_count_free(s, c->all->config, &p);
    for (const struct process *it = placement_first_on(s, c->name); it; it = it->next_on_host)
        if (it->cluster == cluster)
            placement_free_block(&p, c->name);
    for (unsigned i = 0; i < p.nodes_n; i++) {
        const struct node *n = store_node(s, str_of(nodes[i].name));

        if (n && fleet_node_connected(n))
            nodes[there++] = nodes[i];
    }
    p.nodes_n = there;
    (void)have_room(c, cluster, &p);
}

static bool lives(const struct cluster *c)
{
    return c->state != CLUSTER_DELETING && c->state != CLUSTER_FAILED;
}

/* A creation fails by itself. */
static void look(struct check *c, struct cluster *cluster)
{
    bool any = false;

    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (strcmp(p->host, c->name) != 0 || p->seen == SEEN_GONE)
            continue;
        any = true;
        if (cluster->state == CLUSTER_CREATING)
            keep(c, "a cluster is being created on this node");
        else if (p->kind == PROCESS_BROKER && lives(cluster) && !c->keep)
            ask(c, cluster, p);
    }
    if (any && lives(cluster) && !c->keep)
        check_room(c, cluster);
}

/* The answers may come before all is asked: `waits` has one of its own until then. */
static void look_at(struct lost *l, const struct node *n, int64_t now_ms)
{
    struct check *c = find(l, n->name);

    if (!c)
        c = begin_check(l, n->name);
    if (c->waits)
        return;
    c->again_ms = now_ms + AGAIN_MS;
    c->keep = false;
    c->waits = 1;
    for (const struct process *p = placement_first_on(l->store, n->name); p; p = p->next_on_host)
        if (!p->next_on_host || p->next_on_host->cluster != p->cluster)
            look(c, p->cluster);
    c->waits--;
    end_of_look(c);
}

/* When it is to be looked at, 0: never as things are. */
static int64_t due_ms(struct lost *l, const struct node *n, const struct check *c, int64_t now_ms)
{
    int64_t since_ms = c && c->resumed_ms > n->silent_since_ms ? c->resumed_ms : n->silent_since_ms;
    int64_t lost_at = since_ms + l->config->lost_after_s * 1000;

    if (n->removed_ms || n->session)
        return 0;
    if (now_ms < lost_at)
        return lost_at;
    if (!placement_has_processes(l->store, n->name))
        return 0;
    return c && c->again_ms > lost_at ? c->again_ms : lost_at;
}

/* Returns whether maintenance suspends the node's timer, and restarts the timer when that ends. */
static bool follow_maintenance(struct lost *l, const struct node *n, int64_t now_ms)
{
    struct check *c = find(l, n->name);
    bool suspended = is_suspended(l, n->name);

    if (suspended && !c)
        c = begin_check(l, n->name);
    if (!c)
        return false;
    if (c->suspended && !suspended)
        c->resumed_ms = now_ms;
    c->keep |= suspended; /* answers that are still on their way must not remove the node */
    c->suspended = suspended;
    return suspended;
}

int64_t lost_look(struct lost *l, const struct node *n, int64_t now_ms)
{
    struct check *c;
    int64_t due;

    if (!l->config->lost_after_s || follow_maintenance(l, n, now_ms))
        return 0;
    c = find(l, n->name);
    due = due_ms(l, n, c, now_ms);
    if (!due && c && !c->waits)
        check_free(map_remove(&l->checks, n->name, strlen(n->name)));
    if (!due || due > now_ms)
        return due ? due - now_ms : 0;
    if (l->paced_ms - now_ms > BURST_MS) /* another delay each time, so that every node gets its turn */
        return 1 + (int64_t)(map_hash((uint64_t)now_ms, n->name, strlen(n->name)) % AGAIN_MS);
    look_at(l, n, now_ms);
    l->paced_ms = backoff_add_cost(l->paced_ms, now_ms, SHARE * (clock_mono_ms() - now_ms));
    return AGAIN_MS;
}

void lost_done(struct lost *l)
{
    struct check *c;

    for (size_t at = 0; (c = map_next_value(&l->checks, &at));)
        check_free(c);
    map_done(&l->checks);
}
