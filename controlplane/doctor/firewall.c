/* Security groups that are not enforced, and the clients that enforcing them would block. */
#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/fleet/firewall/firewalls.h"
#include "controlplane/fleet/firewall/policy.h"
#include "controlplane/fleet/liveness.h"
#include "controlplane/fleet/network/vpcs.h"

#define CHECK "security-groups"

enum { CLIENTS_LISTED_MAX = 20 };

/* Returns a new object whose keys are the names of the nodes that have a process. */
static json_t *collect_busy_nodes(struct store *s)
{
    json_t *nodes = json_object();

    list_each (node, store_clusters(s))
        list_each (at, &list_item(node, struct cluster, node)->processes)
            json_object_set_new(nodes, list_item(at, struct process, node)->host, json_true());
    return nodes;
}

static void check_enforcement(struct doctor *d, const struct node *n)
{
    OWNED_MEM char *subject = mem_printf("node %s", n->name);
    const char *reason;
    enum firewall_state state =
        firewalls_judge_node(d->store, d->config, n, liveness_is_polling(n, d->mono_ms), &reason);

    if (state == FIREWALL_NOT_ENFORCED)
        finding_add(d->findings, FINDING_ERROR, CHECK, subject,
                    "security groups are not enforced: %s\n%s", reason,
                    n->firewall.is_supported
                        ? "Fix the cause. Until then, the agent does not start brokers or controllers."
                        : "Upgrade the agent. Until then, any client can reach the node's brokers.");
    else if (state == FIREWALL_UNKNOWN)
        finding_add(d->findings, FINDING_UNKNOWN, CHECK, subject,
                    "changes to security groups do not reach the node: %s\n"
                    "Reconnect the agent. The node keeps the rules that it received last.",
                    reason);
}

/* Adds the node's clients to `blocked`, which has a set of "ADDRESS to port N" for each cluster name. */
static void collect_blocked(struct doctor *d, const struct node *n, json_t *blocked, json_t *notices)
{
    const json_t *clients = json_object_get(json_object_get(d->told, n->name), "blockedClients");
    OWNED_MEM char *subject = mem_printf("node %s", n->name);

    if (n->firewall.problem[0])
        finding_add(d->findings, FINDING_ERROR, CHECK, subject,
                    "the rules of security groups could not be removed: %s\n"
                    "Fix the cause. Until then, the rules may still block clients.",
                    n->firewall.problem);
    if (!json_is_array(clients))
        finding_add(notices, FINDING_UNKNOWN, CHECK, subject,
                    "the clients that security groups would block are unknown\n"
                    "Upgrade or reconnect the agent before you turn on enforce_security_groups.");
    for (size_t i = 0; i < json_array_size(clients); i++) {
        const json_t *client = json_array_get(clients, i);
        const char *cluster = json_string_value(json_object_get(client, "cluster"));
        const char *address = json_string_value(json_object_get(client, "address"));
        OWNED_MEM char *text = NULL;
        struct ip_range range;

        if (!cluster || !ip_range_parse(address, &range))
            continue;
        text = mem_printf("%s to port %d", address,
                          (int)json_integer_value(json_object_get(client, "mskPort")));
        if (!json_object_get(blocked, cluster))
            json_object_set_new(blocked, cluster, json_object());
        json_object_set_new(json_object_get(blocked, cluster), text, json_true());
    }
}

static void check_clients(struct doctor *d, const struct cluster *c, json_t *blocked, json_t *notices)
{
    const char *client;
    OWNED_MEM char *subject = mem_printf("cluster %s", c->name);
    OWNED_MEM char *remedy = mem_printf("To allow clients, run `klamm firewall allow %s --from CIDR`.",
                                        policy_get_group(d->config, c, 0));
    OWNED_BUF list = { 0 };
    size_t n = 0;
    json_t *unused;

    json_object_foreach (blocked, client, unused)
        if (n++ < CLIENTS_LISTED_MAX)
            buf_printf(&list, "%s%s", list.n ? ", " : "", client);
    if (n > CLIENTS_LISTED_MAX)
        buf_printf(&list, " and %zu more", n - CLIENTS_LISTED_MAX);
    if (n)
        finding_add(notices, FINDING_WARNING, CHECK, subject,
                    "security groups would block these connected clients: %s\n%s", buf_text(&list), remedy);
    if (d->config->enforce_security_groups && !policy_admits_clients(d->store, d->config, c))
        finding_add(notices, FINDING_WARNING, CHECK, subject,
                    "its security groups allow no clients except those on its own nodes\n%s", remedy);
}

