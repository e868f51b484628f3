/* board - the only object that a replicator's three threads share.
 *
 * Each thread posts one JSON document, which nobody modifies afterwards:
 *
 *   BOARD_COPY    the status (api/replicator/status.h) without `groups` and `cutover`, and with only the
 *                 copier's problems. `topics` lists what the target needs, even before it exists there.
 *                 `verified` is true while the ids of both clusters are known to be the configured ones and
 *                 the process is not fenced. The other threads change only write blocks while it is false.
 *                 `origins` has its questions (replicator/state/origin.h).
 *   BOARD_TOPICS  {problems, limits: {<target topic>: limits}, inquiries: {<source topic>: id}}. The copier
 *                 writes to a topic, including the state topic, only once it is in `limits`, and not while
 *                 `maxMessageBytes` is 0. `blocks` and `finish` are those of api/replicator/handover.h, and
 *                 `previews` has the `finish` of each source topic. `closed` has the first partition of each
 *                 source topic that is blocked at the target, or whose creation is withheld.
 *   BOARD_GROUPS  {problems, groups, cutover, origins, ownRecords: {<source topic>: {id, found}},
 *                 switchedTopics: {<source topic>: true}}: those whose records a way back need not withhold
 *
 *   limits  {maxMessageBytes, minInSyncReplicas, source: log, target: log}; `source` only if it is readable
 *   log     {isCompacted, isAppendTime, retentionMs, tombstoneMs}; `retentionMs` is -1 without a limit
 *
 * An inquiry asks whether the target topic has records that this replicator did not write. `ownRecords` has
 * the answer, as of some time after the id was posted, for as long as the inquiry stays posted.
 *
 * Problems are posted without `sinceMs`. */
#ifndef KLAMM_REPLICATOR_SHARED_BOARD_H
#define KLAMM_REPLICATOR_SHARED_BOARD_H

#include "replicator/shared/settings.h"

enum board_slot { BOARD_COPY, BOARD_TOPICS, BOARD_GROUPS, BOARD_SLOTS };

struct board;

/* `settings` is moved. */
struct board *board_new(struct settings *settings);

/* `settings` is moved. Wakes the threads. */
void board_set_settings(struct board *b, struct settings *settings);
/* Returns a new reference. */
struct settings *board_get_settings(struct board *b);

/* `document` is moved. */
void board_post(struct board *b, enum board_slot slot, json_t *document);
/* Returns a new reference; an empty object before the first post. */
json_t *board_read(struct board *b, enum board_slot slot);

/* Ends the current or next board_wait of each thread. The copier calls it when `topics` gains a topic or a
 * partition, or `verified` changes. */
void board_wake(struct board *b);
void board_stop(struct board *b);
/* Waits for at most `ms`. `wakes` belongs to the thread and starts at 0. Returns false after board_stop. */
bool board_wait(struct board *b, uint64_t *wakes, int64_t ms);

#endif
