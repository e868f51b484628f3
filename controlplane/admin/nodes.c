/* klamm's own calls: the nodes that agents run on (docs/guides/nodes.md). MSK's ListNodes means brokers. */
#include "common/clock.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/admin/discovery.h"
#include "controlplane/admin/nodes.h"
#include "controlplane/fleet/capacity.h"
#include "controlplane/fleet/drain/drain.h"
#include "controlplane/fleet/liveness.h"
#include "controlplane/fleet/nodes/maintenance.h"
#include "controlplane/fleet/nodes/node_guard.h"
#include "controlplane/fleet/strays.h"
#include "controlplane/reconcile/node.h"
#include "controlplane/store/node_state.h"
#include "controlplane/store/tasks.h"
#include "controlplane/store/reported.h"

enum { LOST_NAMED_MAX = 50 };

static json_t *shape_amount(const struct placement_amount *a)
{
    static const double gib = 1 << 30;

    return json_pack("{s:I, s:f, s:f, s:I}", "vcpus", (json_int_t)a->vcpus, "memoryGiB",
                     (double)a->memory_bytes / gib, "storageGiB", (double)a->storage_bytes / gib,
                     "storageThroughputMiB", (json_int_t)a->throughput_mib);
}

/* `isolation` may be NULL. */
static void add_reported(json_t *to, const struct node *n, const struct isolation_report *isolation,
                         const char *version)
{
    bool is_current = fleet_node_connected(n);

    if (isolation)
        json_object_set_new(to, "isolation", reported_describe_isolation(isolation, is_current));
    json_object_set_new(to, "version", json_string(reported_describe_version(version, is_current)));
}

static json_t *shape_process(struct store *s, const struct node *n, const struct process *p)
{
    const struct instance_type *t = cluster_get_spec(p->cluster)->type;
    json_t *o = json_pack("{s:s, s:s, s:i, s:s}", "clusterName", p->cluster->name, "kind",
                          store_process_kind_name(p->kind), "id", p->node_id, "state",
                          liveness_process_state(n, p, clock_mono_ms()));

    /* jansson adds no member for NULL. */
    json_object_set_new(o, "jmxExporter", discovery_address(s, p, DISCOVERY_JMX));
    json_object_set_new(o, "nodeExporter", discovery_address(s, p, DISCOVERY_NODE));
    if (p->seen == SEEN_RUNNING || p->seen == SEEN_STARTING)
        add_reported(o, n, &p->isolation, p->version);
    if (p->kind == PROCESS_BROKER && p->total_bytes && t) {
        json_object_set_new(o, "partitions", json_integer(p->replicas));
        json_object_set_new(o, "partitionsRecommended", json_integer(t->partitions_recommended));
        json_object_set_new(o, "partitionsMax", json_integer(t->partitions_max));
    }
    return o;
}

static json_t *shape_processes(struct store *s, const struct node *n)
{
    json_t *all = json_array();

    list_each(node, store_clusters(s)) {
        struct cluster *c = list_item(node, struct cluster, node);

        list_each(at, &c->processes) {
            struct process *p = list_item(at, struct process, node);

            if (strcmp(p->host, n->name) == 0)
                json_array_append_new(all, shape_process(s, n, p));
        }
    }
    return all;
}

static json_t *shape_tasks(struct store *s, const struct node *n, const struct task_kind *kind)
{
    OWNED_MEM char *name = mem_printf("%sName", kind->name), *arn = mem_printf("%sArn", kind->name);
    OWNED_MEM char *state = mem_printf("%sState", kind->name);
    json_t *all = json_array();

    for (const struct task *t = store_first_task_on(s, n->name); t; t = t->next_on_host) {
        json_t *o;

        if (t->owner->kind != kind)
            continue;
        o = json_pack("{s:s, s:s, s:s}", name, t->owner->name, arn, t->owner->arn, state,
                      store_owner_state_name(t->owner->state));
        add_reported(o, n, NULL, t->version);
        json_array_append_new(all, o);
    }
    return all;
}

