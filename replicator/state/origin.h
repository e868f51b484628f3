/* origin - whether a source record whose origin header names the target is really a copy from there.
 *
 * An application can publish a copy again with its headers, and the original's topic can have been recreated.
 * Only the runs of the opposite replicator can decide, so the copier asks the thread that reads them:
 *
 *   BOARD_COPY    origins: {<key>: {topic, partition, lineage, offset, isTransactional, ageMs, endOffset}}
 *   BOARD_GROUPS  origins: {<key>: {isLoop, until, isCertain}}
 *
 * An answer holds for the same producer's records from `offset` to before `until`. All producers without
 * transactions count as one. Unless the answer is certain, the copier asks again after a while. */
#ifndef KLAMM_REPLICATOR_STATE_ORIGIN_H
#define KLAMM_REPLICATOR_STATE_ORIGIN_H

enum record_origin { RECORD_UNKNOWN, RECORD_LOOPS, RECORD_NEW };

#endif
