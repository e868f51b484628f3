#include "controlplane/fleet/network/reach.h"

#include <arpa/inet.h>

#include "api/agent/messages.h"

static json_t *find_addresses(struct store *s, const struct node *n)
{
    return json_object_get(store_document(s, DOCUMENT_NODE_NETWORKS, n->name), "addresses");
}

static void put_address(json_t *set, uint32_t address, unsigned bits)
{
    struct in_addr a = { htonl(address) };
    char text[INET_ADDRSTRLEN];
    const json_t *old = json_object_get(set, inet_ntop(AF_INET, &a, text, sizeof(text)));

    if (address >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET && (!old || json_integer_value(old) > bits))
        json_object_set_new(set, text, json_integer(bits));
}

static void put_bare_address(json_t *set, const char *text)
{
    static const char mapped[] = "::ffff:";
    struct in_addr a;

    if (text && strncmp(text, mapped, sizeof(mapped) - 1) == 0)
        text += sizeof(mapped) - 1;
    if (text && inet_pton(AF_INET, text, &a) == 1)
        put_address(set, ntohl(a.s_addr), 0);
}

static json_t *read_addresses(const json_t *report, const char *peer)
{
    const json_t *networks = json_object_get(report, "networks");
    const json_t *others = json_object_get(json_object_get(report, "firewall"), "addresses");
    const char *own = json_string_value(json_object_get(json_object_get(report, "node"), "address"));
    json_t *set = json_object();

    for (size_t i = 0; i < json_array_size(networks) && i < AGENT_NETWORKS_MAX; i++) {
        const char *text = json_string_value(json_array_get(networks, i));
        struct cidr network;

        if (text && cidr_parse(str_of(text), &network))
            put_address(set, network.network, network.bits);
    }
    if (networks)
        return set;
    put_bare_address(set, own && *own ? own : peer);
    for (size_t i = 0; i < json_array_size(others) && i < AGENT_NETWORKS_MAX; i++)
        put_bare_address(set, json_string_value(json_array_get(others, i)));
    return set;
}

err_t reach_take_report(struct store *s, const struct config *config, const struct node *n,
                        const json_t *report, const char *peer, bool *ret_changed, struct why *reterr)
{
    json_t *addresses;

    if (config->network != CONFIG_ADDRESSES)
        return ERR_OK;
    addresses = read_addresses(report, peer);
    if (json_equal(addresses, find_addresses(s, n))) {
        json_decref(addresses);
        return ERR_OK;
    }
    store_begin(s);
    store_put_document(s, DOCUMENT_NODE_NETWORKS, n->name, json_pack("{s:o}", "addresses", addresses));
    *ret_changed = true;
    return store_commit(s, reterr);
}

bool reach_is_reserved(const struct config *config, const struct vpc_subnet *subnet)
{
    if (config->network != CONFIG_ADDRESSES || subnet->is_configured)
        return true;
    for (unsigned i = 0; i < config->address_ranges.n; i++)
        if (vpcs_range_contains(&config->address_ranges.items[i], &subnet->range))
            return true;
    for (const struct subnet *s = config->subnets; s < config->subnets + config->subnets_n; s++)
        if (strcmp(s->zone, subnet->zone) == 0 && subnet->range.mask >= s->mask &&
            (subnet->range.network & s->mask) == s->network)
            return true;
    return false;
}

static bool is_attached(struct store *s, const struct node *n, const struct cidr *subnet)
{
    const char *text;
    json_t *prefix;

    json_object_foreach (find_addresses(s, n), text, prefix) {
        json_int_t bits = json_integer_value(prefix);
        uint32_t mask = bits > 0 && bits <= subnet->bits ? UINT32_MAX << (32 - bits) : subnet->mask;
        struct in_addr a;

        if (bits <= subnet->bits && inet_pton(AF_INET, text, &a) == 1 &&
            (ntohl(a.s_addr) & mask) == (subnet->network & mask))
            return true;
    }
    return false;
}

/* Iterates over the cluster's subnets to which the rules apply. `position` starts at 0. */
static bool next_subnet(struct store *s, const struct config *config, const struct cluster *c,
                        size_t *position, struct vpc_subnet *ret)
{
    const json_t *ids = cluster_get_spec(c)->subnets;

    while (config->network == CONFIG_ADDRESSES && *position < json_array_size(ids))
        if (vpcs_find_subnet(s, config, json_string_value(json_array_get(ids, (*position)++)), ret) &&
            !ret->is_configured)
            return true;
    return false;
}

const char *reach_closed_reason(struct store *s, const struct config *config, const struct cluster *c,
                                const struct node *n)
{
    struct vpc_subnet subnet;

    for (size_t i = 0; c && next_subnet(s, config, c, &i, &subnet);)
        if (strcmp(subnet.zone, n->zone) == 0 && !is_attached(s, n, &subnet.range))
            return "unable to reach the cluster's subnet";
    return NULL;
}

bool reach_applies(struct store *s, const struct config *config, const struct cluster *c)
{
    struct vpc_subnet subnet;

    return next_subnet(s, config, c, &(size_t){ 0 }, &subnet);
}

bool reach_is_node_address(struct store *s, const char *address)
{
    list_each (node, store_nodes(s)) {
        const struct node *n = list_item(node, struct node, node);

        if (!n->removed_ms && json_object_get(find_addresses(s, n), address))
            return true;
    }
    return false;
}

static err_t check_nodes(struct store *s, const struct vpc_subnet *subnet, int64_t since_ms,
                         struct why *reterr)
{
    err_t e = ERR_OK;

    list_each (node, store_nodes(s)) {
        const struct node *n = list_item(node, struct node, node);

        if (n->removed_ms || strcmp(n->zone, subnet->zone) != 0)
            continue;
        if (is_attached(s, n, &subnet->range))
            return ERR_OK;
        e = e == ERR_AGAIN || !n->reported_ms || n->reported_ms < since_ms ? ERR_AGAIN : ERR_NOT_FOUND;
    }
    return e ? why(reterr, e,
                   "no node in zone %s can reach subnet %s (%s): give a node of that zone an address in the "
                   "subnet, or use a subnet within the nodes' network",
                   subnet->zone, subnet->id, subnet->cidr)
             : ERR_OK;
}

err_t reach_check_cluster(struct store *s, const struct config *config, const struct cluster *c,
                          int64_t since_ms, struct why *reterr)
{
    struct vpc_subnet subnet;
    err_t e = ERR_OK;

    for (size_t i = 0; !e && next_subnet(s, config, c, &i, &subnet);) {
        e = check_nodes(s, &subnet, since_ms, reterr);
        if (!e && !reach_is_reserved(config, &subnet))
            e = why(reterr, ERR_NOT_FOUND,
                    "subnet %s (%s) is not reserved for brokers, so other machines may use its addresses: "
                    "add it to brokers.address_ranges in klammd.yaml and restart klammd",
                    subnet.id, subnet.cidr);
    }
    return e;
}
