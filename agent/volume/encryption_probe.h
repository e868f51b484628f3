/* encryption_probe - finds out by trying whether this node can encrypt new volumes. */
#ifndef KLAMM_AGENT_VOLUME_ENCRYPTION_PROBE_H
#define KLAMM_AGENT_VOLUME_ENCRYPTION_PROBE_H

#include "agent/volume/volume.h"

/* For the driver `v->driver`. It works in <data>/encryption-probe and leaves nothing behind. */
void encryption_probe(const struct volumes *v, struct encryption_support *ret);

#endif
