#include "controlplane/fleet/firewall/policy.h"

#include <netinet/in.h>
#include <stdlib.h>

#include "api/agent/firewall.h"
#include "common/json.h"
#include "common/map.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/network/vpcs.h"
#include "controlplane/fleet/security/admission.h"
#include "controlplane/fleet/transfer/transfer.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/tasks.h"

static const int client_ports[] = {
    LISTENERS_PLAINTEXT_PORT, LISTENERS_TLS_PORT,        LISTENERS_SCRAM_PORT,      LISTENERS_IAM_PORT,
    LISTENERS_PUBLIC_PORT,    LISTENERS_PUBLIC_PORT + 2, LISTENERS_PUBLIC_PORT + 4,
};

/* A set is an object whose keys are its elements. */
struct policy_resolver {
    struct store *store;
    const struct config *config;
    /* By each group that a rule refers to: the addresses of the nodes of its clusters and tasks. */
    json_t *cluster_members;
    json_t *connections;     /* by cluster ARN: the list of its VPC connections */
    json_t *lists;           /* by digest: the list of ranges */
    json_t *resolved;        /* by result of describe_sources: the digest of the list */
    /* The remaining members describe the cluster that is being resolved. */
    const struct cluster *cluster;
    json_t *nodes;           /* the set of addresses of its nodes */
    char nodes_digest[FIREWALL_DIGEST_BYTES];
    json_t *names;           /* by MSK port: the digest of its list */
};

static json_t *get_or_add(json_t *o, const char *key, json_t *(*make)(void))
{
    if (!json_object_get(o, key))
        json_object_set_new(o, key, make());
    return json_object_get(o, key);
}

static void add_all(json_t *set, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        json_object_set_new(set, json_string_value(json_array_get(list, i)), json_true());
}

static bool has_text(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *item = json_string_value(json_array_get(list, i));

        if (item && strcmp(item, text) == 0)
            return true;
    }
    return false;
}

const char *policy_get_group(const struct config *config, const struct cluster *c, size_t i)
{
    const json_t *groups = cluster_get_spec(c)->security_groups;

    return i == 0 && !json_array_size(groups) ? config->security_group
                                              : json_string_value(json_array_get(groups, i));
}

/* Returns a new set. */
static json_t *collect_node_addresses(struct store *s, const struct cluster *c)
{
    json_t *set = json_object();

    for (struct list *at = c->processes.next; at != &c->processes; at = at->next) {
        const struct process *p = list_item(at, struct process, node);
        const char *other = transfer_other_node(s, p);
        struct seat seat;

        if (other)
            add_all(set, json_object_get(store_document(s, DOCUMENT_FIREWALL, other), "addresses"));
        if (!p->host)
            continue;
        add_all(set, json_object_get(store_document(s, DOCUMENT_FIREWALL, p->host), "addresses"));
        if (seats_find(s, p, &seat))
            json_object_set_new(set, seat.host, json_true());
    }
    return set;
}

/* `is` is the member of a rule's document. */
static bool covers_port(const json_t *is, int port)
{
    const char *protocol = json_get_text_or_empty(is, "protocol");
    long number = strcmp(protocol, "tcp") == 0 ? IPPROTO_TCP : strtol(protocol, NULL, 10);

    if (json_is_true(json_object_get(is, "egress")))
        return false;
    return number == -1 ||
           (number == IPPROTO_TCP && json_integer_value(json_object_get(is, "from")) <= port &&
            port <= json_integer_value(json_object_get(is, "to")));
}

static void add_networks(struct store *s, const struct config *config, const char *vpc, json_t *set)
{
    const char *range = vpcs_get_client_range(s, config, vpc);

    if (range)
        json_object_set_new(set, range, json_true());
    for (unsigned i = 0; i < config->networks_n; i++)
        if (strcmp(vpc, config->networks[i].id) == 0)
            json_object_set_new(set, config->networks[i].cidr, json_true());
}

