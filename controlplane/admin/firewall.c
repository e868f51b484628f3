#include "controlplane/admin/firewall.h"

#include "common/clock.h"
#include "controlplane/fleet/firewall/firewalls.h"
#include "controlplane/fleet/firewall/policy.h"
#include "controlplane/fleet/liveness.h"

static json_t *list_groups(const struct config *config, const struct cluster *cluster)
{
    json_t *groups = json_array();
    const char *id;

    for (size_t i = 0; (id = policy_get_group(config, cluster, i)); i++)
        json_array_append_new(groups, json_string(id));
    return groups;
}

void rest_klamm_describe_firewall(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    enum firewall_state worst = FIREWALL_OFF;
    const char *summary = "enforce_security_groups is off in klammd.yaml";
    json_t *nodes, *listed;

    if (!cluster)
        return;
    nodes = json_array();
    listed = json_object();
    list_each (at, &cluster->processes) {
        const char *host = list_item(at, struct process, node)->host, *reason;
        const struct node *n = host ? store_node(c->store, str_of(host)) : NULL;
        enum firewall_state state;

        if (!n || n->removed_ms || json_object_get(listed, host))
            continue;
        json_object_set_new(listed, host, json_true());
        state = firewalls_judge_node(c->store, c->config, n, liveness_is_polling(n, clock_mono_ms()),
                                     &reason);
        json_array_append_new(nodes, json_pack("{s:s, s:s, s:s}", "name", host, "state",
                                               firewalls_name_state(state), "reason", reason));
        if (state > worst) {
            worst = state;
            summary = *reason ? arena_printf(c->arena, "node %s: %s", host, reason) : "";
        }
    }
    json_decref(listed);
    if (worst == FIREWALL_OFF && c->config->enforce_security_groups) {
        worst = FIREWALL_PENDING;
        summary = "the cluster has no nodes";
    }
    c->answer = json_pack("{s:s, s:s, s:o, s:b, s:o}", "state", firewalls_name_state(worst), "reason",
                          summary, "securityGroups", list_groups(c->config, cluster), "admitsClients",
                          policy_admits_clients(c->store, c->config, cluster), "nodes", nodes);
}
