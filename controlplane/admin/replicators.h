/* replicators - klamm's own operations on replicators (docs/reference/klamm-api.md). */
#ifndef KLAMM_CONTROLPLANE_ADMIN_REPLICATORS_H
#define KLAMM_CONTROLPLANE_ADMIN_REPLICATORS_H

#include "controlplane/call/call.h"

void rest_klamm_describe_replicator_status(struct call *c);
void rest_klamm_list_replicator_events(struct call *c);
void rest_klamm_read_replicator_logs(struct call *c);
void rest_klamm_resolve_replicator_problems(struct call *c);
void rest_klamm_start_replicator_cutover(struct call *c);
void rest_klamm_end_replicator_cutover(struct call *c);
void rest_klamm_unblock_replicator_topics(struct call *c);
void rest_klamm_finish_replicator_topics(struct call *c);
/* DeleteReplicator, which is refused while the replicator holds the settings that lift a write block. */
void rest_delete_unblocked_replicator(struct call *c);

#endif