static void add_members(const struct policy_resolver *r, const char *group,
                        const json_t *connections, json_t *set)
{
    add_all(set, json_object_get(store_document(r->store, DOCUMENT_EC2, group), "members"));
    json_object_update(set, json_object_get(r->cluster_members, group));
    for (size_t i = 0; i < json_array_size(connections); i++) {
        const json_t *connection = json_array_get(connections, i);

        if (has_text(json_object_get(connection, "securityGroups"), group))
            add_networks(r->store, r->config, json_get_text_or_empty(connection, "vpcId"), set);
    }
}

static void add_sources(const struct policy_resolver *r, const char *group, int port,
                        const json_t *connections, json_t *set)
{
    const json_t *document = store_document(r->store, DOCUMENT_EC2, group);
    const char *id;
    json_t *rule;

    json_object_foreach (json_object_get(document, "rules"), id, rule) {
        const json_t *is = json_object_get(rule, "is");
        const char *kind = json_get_text_or_empty(is, "kind"), *source = json_get_text_or_empty(is, "source");

        if (!covers_port(is, port))
            continue;
        if (strcmp(kind, "group") == 0)
            add_members(r, source, connections, set);
        else if (strcmp(kind, "cidrIpv4") == 0 || strcmp(kind, "cidrIpv6") == 0)
            json_object_set_new(set, source, json_true());
    }
}

/* Returns a new list of the VPC connections that use the port. */
static json_t *list_connections(const struct policy_resolver *r, int port)
{
    const json_t *all = json_object_get(r->connections, r->cluster->arn);
    json_t *found = json_array();

    for (size_t i = 0; port >= LISTENERS_VPC_PORT && i < json_array_size(all); i++) {
        enum listeners_outer way;

        if (admission_lets_in(r->cluster, json_array_get(all, i), &way) &&
            (int)way == (port - LISTENERS_VPC_PORT) % LISTENERS_VPC_WAYS)
            json_array_append(found, json_array_get(all, i));
    }
    return found;
}

/* Returns a new list in canonical form, so that equal sets have the same digest. */
static json_t *list_ranges(json_t *set)
{
    OWNED_MEM struct ip_range *ranges = mem_resize_array(NULL, json_object_size(set) + 1, sizeof(*ranges));
    json_t *list = json_array(), *unused;
    const char *key;
    size_t n = 0;

    json_object_foreach (set, key, unused)
        n += ip_range_parse(key, &ranges[n]);
    n = ip_ranges_reduce(ranges, n);
    for (size_t i = 0; i < n; i++) {
        char text[IP_RANGE_TEXT_BYTES];

        ip_range_print(&ranges[i], text);
        json_array_append_new(list, json_string(text));
    }
    return list;
}

/* Whether an ingress rule for the port refers to one of `groups`. */
static bool refers_to_any(const json_t *is, int port, const json_t *groups)
{
    return covers_port(is, port) && strcmp(json_get_text_or_empty(is, "kind"), "group") == 0 &&
           json_object_get(groups, json_get_text_or_empty(is, "source"));
}

/* Returns a text that is the same for ports without VPC connections whose lists must be the same. The nodes
 * of a cluster are members of its own groups, so with a rule for one of those, the cluster does not matter.
 * Many clusters in a group that refers to itself therefore share one list. */
static char *describe_sources(const struct policy_resolver *r, json_t *groups, int port)
{
    OWNED_BUF text = { 0 };
    bool includes_nodes = false;
    const char *group, *id;
    json_t *unused, *rule;

    json_object_foreach (groups, group, unused) {
        json_t *rules = json_object_get(store_document(r->store, DOCUMENT_EC2, group), "rules");

        json_object_foreach (rules, id, rule) {
            if (covers_port(json_object_get(rule, "is"), port))
                buf_printf(&text, "%s/%s ", group, id);
            includes_nodes |= refers_to_any(json_object_get(rule, "is"), port, groups);
        }
    }
    return mem_printf("%s%s", buf_text(&text), includes_nodes ? "" : r->nodes_digest);
}

/* Returns the digest of the list, as a new string. */
static json_t *make_list(struct policy_resolver *r, json_t *groups, int port, const json_t *connections)
{
    json_t *set = json_copy(r->nodes), *list, *unused;
    char digest[FIREWALL_DIGEST_BYTES];
    const char *group;

    json_object_foreach (groups, group, unused)
        add_sources(r, group, port, connections, set);
    list = list_ranges(set);
    firewall_digest(list, digest);
    json_object_set_new(r->lists, digest, list);
    json_decref(set);
    return json_string(digest);
}

