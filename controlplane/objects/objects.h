/* objects - whether klammd has an object store, and which clusters use it. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_OBJECTS_H
#define KLAMM_CONTROLPLANE_OBJECTS_OBJECTS_H

#include "controlplane/config/config.h"

static inline bool objects_are_configured(const struct config *config)
{
    return config->objects.endpoint != NULL;
}

/* Whether a cluster's spec, which may be NULL, has an `express.*` instance type. */
bool objects_spec_is_express(const json_t *spec);
/* Whether it has such a type, or the storage mode TIERED. */
bool objects_spec_uses_store(const json_t *spec);

#endif
