/* elastic - serverless clusters whose number of brokers klammd chooses (controlplane/autoscale).
 *
 * Serverless clusters that release 17ef051 or an earlier one created are not elastic. They keep their size,
 * and the API treats them as provisioned clusters. */
#ifndef KLAMM_CONTROLPLANE_STORE_ELASTIC_H
#define KLAMM_CONTROLPLANE_STORE_ELASTIC_H

#include "controlplane/store/store.h"

/* True in the spec of an elastic cluster, and in the plans of the operations that the API starts on it. */
#define ELASTIC "elastic"
/* True in the plan of an operation, and in cluster->rebalance, if the autoscaler started it. */
#define ELASTIC_AUTOMATIC "automatic"

/* `c` may be NULL. */
static inline bool cluster_is_elastic(const struct cluster *c)
{
    return c && json_is_true(json_object_get(c->spec, ELASTIC));
}

static inline int32_t cluster_count_zones(const struct cluster *c)
{
    return (int32_t)json_array_size(cluster_get_spec(c)->subnets);
}

/* Whether the autoscaler may ever remove this broker. It keeps the first broker of each zone. */
static inline bool broker_is_removable(const struct process *p)
{
    return cluster_is_elastic(p->cluster) && p->node_id > cluster_count_zones(p->cluster);
}

/* `o` may be NULL. */
static inline bool operation_is_automatic(const struct operation *o)
{
    return o && json_is_true(json_object_get(o->plan, ELASTIC_AUTOMATIC));
}

static inline bool rebalance_is_automatic(const struct cluster *c)
{
    return json_is_true(json_object_get(c->rebalance, ELASTIC_AUTOMATIC));
}

#endif
