#include "controlplane/admin/discovery.h"

#include "controlplane/fleet/network/seats.h"

static bool is_enabled(const struct cluster *c, enum discovery_exporter exporter)
{
    return exporter == DISCOVERY_JMX ? cluster_get_spec(c)->exports_jmx : cluster_get_spec(c)->exports_node;
}

json_t *discovery_address(struct store *s, const struct process *p, enum discovery_exporter exporter)
{
    int port = exporter == DISCOVERY_JMX ? JMX_EXPORTER_PORT : NODE_EXPORTER_PORT;
    OWNED_BUF address = { 0 };
    struct seat seat;

    if (!is_enabled(p->cluster, exporter) || !p->host || !seats_find(s, p, &seat))
        return NULL;
    seats_put_address(seat.host, seats_port(&seat, port), &address);
    return json_string(buf_text(&address));
}

/* `instance` is a name rather than the address, so that a series continues when its process moves. */
static json_t *make_labels(const struct process *p, enum discovery_exporter exporter)
{
    const char *role = store_process_kind_name(p->kind);

    if (exporter == DISCOVERY_NODE)
        return json_pack("{s:s, s:s, s:s}", "instance", p->host, "node", p->host, "zone", p->zone);
    return json_pack("{s:o, s:s, s:s, s:o, s:s, s:s}", "instance",
                     json_sprintf("%s/%s-%d", p->cluster->name, role, p->node_id), "cluster",
                     p->cluster->name, "role", role, role, json_sprintf("%d", p->node_id), "node", p->host,
                     "zone", p->zone);
}

json_t *discovery_targets(struct store *s, enum discovery_exporter exporter)
{
    json_t *groups = json_array(), *listed_nodes = json_object();

    list_each (node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        list_each (at, &c->processes) {
            const struct process *p = list_item(at, struct process, node);
            json_t *address;

            if (p->wanted != WANTED_RUN || !p->host ||
                (exporter == DISCOVERY_NODE && json_object_get(listed_nodes, p->host)))
                continue;
            address = discovery_address(s, p, exporter);
            if (!address)
                continue;
            json_object_set_new(listed_nodes, p->host, json_true());
            json_array_append_new(
                groups, json_pack("{s:[o], s:o}", "targets", address, "labels", make_labels(p, exporter)));
        }
    }
    json_decref(listed_nodes);
    return groups;
}