static void check_prefix_lists(struct doctor *d, const struct cluster *c, json_t *notices)
{
    const char *group, *id;

    for (size_t i = 0; (group = policy_get_group(d->config, c, i)); i++) {
        OWNED_MEM char *subject = mem_printf("cluster %s", c->name);
        json_t *rule;

        json_object_foreach (json_object_get(store_document(d->store, DOCUMENT_EC2, group), "rules"), id,
                             rule) {
            const json_t *is = json_object_get(rule, "is");

            if (!json_is_true(json_object_get(is, "egress")) &&
                strcmp(json_string_value(json_object_get(is, "kind")), "prefixListId") == 0)
                finding_add(notices, FINDING_WARNING, CHECK, subject,
                            "rule %s of %s allows nothing, because klamm has no prefix lists\n"
                            "Replace the prefix list with its CIDR ranges.",
                            id, group);
        }
    }
}

static bool has_node_in(struct store *s, const struct ip_range *network)
{
    list_each (node, store_nodes(s)) {
        const struct node *n = list_item(node, struct node, node);
        const json_t *addresses = json_object_get(store_document(s, DOCUMENT_FIREWALL, n->name), "addresses");
        struct ip_range address;

        for (size_t i = 0; !n->removed_ms && i < json_array_size(addresses); i++)
            if (ip_range_parse(json_string_value(json_array_get(addresses, i)), &address) &&
                ip_range_contains(network, &address))
                return true;
    }
    return false;
}

/* Returns one of the cluster's allowed ranges if all of them are within `network`, and otherwise NULL. A
 * group with declared members counts as outside. */
static const char *find_only_source(struct doctor *d, const struct cluster *c, const struct ip_range *network)
{
    const json_t *resources = store_documents(d->store, DOCUMENT_EC2);
    const char *group, *id, *found = NULL;
    json_t *rule;

    for (size_t i = 0; (group = policy_get_group(d->config, c, i)); i++)
        json_object_foreach (json_object_get(json_object_get(resources, group), "rules"), id, rule) {
            const json_t *is = json_object_get(rule, "is");
            const char *source = json_string_value(json_object_get(is, "source"));
            struct ip_range range;
            bool is_range = ip_range_parse(source, &range);

            if (!source || json_is_true(json_object_get(is, "egress")))
                continue;
            if ((is_range && !ip_range_contains(network, &range)) ||
                json_array_size(json_object_get(json_object_get(resources, source), "members")))
                return NULL;
            found = is_range ? source : found;
        }
    return found;
}

/* With the `host` driver, the CIDR of a VPC from the API need not be a real network, but rules use it. */
static void check_nominal_cidr(struct doctor *d, const struct cluster *c, json_t *notices)
{
    struct vpc vpc = vpcs_of_spec(d->store, d->config, c->spec);
    OWNED_MEM char *subject = mem_printf("cluster %s", c->name);
    struct ip_range network;
    const char *source;

    if (d->config->network != CONFIG_HOST || !d->config->enforce_security_groups || vpc.is_default ||
        !ip_range_parse(vpc.cidr, &network) || has_node_in(d->store, &network))
        return;
    source = find_only_source(d, c, &network);
    if (source)
        finding_add(notices, FINDING_WARNING, CHECK, subject,
                    "a rule allows %s, but no node has an address in its VPC's CIDR, %s, and clients outside "
                    "that range are blocked\n"
                    "To allow your clients' real addresses, run `klamm firewall allow %s --from CIDR`.",
                    source, vpc.cidr, policy_get_group(d->config, c, 0));
}

void doctor_firewall(struct doctor *d, json_t *notices)
{
    json_t *busy, *blocked;

    if (d->config->network == CONFIG_LOOPBACK) /* other machines cannot connect */
        return;
    busy = collect_busy_nodes(d->store);
    blocked = json_object();
    if (!d->config->enforce_security_groups && json_object_size(busy))
        finding_add(notices, FINDING_WARNING, CHECK, "klammd",
                    "security groups do not filter traffic\n"
                    "Allow your clients, set `enforce_security_groups: true` in klammd.yaml, and restart "
                    "klammd.");
    list_each (node, store_nodes(d->store)) {
        const struct node *n = list_item(node, struct node, node);

        if (n->removed_ms || !json_object_get(busy, n->name))
            continue;
        if (d->config->enforce_security_groups)
            check_enforcement(d, n);
        else
            collect_blocked(d, n, blocked, notices);
    }
    list_each (node, store_clusters(d->store)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        if (c->state == CLUSTER_DELETING || c->state == CLUSTER_FAILED)
            continue;
        check_clients(d, c, json_object_get(blocked, c->name), notices);
        check_prefix_lists(d, c, notices);
        check_nominal_cidr(d, c, notices);
    }
    json_decref(busy);
    json_decref(blocked);
}
