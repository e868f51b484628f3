#include "controlplane/fleet/capacity.h"

#include "api/agent/rebalance.h"
#include "controlplane/fleet/capacity/throughput.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/network/reach.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/node_state.h"
#include "controlplane/store/placement.h"
#include "controlplane/store/tasks.h"

static const int64_t gib = 1 << 30;

struct placement_amount capacity_of_broker(const struct cluster_spec *spec)
{
    const struct instance_type *t = spec->type;

    return (struct placement_amount){ t ? t->vcpus : 0, t ? t->memory_gib * gib : 0, spec->volume_gib * gib,
                                      spec->throughput_mib };
}

struct placement_amount capacity_of_controller(void)
{
    return (struct placement_amount){ .storage_bytes = gib };
}

int64_t capacity_estimate_copy(const struct process *p)
{
    int64_t tails = p->replicas * EXPRESS_TAIL_BYTES;

    return p->kind == PROCESS_BROKER && cluster_get_spec(p->cluster)->is_express && tails < p->used_bytes
               ? tails
               : p->used_bytes;
}

struct placement_amount capacity_of_node(const struct config *config, const struct node *n)
{
    return (struct placement_amount){ n->cpus * config->cpu_overcommit,
                                      n->memory_bytes * config->memory_overcommit,
                                      n->disk_bytes * config->storage_overcommit, 0 };
}

static void take(struct placement_node *n, const struct process *p, bool own)
{
    bool controller = p->kind == PROCESS_CONTROLLER;
    struct placement_amount a =
        controller ? capacity_of_controller() : capacity_of_broker(cluster_get_spec(p->cluster));

    n->taken.vcpus += a.vcpus;
    n->taken.memory_bytes += a.memory_bytes;
    n->taken.storage_bytes += a.storage_bytes;
    n->taken.throughput_mib += a.throughput_mib;
    n->processes++;
    if (own)
        *(controller ? &n->controllers : &n->brokers) += 1;
}

/* Returns false for a node that cannot get processes at all. */
static bool describe_node(struct store *s, const struct config *config, const struct cluster *c,
                          const struct node *it, struct placement_node *ret)
{
    if (!it || it->removed_ms || (config->network == CONFIG_HOST && !seats_knows(s, it->name)))
        return false;
    *ret = (struct placement_node){ .name = it->name, .zone = it->zone, .has = capacity_of_node(config, it),
                                    .closed = node_state_closed_reason(s, it->name) };
    if (!ret->closed)
        ret->closed = encryption_closed_reason(s, config, it->name);
    if (!ret->closed)
        ret->closed = reach_closed_reason(s, config, c, it);
    ret->has.throughput_mib = capacity_offered_throughput(s, it, &ret->no_throughput);
    for (const struct process *p = placement_first_on(s, it->name); p; p = p->next_on_host)
        if (p->seen != SEEN_GONE)
            take(ret, p, p->cluster == c);
    for (const struct task *t = store_first_task_on(s, it->name); t; t = t->next_on_host)
        ret->taken.memory_bytes += t->owner->memory_bytes;
    return true;
}

struct placement_node *capacity_nodes(struct store *s, const struct config *config, const struct cluster *c,
                                      unsigned *ret_n)
{
    struct placement_node *nodes =
        mem_resize_array(NULL, store_marks(s)->nodes.members_n + 1, sizeof(*nodes));

    *ret_n = 0;
    list_each(node, store_nodes(s))
        *ret_n += describe_node(s, config, c, list_item(node, struct node, node), &nodes[*ret_n]);
    return nodes;
}

/* `more` of something for each of n brokers, where it fits no longer. */
static err_t no_room(const struct placement_node *n, const char *what, int64_t unit, int64_t has,
                     int64_t taken, int64_t more, struct why *reterr)
{
    return why(reterr, ERR_NO_SPACE,
               "node %s has %lld of %lld %s free, but its %d broker%s would need %lld more.", n->name,
               (long long)((has - taken) / unit), (long long)(has / unit), what, n->brokers,
               n->brokers == 1 ? "" : "s", (long long)(more / unit));
}

static err_t node_has_room(const struct placement_node *n, const struct placement_amount *more,
                           struct why *reterr)
{
    const struct placement_amount *has = &n->has, *taken = &n->taken;
    int64_t storage = n->brokers * more->storage_bytes, memory = n->brokers * more->memory_bytes;
    int64_t vcpus = n->brokers * more->vcpus, throughput = n->brokers * more->throughput_mib;

    if (storage > has->storage_bytes - taken->storage_bytes)
        return no_room(n, "GiB storage", gib, has->storage_bytes, taken->storage_bytes, storage, reterr);
    if (vcpus > has->vcpus - taken->vcpus)
        return no_room(n, "vCPUs", 1, has->vcpus, taken->vcpus, vcpus, reterr);
    if (memory > has->memory_bytes - taken->memory_bytes)
        return no_room(n, "GiB memory", gib, has->memory_bytes, taken->memory_bytes, memory, reterr);
    if (throughput > 0 && n->no_throughput)
        return why(reterr, ERR_NO_SPACE, "node %s offers no storage throughput: %s.", n->name,
                   n->no_throughput);
    if (throughput > 0 && throughput > has->throughput_mib - taken->throughput_mib)
        return no_room(n, "MiB/s storage throughput", 1, has->throughput_mib, taken->throughput_mib,
                       throughput, reterr);
    return ERR_OK;
}

err_t capacity_has_room(struct store *s, const struct config *config, const struct cluster *c,
                        const struct placement_amount *more, struct why *reterr)
{
    struct placement_node n;
    err_t e = ERR_OK;

    list_each(at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);

        if (!e && p->kind == PROCESS_BROKER &&
            describe_node(s, config, c, store_node(s, str_of(p->host)), &n))
            e = node_has_room(&n, more, reterr);
    }
    return e;
}

err_t capacity_partitions_fit(const struct cluster *c, const struct instance_type *t, struct why *reterr)
{
    list_each(node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER && p->replicas > t->partitions_max)
            return why(reterr, ERR_NO_SPACE,
                       "a broker of type %s may hold at most %d partition replicas, but broker %d holds "
                       "%lld. First move or delete %lld of them, or choose a larger instance type.",
                       t->name, t->partitions_max, p->node_id, (long long)p->replicas,
                       (long long)(p->replicas - t->partitions_max));
    }
    return ERR_OK;
}

err_t capacity_partitions_fit_on(const struct cluster *c, int64_t left, struct why *reterr)
{
    const struct instance_type *t = cluster_get_spec(c)->type;
    int64_t all = 0;

    list_each(node, &c->processes)
        all += list_item(node, struct process, node)->replicas;
    if (!t || all <= left * t->partitions_max)
        return ERR_OK;
    return why(reterr, ERR_NO_SPACE,
               "%lld brokers of type %s may hold %d partition replicas each (%lld in total), but the cluster "
               "has %lld replicas.",
               (long long)left, t->name, t->partitions_max, (long long)(left * t->partitions_max),
               (long long)all);
}
