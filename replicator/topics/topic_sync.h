/* topic_sync - the thread that creates topics and partitions at the target, including the state topic, and
 * copies topic configurations and ACLs. It also blocks writes at the source, and finishes topics. It reads
 * BOARD_COPY and BOARD_GROUPS, and posts BOARD_TOPICS. */
#ifndef KLAMM_REPLICATOR_TOPICS_TOPIC_SYNC_H
#define KLAMM_REPLICATOR_TOPICS_TOPIC_SYNC_H

#include "replicator/shared/board.h"

/* Returns after board_stop. */
void topic_sync_run(struct board *board);

#endif