/* Returns the digest of the list of ranges that may connect to an MSK port of the current cluster. */
static const char *resolve_port(struct policy_resolver *r, int port)
{
    OWNED_MEM char *key = mem_printf("%d", port);
    json_t *connections, *groups;
    const char *group;

    if (json_object_get(r->names, key))
        return json_get_text_or_empty(r->names, key);
    connections = list_connections(r, port);
    groups = json_object();
    for (size_t i = 0; (group = policy_get_group(r->config, r->cluster, i)); i++)
        json_object_set_new(groups, group, json_true());
    for (size_t i = 0; i < json_array_size(connections); i++)
        add_all(groups, json_object_get(json_array_get(connections, i), "securityGroups"));
    if (json_array_size(connections)) {
        json_object_set_new(r->names, key, make_list(r, groups, port, connections));
    } else {
        OWNED_MEM char *sources = describe_sources(r, groups, port);

        if (!json_object_get(r->resolved, sources))
            json_object_set_new(r->resolved, sources, make_list(r, groups, port, connections));
        json_object_set(r->names, key, json_object_get(r->resolved, sources));
    }
    json_decref(connections);
    json_decref(groups);
    return json_get_text_or_empty(r->names, key);
}

static void add_port(struct policy_resolver *r, const struct seat *seat, int port, json_t *policy,
                     json_t *ports)
{
    const char *name = resolve_port(r, port);

    json_object_set(json_object_get(policy, "sources"), name, json_object_get(r->lists, name));
    json_array_append_new(ports, json_pack("{s:i, s:i, s:s}", "port", seats_port(seat, port), "mskPort", port,
                                           "sources", name));
}

/* Covers the listeners that are off too, so that none is open while it is being turned on or off. */
static void add_process(struct policy_resolver *r, const struct process *p, json_t *policy)
{
    json_t *ports;
    OWNED_MEM char *id = store_process_id(p);
    struct ip_range address;
    struct seat seat;

    if (!seats_find(r->store, p, &seat) || !ip_range_parse(seat.host, &address) ||
        ip_range_is_loopback(&address))
        return;
    ports = json_array();
    add_port(r, &seat, LISTENERS_CONTROLLER_PORT, policy, ports); /* also a broker's REPLICATION */
    add_port(r, &seat, JMX_EXPORTER_PORT, policy, ports);
    add_port(r, &seat, NODE_EXPORTER_PORT, policy, ports);
    if (p->kind == PROCESS_BROKER) {
        add_port(r, &seat, LISTENERS_NODES_PORT, policy, ports);
        for (size_t i = 0; i < ARRAY_LEN(client_ports); i++)
            add_port(r, &seat, client_ports[i], policy, ports);
        for (int way = 0; way < LISTENERS_VPC_WAYS; way++)
            if (listeners_outer_port(p, way) <= UINT16_MAX)
                add_port(r, &seat, listeners_outer_port(p, way), policy, ports);
    }
    json_object_set_new(
        json_object_get(policy, "processes"), id,
        json_pack("{s:s, s:s, s:o}", "cluster", p->cluster->name, "address", seat.host, "ports", ports));
}

/* Returns a new set. A network without groups has the default group. */
static json_t *collect_owner_groups(struct store *s, const struct config *config, const struct task_owner *o)
{
    json_t *groups = json_object();

    for (size_t i = 0; i < json_array_size(o->networks); i++) {
        const json_t *vpc = json_array_get(o->networks, i);
        const char *subnet = json_string_value(json_array_get(json_object_get(vpc, "subnetIds"), 0));
        const json_t *given = json_object_get(vpc, "securityGroupIds");

        add_all(groups, given);
        if (!json_array_size(given) && json_is_object(vpc))
            json_object_set_new(groups, vpcs_of_subnet(s, config, subnet).default_group, json_true());
    }
    return groups;
}

