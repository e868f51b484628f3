/* instances - MSK's broker types: the share of a node that each stands for, and what it may hold.
 *
 * The figures are those of MSK's table of broker sizes. Partitions count replicas: of a topic with 10
 * partitions and 3 replicas each of 3 brokers holds 10. Above `partitions_recommended` nothing is refused,
 * above `partitions_max` changes of the cluster are (controlplane/fleet/capacity.h). */
#ifndef KLAMM_CONTROLPLANE_SPEC_INSTANCES_H
#define KLAMM_CONTROLPLANE_SPEC_INSTANCES_H

#include <stdbool.h>

/* For error messages. */
#define INSTANCE_TYPE_NAMES                                                                        \
    "kafka.t3.small, kafka.m5.* (large to 24xlarge), kafka.m7g.* (large to 16xlarge) and "         \
    "express.m7g.* (large to 16xlarge)"

struct instance_type {
    const char *name; /* "kafka.m7g.large" */
    int vcpus, memory_gib;
    int network_mbps; /* 10^6 bits a second, in and out each */
    int partitions_recommended, partitions_max; /* of one broker, replicas included */
    int throughput_mib_max; /* that can be provisioned for a volume; 0: the type does not support that */
    /* Express only, and otherwise 0: */
    int cache_gib;                         /* the size of the volume */
    int ingress_kb_per_s, egress_kb_per_s; /* MSK's maximum for clients, in 1,000 bytes */
};

static inline bool instance_type_is_express(const struct instance_type *t)
{
    return t && t->cache_gib;
}

/* NULL when klamm has no such type. */
const struct instance_type *instance_type_find(const char *name);
/* All of them, one after the other; NULL behind the last. */
const struct instance_type *instance_type_at(unsigned i);

#endif