/* What its agent runs that klammd does not know: absent when there is none. */
static void add_unknown(struct store *s, const struct node *n, json_t *to)
{
    const json_t *strays = strays_of(s, n->name);

    if (json_array_size(strays))
        json_object_set_new(to, "unknownProcesses", json_deep_copy(strays));
}

static void format_time(json_t *o, const char *from, const char *to)
{
    if (json_object_get(o, from))
        json_object_set_new(o, to, json_time(json_integer_value(json_object_get(o, from))));
    json_object_del(o, from);
}

/* Takes ownership of `operation`, which may be NULL. */
static void add_operation(json_t *to, const char *member, json_t *operation)
{
    if (!operation)
        return;
    format_time(operation, "startedMs", "startTime");
    format_time(operation, "endedMs", "endTime");
    json_object_set_new(to, member, operation);
}

static json_t *shape_maintenance(struct store *s, const struct node *n)
{
    json_t *o = json_deep_copy(maintenance_record(s, n->name));
    unsigned done, total;

    if (!o || json_object_get(o, "endedMs")) {
        json_object_del(o, "cancelled");
        return o;
    }
    if (!json_object_del(o, "cancelled"))
        json_object_set_new(o, "state", json_string("cancelling"));
    maintenance_count(s, n->name, &done, &total);
    json_object_set_new(o, "processesDone", json_integer(done));
    json_object_set_new(o, "processesTotal", json_integer(total));
    return o;
}

static void add_admin_state(struct store *s, const struct node *n, json_t *to)
{
    struct node_state state = node_state_get(s, n->name);

    json_object_set_new(to, "adminState", json_string(n->removed_ms ? "REMOVED" : node_state_name(state)));
    json_object_set_new(to, "cordoned", json_boolean(state.cordoned));
    add_operation(to, "maintenance", shape_maintenance(s, n));
    add_operation(to, "drain", drain_describe(s, n));
}

/* `room` is NULL for a node that was removed. */
static json_t *shape(struct call *c, const struct node *n, const struct placement_node *room)
{
    const char *state = n->removed_ms             ? "REMOVED"
                        : fleet_node_connected(n) ? "CONNECTED"
                                                  : "AWAY";
    json_t *o = json_pack("{s:s, s:s, s:s, s:o, s:o}", "name", n->name, "zone", n->zone, "state", state,
                          "joinedTime", json_time(n->joined_ms), "processes", shape_processes(c->store, n));

    task_kinds_each(kind)
        json_object_set_new(o, kind->plural, shape_tasks(c->store, n, kind));
    add_unknown(c->store, n, o);
    add_admin_state(c->store, n, o);
    if (n->removed_ms)
        json_object_set_new(o, "removedTime", json_time(n->removed_ms));
    if (!n->removed_ms)
        add_reported(o, n, &n->isolation, n->version);
    if (n->limits[0])
        json_object_set_new(o, "limits", json_string(n->limits));
    if (n->volumes[0])
        json_object_set_new(o, "volumes", json_string(n->volumes));
    if (room) {
        json_object_set_new(o, "capacity", shape_amount(&room->has));
        json_object_set_new(o, "taken", shape_amount(&room->taken));
        if (room->no_throughput)
            json_object_set_new(o, "noThroughputBecause", json_string(room->no_throughput));
    }
    return o;
}

void rest_klamm_list_nodes(struct call *c)
{
    unsigned rooms_n, at = 0, n_told = 0;
    OWNED_MEM struct placement_node *rooms = capacity_nodes(c->store, c->config, NULL, &rooms_n);
    json_t *items = json_array();
    struct page page;

    c->answer = json_pack("{s:o}", "nodes", items);
    if (!call_page(c, &page))
        return;
    list_each(node, store_nodes(c->store)) {
        const struct node *n = list_item(node, struct node, node);
        const struct placement_node *room = NULL;

        /* Both lists are in the store's order, removed ones left out of the second. */
        if (at < rooms_n && rooms[at].name == n->name)
            room = &rooms[at++];
        if (page_take(&page, arena_printf(c->arena, "%u", n_told++)))
            json_array_append_new(items, shape(c, n, room));
    }
    page_end(c, &page);
}

struct node *rest_find_node(struct call *c, bool may_be_removed)
{
    struct node *n = store_node(c->store, c->parameters[0]);

