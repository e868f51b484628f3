/* cluster_spec - the members of a cluster's spec that several modules read. Pure.
 *
 * The stored form is JSON: the provisioned part of CreateClusterV2, validated and completed. It is never
 * changed in place, so specs can share their members. */
#ifndef KLAMM_CONTROLPLANE_SPEC_CLUSTER_SPEC_H
#define KLAMM_CONTROLPLANE_SPEC_CLUSTER_SPEC_H

#include <stdint.h>

#include "api/rest/security.h"
#include "controlplane/spec/instances.h"

/* Paths for cluster_spec_copy_with. */
#define SPEC_GROUP "brokerNodeGroupInfo"
#define SPEC_EBS SPEC_GROUP ".storageInfo.ebsStorageInfo"

/* Members that the API does not show. */
#define SPEC_CACHE_GIB "klammCacheGiB"
#define LISTENERS_APART "listenersApart"
/* encryptionInfo and clientAuthentication as they were, while an update opens other listeners. */
#define LISTENERS_BEFORE "listenersBefore"

/* Pointers are borrowed from the members of the JSON. They are NULL for a missing member, unless noted. */
struct cluster_spec {
    const char *type_name;            /* "" if missing */
    const struct instance_type *type; /* NULL if unknown */
    const json_t *subnets, *security_groups, *connectivity, *provisioned_throughput;
    int64_t volume_gib;     /* of each broker; for Express brokers, the cache */
    int64_t throughput_mib; /* provisioned for each broker; 0 if none */
    const char *kafka_version, *monitoring_level;
    const char *configuration_arn; /* "" if missing */
    long configuration_revision;
    const json_t *listeners_before;
    struct security security;
    struct security_vpc vpc;
    bool is_public, has_listeners_apart;
    bool is_express, is_tiered; /* an Express cluster is tiered too */
    bool is_rebalancing_active, is_rebalancing_paused;
    bool exports_jmx, exports_node;
};

/* Accepts any JSON, and NULL. Two results for the same JSON are equal byte for byte. */
void cluster_spec_parse(const json_t *json, struct cluster_spec *ret);

/* Both return a new spec, without the members that are given as null. The first one takes over `value`, which
 * may be NULL. Its `path` has names separated by dots, and has no effect below a missing object. */
json_t *cluster_spec_copy_with(const json_t *json, const char *path, json_t *value);
json_t *cluster_spec_merge(const json_t *json, const json_t *members);

#endif
