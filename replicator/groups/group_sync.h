/* group_sync - the thread that translates the committed offsets of consumer groups, and checks a cutover. It
 * follows the state topic (replicator/state/records.h), reads BOARD_COPY and posts BOARD_GROUPS. */
#ifndef KLAMM_REPLICATOR_GROUPS_GROUP_SYNC_H
#define KLAMM_REPLICATOR_GROUPS_GROUP_SYNC_H

#include "replicator/shared/board.h"

/* Returns after board_stop. Files in `data_dir` are only a cache. */
void group_sync_run(struct board *board, const char *data_dir);

#endif
