/* blocks - sets, checks and lifts the write blocks at the source (api/replicator/handover.h). It does not
 * need the target, so that clients can return while the target is down. */
#ifndef KLAMM_REPLICATOR_TOPICS_BLOCKS_H
#define KLAMM_REPLICATOR_TOPICS_BLOCKS_H

#include "replicator/topics/topic_table.h"

/* Replaces `t->blocks`. Returns true if it has made a change that the next call can confirm. */
bool sync_blocks(struct topic_table *t);

#endif
