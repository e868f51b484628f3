#include "controlplane/fleet/trust.h"

#include "controlplane/fleet/fleet_internal.h"

const struct rotation *fleet_rotation(const struct fleet *f)
{
    return &f->rotation;
}

int64_t fleet_rotate_ca(struct fleet *f)
{
    struct why reason;
    int64_t again_ms;

    if (rotation_look(&f->rotation, &again_ms, &reason))
        fleet_stop_broken(&reason);
    return again_ms;
}
