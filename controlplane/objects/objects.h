/* objects - whether klammd has an object store. spec/storage_mode.h says which clusters use it. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_OBJECTS_H
#define KLAMM_CONTROLPLANE_OBJECTS_OBJECTS_H

#include "controlplane/config/config.h"

static inline bool objects_are_configured(const struct config *config)
{
    return config->objects.endpoint != NULL;
}

#endif