    if (!n)
        call_not_found(c, "nodeName", "no node is named '%.*s'", STR_ARG(c->parameters[0]));
    else if (n->removed_ms && !may_be_removed)
        call_conflict(c, "nodeName", "Node %s was removed.", n->name);
    return call_refused(c) ? NULL : n;
}

void rest_refuse_other_members(struct call *c, const char *allowed)
{
    const char *name;
    json_t *value;

    json_object_foreach (c->body, name, value)
        if (strcmp(name, allowed) != 0)
            call_bad(c, name, "%.64s: is not a parameter of this operation.", name);
}

void rest_klamm_describe_node(struct call *c)
{
    const struct node *n = rest_find_node(c, true);
    const struct placement_node *room = NULL;
    OWNED_MEM struct placement_node *rooms = NULL;
    unsigned rooms_n;

    if (!n)
        return;
    rooms = capacity_nodes(c->store, c->config, NULL, &rooms_n);
    for (unsigned i = 0; i < rooms_n; i++)
        if (rooms[i].name == n->name)
            room = &rooms[i];
    c->answer = shape(c, n, room);
}

void rest_commit_node(struct call *c)
{
    call_commit(c);
    fleet_wake(c->fleet);
    rest_klamm_describe_node(c);
}

/* Those of klammd.yaml: what `klamm cluster create` chooses of, without EC2's XML. */
void rest_klamm_list_subnets(struct call *c)
{
    json_t *items = json_array();
    struct page page;

    c->answer = json_pack("{s:o}", "subnets", items);
    if (c->config->client_domain)
        json_object_set_new(c->answer, "clientDomain", json_string(c->config->client_domain));
    if (!call_page(c, &page))
        return;
    for (unsigned i = 0; i < c->config->subnets_n; i++) {
        const struct subnet *s = &c->config->subnets[i];

        if (page_take(&page, arena_printf(c->arena, "%u", i)))
            json_array_append_new(items, json_pack("{s:s, s:s, s:s, s:s}", "subnetId", s->id,
                                                   "availabilityZone", s->zone, "cidrBlock", s->cidr, "vpcId",
                                                   c->config->vpc_id));
    }
    page_end(c, &page);
}

static json_t *describe_instance_type(const struct instance_type *t)
{
    json_t *item = json_pack("{s:s, s:i, s:i, s:i, s:i, s:i}", "instanceType", t->name, "vcpus", t->vcpus,
                             "memoryGiB", t->memory_gib, "networkMbps", t->network_mbps,
                             "partitionsRecommended", t->partitions_recommended, "partitionsMax",
                             t->partitions_max);

    if (instance_type_is_express(t)) {
        json_object_set_new(item, "cacheGiB", json_integer(t->cache_gib));
        json_object_set_new(item, "ingressBytesPerSecond", json_integer(t->ingress_kb_per_s * 1000LL));
        json_object_set_new(item, "egressBytesPerSecond", json_integer(t->egress_kb_per_s * 1000LL));
    }
    return item;
}

/* What placement takes a broker of each type for. */
void rest_klamm_list_instance_types(struct call *c)
{
    json_t *items = json_array();
    const struct instance_type *t;
    struct page page;

    c->answer = json_pack("{s:o}", "instanceTypes", items);
    if (!call_page(c, &page))
        return;
    for (unsigned i = 0; (t = instance_type_at(i)); i++)
        if (page_take(&page, arena_printf(c->arena, "%04u", i)))
            json_array_append_new(items, describe_instance_type(t));
    page_end(c, &page);
}

static void add_loss(json_t *risks, const char *cluster, const json_t *partitions, const char *consequence)
{
    OWNED_BUF text = { 0 };

    if (!json_integer_value(json_object_get(partitions, "count")))
        return;
    buf_printf(&text, "In cluster %s, ", cluster);
    node_guard_name_partitions(partitions, LOST_NAMED_MAX, &text);
    buf_printf(&text, " %s", consequence);
    json_array_append_new(risks, json_string(buf_text(&text)));
}

/* What becomes of a partition that loses all its replicas. */
struct recovery {
    const char *name, *consequence;
};