/* Returns a new set. */
static json_t *collect_task_addresses(struct store *s, const struct task_owner *o)
{
    json_t *set = json_object();

    for (int i = 0; i < o->tasks_n; i++) {
        const char *host = o->tasks[i]->host;

        if (host)
            add_all(set, json_object_get(store_document(s, DOCUMENT_FIREWALL, host), "addresses"));
    }
    return set;
}

static void add_task(struct policy_resolver *r, const struct task *t, json_t *policy)
{
    int port = t->owner->kind->port;
    json_auto_t *groups = NULL, *name = NULL;
    struct ip_range address;

    if (!t->address || !ip_range_parse(t->address, &address) || ip_range_is_loopback(&address))
        return;
    groups = collect_owner_groups(r->store, r->config, t->owner);
    r->nodes = collect_task_addresses(r->store, t->owner);
    name = make_list(r, groups, port, NULL);
    json_decref(r->nodes);
    json_object_set(json_object_get(policy, "sources"), json_string_value(name),
                    json_object_get(r->lists, json_string_value(name)));
    json_object_set_new(json_object_get(policy, "processes"), t->id,
                        json_pack("{s:s, s:s, s:[{s:i, s:i, s:O}]}", "cluster", t->owner->name, "address",
                                  t->address, "ports", "port", t->port, "mskPort", port, "sources", name));
}

static void index_owner(struct policy_resolver *r, const struct task_owner *o)
{
    json_auto_t *groups = collect_owner_groups(r->store, r->config, o);
    json_auto_t *addresses = collect_task_addresses(r->store, o);
    const char *group;
    json_t *unused;

    json_object_foreach (groups, group, unused)
        json_object_update(json_object_get(r->cluster_members, group), addresses);
}

static void index_members(struct policy_resolver *r)
{
    const char *group, *id;
    json_t *document, *rule;

    json_object_foreach (store_documents(r->store, DOCUMENT_EC2), group, document)
        json_object_foreach (json_object_get(document, "rules"), id, rule) {
            const json_t *is = json_object_get(rule, "is");

            if (json_has_text(is, "kind", "group") && !json_get_bool(is, "egress"))
                (void)get_or_add(r->cluster_members, json_get_text_or_empty(is, "source"), json_object);
        }
    if (!json_object_size(r->cluster_members))
        return;
    list_each (node, store_clusters(r->store)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        for (size_t i = 0; (id = policy_get_group(r->config, c, i)); i++)
            if (json_object_get(r->cluster_members, id))
                json_object_update_new(json_object_get(r->cluster_members, id),
                                       collect_node_addresses(r->store, c));
    }
    list_each (node, store_owners(r->store))
        index_owner(r, list_item(node, struct task_owner, node));
}

struct policy_resolver *policy_resolver_new(struct store *s, const struct config *config)
{
    struct policy_resolver *r = mem_new(struct policy_resolver);
    const char *id;
    json_t *document;

    *r = (struct policy_resolver){ .store = s, .config = config, .cluster_members = json_object(),
                                   .connections = json_object(), .lists = json_object(),
                                   .resolved = json_object() };
    json_object_foreach (store_documents(s, DOCUMENT_VPC_CONNECTION), id, document)
        json_array_append(
            get_or_add(r->connections, json_get_text_or_empty(document, "clusterArn"), json_array), document);
    index_members(r);
    return r;
}

void policy_resolver_free(struct policy_resolver *r)
{
    if (!r)
        return;
    json_decref(r->cluster_members);
    json_decref(r->connections);
    json_decref(r->lists);
    json_decref(r->resolved);
    mem_free(r);
}

bool policy_have_same_members(const struct policy_resolver *a, const struct policy_resolver *b)
{
    return json_equal(a->cluster_members, b->cluster_members);
}

json_t *policy_resolve(struct policy_resolver *r, const char *node)
{
    json_t *policy = json_pack("{s:{}, s:{}}", "sources", "processes");
    char digest[FIREWALL_DIGEST_BYTES];

    for (const struct process *p = placement_first_on(r->store, node); p; p = p->next_on_host) {
        r->cluster = p->cluster;
        r->nodes = collect_node_addresses(r->store, p->cluster);
        firewall_digest(r->nodes, r->nodes_digest);
        r->names = json_object();
        add_process(r, p, policy);
        json_decref(r->nodes);
        json_decref(r->names);
    }
    for (const struct task *t = store_first_task_on(r->store, node); t; t = t->next_on_host)
        add_task(r, t, policy);
    firewall_digest(json_object_get(policy, "processes"), digest); /* it names the lists by digest */
    json_object_set_new(policy, "digest", json_string(digest));
    return policy;
}

