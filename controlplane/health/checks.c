#include "controlplane/health/checks.h"

#include "common/clock.h"
#include "controlplane/fleet/nodes/node_state.h"

static void list_members(struct store *s, struct health *h)
{
    const struct list *all = &h->cluster->processes;
    size_t n = 0;

    for (const struct list *at = all->next; at != all; at = at->next)
        n++;
    h->members = mem_zero((n + 1) * sizeof(*h->members));
    for (struct list *at = all->next; at != all; at = at->next) {
        const struct process *p = list_item(at, struct process, node);

        h->members[h->members_n++] = (struct health_member){
            .process = p,
            .liveness = liveness_of(store_node(s, str_of(p->host)), h->mono_ms),
            .in_maintenance = node_state_in_maintenance(s, p->host),
        };
    }
}

void health_of_cluster(struct store *s, const struct config *config, const struct cluster *c,
                       struct health *ret)
{
    *ret = (struct health){ .cluster = c, .mono_ms = clock_mono_ms(), .wall_ms = clock_wall_ms() };
    list_members(s, ret);
    health_assess(ret);
    health_check_encryption(ret, s, config);
    if (ret->severity == HEALTH_OK && c->state == CLUSTER_ACTIVE)
        health_add(ret, HEALTH_OK, "Healthy", NULL,
                   "All %d brokers are in sync, and no volume is filling up.", ret->all[PROCESS_BROKER]);
}
