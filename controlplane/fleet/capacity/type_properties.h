/* type_properties - the properties that follow from a cluster's instance type and storage mode. Pure. */
#ifndef KLAMM_CONTROLPLANE_FLEET_CAPACITY_TYPE_PROPERTIES_H
#define KLAMM_CONTROLPLANE_FLEET_CAPACITY_TYPE_PROPERTIES_H

#include "controlplane/spec/cluster_spec.h"

/* Call before the cluster's configuration is added. `t` is NULL for a controller. */
void type_properties_add_defaults(const struct cluster_spec *spec, const struct instance_type *t, json_t *to);
/* Call after the configuration is added. It cannot set this budget, but it can raise the largest request,
 * and a broker refuses a budget below that. */
void type_properties_add_request_memory(const struct instance_type *t, json_t *to);

#endif
