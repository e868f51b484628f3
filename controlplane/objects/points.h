/* points - the restore points in a cluster's folder (folder.h), as JSON. This is klammd's only use of the
 * broker's code (broker/point).
 *
 *   point     {storeId, name, timeMs}
 *   query     {folder, storeId, name, atMs, topics, isSingleTopic}. Only `folder` is required. It selects the
 *             point with that name, the newest one up to `atMs`, or else the newest one. `topics` is
 *             comma-separated. With `isSingleTopic`, the internal topics are left out, and by default the
 *             newest point that has the topic is selected.
 *   verdict   point            absent if none matches
 *             problem          a sentence, if nothing can be restored
 *             gapCount, gaps   [{topicName, partition, firstOffset, lastOffset, reason}], at most
 *                              POINTS_GAPS_MAX; `lastOffset` is absent if it is unknown
 *             bytes            of the objects that are needed
 *             restoringTopic   a topic that was still being restored, if the query selects all topics
 *             topicCount       without the internal topics
 *             alternative      the newest complete point and its `topicCount`, if the selected one is the
 *                              newest and is not complete
 *             oldest           the oldest point, if none matches
 *             lacksTopic       the problem is a selected topic; `holder` is the newest point that has them
 *             namesake         {topicName, point}: the last point of a deleted topic that had the name of a
 *                              selected one. Only if the query has neither `name` nor `atMs`.
 *             topic            with `isSingleTopic`: {id, partitions, replicas, epoch, oldestMs, configs};
 *                              `epoch` is above all its leader epochs
 *             isTransient      with `isSingleTopic`: the point is not kept, so it will soon be deleted
 *
 * Every function that takes a store blocks (jobs.h), and returns the errors of the store. `key` is the data
 * key, or NULL if the objects are not encrypted. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_POINTS_H
#define KLAMM_CONTROLPLANE_OBJECTS_POINTS_H

#include <jansson.h>
#include <stdatomic.h>

#include "api/objects/object_store.h"

enum { POINTS_GAPS_MAX = 1000 };

/* Appends one array for each store ID to `to`, with its points, newest first. A folder has several store IDs
 * only if its cluster has started again with empty controllers. */
err_t points_list(struct object_store *s, const char *folder, json_t *to, struct why *reterr);

/* Checks the selected point (broker/point/point_check.h), and sets `*ret` to a new verdict. */
err_t points_check(struct object_store *s, const json_t *query, const uint8_t *key, json_t **ret,
                   struct why *reterr);
bool points_is_complete(const json_t *verdict);

struct points_destination {
    const char *folder;
    bool is_partial; /* objects that are missing are left out */
    const atomic_bool *is_cancelled;
};

/* Copies the selected point and its objects, and sets `*ret` to that point. If an object vanishes meanwhile,
 * the point is selected again. A repeated call skips the objects that are already there. */
err_t points_copy(struct object_store *s, const json_t *query, const uint8_t *key,
                  const struct points_destination *to, json_t **ret, struct why *reterr);

#endif