static struct recovery find_recovery(struct store *s, const char *cluster_name)
{
    list_each (node, store_clusters(s)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        if (strcmp(c->name, cluster_name) != 0 || !cluster_get_spec(c)->is_tiered)
            continue;
        if (cluster_get_spec(c)->is_express)
            return (struct recovery){ "RESTORE_POINT", "would recover from the newest restore point, and "
                                                       "lose the records after it" };
        return (struct recovery){ "UPLOADED_RECORDS",
                                  "would lose all records, except the uploaded ones of tiered topics, which "
                                  "wait until you set klamm.recovery.accept.loss=true" };
    }
    return (struct recovery){ "NONE", "would lose all records" };
}

/* Adds sentences to `risks`, and returns the cluster's item of the plan's `dataLoss`. */
static json_t *describe_losses(struct call *c, const json_t *result, json_t *risks)
{
    const char *cluster = json_string_value(json_object_get(result, "clusterName"));
    const json_t *answer = json_object_get(result, "answer");
    const char *message = json_string_value(json_object_get(answer, "message"));
    json_t *lost = json_object_get(answer, "lost"), *stale = json_object_get(answer, "stale");
    struct recovery recovery = find_recovery(c->store, cluster);

    if (!lost || !stale) {
        json_array_append_new(risks,
                              json_sprintf("It is unknown which partitions of cluster %s would be lost: %s.",
                                           cluster, message ? message : "its agent's answer is incomplete"));
        json_array_append_new(risks, json_sprintf("In cluster %s, a partition without a replica on another "
                                                  "node %s.", cluster, recovery.consequence));
        return json_pack("{s:s, s:b, s:s}", "clusterName", cluster, "known", false, "recovery",
                         recovery.name);
    }
    add_loss(risks, cluster, lost,
             arena_printf(c->arena, "%s: no other node has a replica.", recovery.consequence));
    add_loss(risks, cluster, stale, "may lose records: no other node has an in-sync replica.");
    if (!json_integer_value(json_object_get(lost, "count")) &&
        !json_integer_value(json_object_get(stale, "count")))
        json_array_append_new(risks, json_sprintf("Cluster %s would lose no partition: each has an in-sync "
                                                  "replica on another node.", cluster));
    return json_pack("{s:s, s:b, s:O, s:O, s:s}", "clusterName", cluster, "known", true, "lost", lost,
                     "atRisk", stale, "recovery", recovery.name);
}

static void finish_planned_removal(struct call *c, const json_t *results)
{
    json_t *losses = json_array();

    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *result = json_array_get(results, i);

        if (json_array_size(json_object_get(json_object_get(result, "request"), "brokers")))
            json_array_append_new(losses, describe_losses(c, result, json_object_get(c->answer, "risks")));
    }
    json_object_set_new(c->answer, "dataLoss", losses);
}

static void conclude_removal(struct call *c)
{
    const char *name = arena_text(c->arena, c->parameters[0]);
    const struct process *one;

    store_begin(c->store);
    maintenance_release(c->store, name, c->now_ms);
    call_commit(c);
    c->answer = json_pack("{s:s, s:s}", "name", name, "state", "REMOVED");
    if (c->dry && reconcile_placed_on(store_clusters(c->store), store_node(c->store, str_of(name)), &one)) {
        c->checked_node = name;
        c->finish = finish_planned_removal;
    }
}

void rest_klamm_remove_node(struct call *c)
{
    struct str lost = call_query(c, "dataIsLost", 0);
    struct why reason;
    err_t e;

    if (lost.p && !str_is(lost, "true") && !str_is(lost, "false")) {
        call_bad(c, "dataIsLost", "dataIsLost: '%.*s' must be true or false.", STR_ARG(lost));
        return;
    }
    e = fleet_remove_node(c->fleet, c->store, c->parameters[0], str_is(lost, "true"), &reason);
    if (e == ERR_NOT_FOUND)
        call_not_found(c, "nodeName", "%s", reason.text);
    else if (e == ERR_INVALID)
        call_bad(c, "dataIsLost", "%s", reason.text);
    else if (e)
        call_conflict(c, "nodeName", "%s", reason.text);
    else
        conclude_removal(c);
}
