/* encryption_probe - finds out by trying whether this node can encrypt new volumes. */
#ifndef KLAMM_AGENT_VOLUME_ENCRYPTION_PROBE_H
#define KLAMM_AGENT_VOLUME_ENCRYPTION_PROBE_H

#include "agent/volume/volume.h"

/* For the driver `v->driver`. It works in <data>/encryption-probe and leaves nothing behind. */
void encryption_probe(const struct volumes *v, struct encryption_support *ret);
/* If the disk was too full for the probe and has space now, updates `v->encryption` and an automatically
 * chosen driver. Otherwise it is cheap, and does nothing. */
void encryption_probe_again(struct volumes *v);

#endif
