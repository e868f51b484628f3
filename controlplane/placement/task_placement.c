#include "controlplane/placement/task_placement.h"

#include <string.h>

#include "api/agent/tasks.h"
#include "common/buf.h"

enum { NODES_NAMED_MAX = 3 };

static bool is_suitable(const struct task_candidate *c, int64_t needed_bytes)
{
    return !c->excluded && c->tasks < AGENT_TASKS_MAX && c->free_bytes >= needed_bytes;
}

static bool is_better(const struct task_candidate *a, const struct task_candidate *b)
{
    if (a->is_preferred != b->is_preferred)
        return a->is_preferred;
    if (a->siblings_in_zone != b->siblings_in_zone)
        return a->siblings_in_zone < b->siblings_in_zone;
    if (a->siblings != b->siblings)
        return a->siblings < b->siblings;
    if (a->tasks != b->tasks)
        return a->tasks < b->tasks;
    if (a->free_bytes != b->free_bytes)
        return a->free_bytes > b->free_bytes;
    return strcmp(a->name, b->name) < 0;
}

static void explain_node(const struct task_kind *kind, const struct task_candidate *c, int64_t needed_bytes,
                         struct buf *to)
{
    buf_printf(to, "%s%s ", to->n ? "; " : "", c->name);
    if (c->excluded)
        buf_printf(to, "is %s", c->excluded);
    else if (c->tasks >= AGENT_TASKS_MAX)
        buf_printf(to, "already runs %d %s", AGENT_TASKS_MAX, kind->plural);
    else
        buf_printf(to, "has less than %lld MiB of unreserved memory", (long long)(needed_bytes >> 20));
}

err_t task_placement_choose(const struct task_kind *kind, const struct task_candidate *nodes, size_t n,
                            int64_t needed_bytes, size_t *ret, struct why *reterr)
{
    OWNED_BUF reasons = { 0 };
    size_t best = n;

    for (size_t i = 0; i < n; i++)
        if (is_suitable(&nodes[i], needed_bytes) && (best == n || is_better(&nodes[i], &nodes[best])))
            best = i;
    if (best < n) {
        *ret = best;
        return ERR_OK;
    }
    for (size_t i = 0; i < n && i < NODES_NAMED_MAX; i++)
        explain_node(kind, &nodes[i], needed_bytes, &reasons);
    if (n > NODES_NAMED_MAX)
        buf_printf(&reasons, "; the other %zu cannot either", n - NODES_NAMED_MAX);
    return why(reterr, ERR_BUSY, "No node can run the %s: %s.", kind->name,
               n ? buf_text(&reasons) : "no node has joined");
}