uint64_t policy_hash_cluster(struct store *s, const struct config *config, struct cluster *c)
{
    json_auto_t *nodes = collect_node_addresses(s, c);
    OWNED_BUF text = { 0 };
    const char *key;
    json_t *unused;

    json_object_foreach (nodes, key, unused)
        buf_printf(&text, "%s ", key);
    for (size_t i = 0; (key = policy_get_group(config, c, i)); i++)
        buf_printf(&text, "%s ", key);
    for (int way = 0; way < LISTENERS_VPC_WAYS; way++)
        buf_put_u8(&text, listeners_outer_has(cluster_get_spec(c), way));
    list_each (at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);
        struct seat seat;

        if (p->host && seats_find(s, p, &seat))
            buf_printf(&text, "%d %d %s %s %d ", p->kind, p->node_id, p->host, seat.host, seat.ports);
    }
    return map_hash(map_hash(0, c->uuid, strlen(c->uuid)), text.p, text.n);
}

uint64_t policy_hash_tasks(struct store *s, const char *node)
{
    json_auto_t *inputs = json_array();
    char digest[FIREWALL_DIGEST_BYTES];

    for (const struct task *t = store_first_task_on(s, node); t; t = t->next_on_host)
        if (t->address)
            json_array_append_new(inputs, json_pack("[s, s, i, O, o]", t->id, t->address, t->port,
                                                    t->owner->networks, collect_task_addresses(s, t->owner)));
    if (!json_array_size(inputs))
        return 0;
    firewall_digest(inputs, digest);
    return map_hash(0, digest, strlen(digest));
}

static bool has_other_members(struct store *s, const struct config *config, const struct cluster *c,
                              const char *group)
{
    list_each (node, store_clusters(s)) {
        const struct cluster *other = list_item(node, struct cluster, node);
        const char *id;

        for (size_t i = 0; other != c && (id = policy_get_group(config, other, i)); i++)
            if (strcmp(id, group) == 0)
                return true;
    }
    list_each (node, store_owners(s)) {
        json_auto_t *groups = collect_owner_groups(s, config, list_item(node, struct task_owner, node));

        if (json_object_get(groups, group))
            return true;
    }
    return json_array_size(json_object_get(store_document(s, DOCUMENT_EC2, group), "members")) > 0;
}

static bool admits_clients(struct store *s, const struct config *config, const struct cluster *c,
                           const json_t *is)
{
    const char *kind = json_get_text_or_empty(is, "kind");
    bool covers = covers_port(is, LISTENERS_VPC_PORT);

    for (size_t i = 0; i < ARRAY_LEN(client_ports); i++)
        covers |= covers_port(is, client_ports[i]);
    if (!covers || strcmp(kind, "prefixListId") == 0)
        return false;
    return strcmp(kind, "group") != 0 ||
           has_other_members(s, config, c, json_get_text_or_empty(is, "source"));
}

/* Such a connection brings rules and members of its own. */
static bool has_connection_with_groups(struct store *s, const struct cluster *c)
{
    enum listeners_outer way;
    json_t *document;
    const char *id;

    json_object_foreach (store_documents(s, DOCUMENT_VPC_CONNECTION), id, document)
        if (admission_lets_in(c, document, &way) &&
            json_array_size(json_object_get(document, "securityGroups")))
            return true;
    return false;
}

bool policy_admits_clients(struct store *s, const struct config *config, const struct cluster *c)
{
    const char *group, *id;

    for (size_t i = 0; (group = policy_get_group(config, c, i)); i++) {
        json_t *rules = json_object_get(store_document(s, DOCUMENT_EC2, group), "rules"), *rule;

        json_object_foreach (rules, id, rule)
            if (admits_clients(s, config, c, json_object_get(rule, "is")))
                return true;
    }
    return has_connection_with_groups(s, c);
}
