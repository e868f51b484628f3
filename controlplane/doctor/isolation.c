/* Notices about processes that run as root, are not fully confined, or have no limits. */
#include <string.h>

#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/fleet.h"

/* Returns NULL if the process is fully isolated. */
static const char *describe_problem(const struct isolation_report *r)
{
    if (!r->is_known)
        return "the node's agent is too old to isolate processes or to report their isolation";
    if (!r->drops_privileges)
        return r->uid ? "the process runs as the agent's user and is not confined"
                      : "the process runs as root and is not confined, so it can read every file on its node";
    if (r->has_own_user)
        return r->landlock_abi ? NULL : "the process has its own user, but Landlock does not confine it";
    if (!r->uid)
        return r->landlock_abi ? "Landlock confines the process, but it runs as root without capabilities"
                               : "the process runs as root without capabilities, and Landlock does not "
                                 "confine it";
    return r->landlock_abi ? "Landlock confines the process, but it runs as the agent's user"
                           : "the process runs as the agent's user, and Landlock does not confine it";
}

static bool would_restart_help(const struct isolation_report *node, const struct isolation_report *process)
{
    return (node->drops_privileges && !process->drops_privileges) ||
           (node->has_own_user && !process->has_own_user) || (node->landlock_abi && !process->landlock_abi);
}

static char *describe_remedy(const struct node *n, const struct process *p)
{
    if (!n->isolation.is_known)
        return mem_printf("Upgrade the agent, then run `klamm cluster restart %s`.", p->cluster->name);
    if (would_restart_help(&n->isolation, &p->isolation))
        return mem_printf("Run `klamm cluster restart %s`.", p->cluster->name);
    return mem_printf("The node cannot isolate it further: %s. See docs/guides/nodes.md.",
                      n->isolation.reason);
}

static void examine_process(struct store *s, const struct process *p, json_t *notices)
{
    const struct node *n = store_node(s, str_of(p->host));
    const char *problem = describe_problem(&p->isolation);
    OWNED_MEM char *subject = NULL, *remedy = NULL;

    /* Other checks report processes that are down and agents that are disconnected. */
    if (!problem || !n || !fleet_node_connected(n) || p->seen != SEEN_RUNNING)
        return;
    if (!p->isolation.is_known && (n->isolation.is_known || !n->report)) /* no report of it yet */
        return;
    subject = mem_printf("%s %d of %s on node %s", store_process_kind_name(p->kind), p->node_id,
                         p->cluster->name, n->name);
    remedy = describe_remedy(n, p);
    finding_add(notices, p->isolation.is_known ? FINDING_WARNING : FINDING_UNKNOWN, "isolation", subject,
                "%s\n%s", problem, remedy);
}

/* The agent also warns if several such brokers share its node. */
static void examine_limits(struct store *s, const struct process *p, json_t *notices)
{
    const struct node *n = store_node(s, str_of(p->host));
    OWNED_MEM char *subject = NULL;

    if (p->kind != PROCESS_BROKER || !n || !fleet_node_connected(n) || strncmp(n->limits, "none", 4) != 0)
        return;
    subject = mem_printf("broker %d of %s", p->node_id, p->cluster->name);
    finding_add(notices, FINDING_WARNING, "limits", subject,
                "the CPU and memory limits of the instance type are not enforced\n"
                "The agent cannot create cgroups, so only the limits of its machine or container apply.");
}

void doctor_isolation(struct doctor *d, json_t *notices)
{
    json_auto_t *found = json_array(), *merged = NULL;

    list_each (node, store_clusters(d->store)) {
        struct cluster *c = list_item(node, struct cluster, node);

        list_each (at, &c->processes) {
            examine_process(d->store, list_item(at, struct process, node), found);
            examine_limits(d->store, list_item(at, struct process, node), found);
        }
    }
    merged = findings_sorted(found);
    json_array_extend(notices, merged);
}
