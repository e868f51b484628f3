/* restore - klamm's own calls that restore an Express cluster or a topic from the object store
 * (docs/guides/restore-cluster.md). */
#ifndef KLAMM_CONTROLPLANE_ADMIN_RESTORE_H
#define KLAMM_CONTROLPLANE_ADMIN_RESTORE_H

#include "controlplane/call/call.h"

void rest_klamm_list_restore_points(struct call *c);
void rest_klamm_restore_cluster(struct call *c);
void rest_klamm_restore_topic(struct call *c);

#endif
