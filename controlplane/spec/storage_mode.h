/* storage_mode - the rules for tiered storage and Express brokers in a cluster's spec. Pure.
 *
 * An Express cluster has the storage mode TIERED and no storageInfo. Its volumes are caches. Their size is
 * stored in the spec, because a volume cannot shrink when the cluster changes to a smaller instance type. */
#ifndef KLAMM_CONTROLPLANE_SPEC_STORAGE_MODE_H
#define KLAMM_CONTROLPLANE_SPEC_STORAGE_MODE_H

#include "controlplane/spec/cluster_spec.h"

enum { EXPRESS_ZONES = 3 };

/* Checks the members of CreateCluster that depend on the storage mode or on Express brokers. */
bool storage_mode_check(const json_t *json, struct refusal *reterr);
/* Refuses an instance type that cannot have tiered storage, naming `parameter`. */
bool storage_mode_check_tiered_type(const char *instance_type, const char *parameter, struct refusal *reterr);
/* Checks a change of the instance type. `target` must be a known type. */
bool storage_mode_check_type_change(const struct cluster_spec *spec, const char *target,
                                    struct refusal *reterr);
/* Refuses the properties of a configuration, which may be NULL, that cannot take effect in the cluster. */
bool storage_mode_check_properties(const struct cluster_spec *spec, const json_t *properties,
                                   struct refusal *reterr);

/* Fills in the defaults of a valid spec: the storage mode, the volume size and the rebalancing status. */
void storage_mode_complete(json_t *spec);

#endif
