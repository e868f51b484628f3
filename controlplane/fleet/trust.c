#include "controlplane/fleet/trust.h"

#include "controlplane/fleet/fleet_internal.h"

const struct rotation *fleet_rotation(const struct fleet *f)
{
    return &f->rotation;
}
