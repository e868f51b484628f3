/* replica_status - reports damaged replicas, repairs and the scrub's progress in a file.
 *
 * replica-status.json, in the first online log directory, is replaced shortly after startup and after each
 * change, and every second during a pass or while there are problems:
 *
 *   version        1
 *   pid, incarnation   of the process that wrote it; the counters and event numbers restart with it
 *   timeMs         when it was written
 *   scrub          the members of scrub_progress (broker/scrub/progress.h), in camel case
 *   verification   the same for the running or last verification, which a later pass does not overwrite; it
 *                  includes the objects in the store (tiering_scrub.h)
 *   problems       up to 100 of {topic, partition, kind, reason}, as in api/agent/replicas.h
 *   problemCount   how many there are
 *   problemCounts  the same by kind: {damaged, offline, differs, recovering, restoring, objects}
 *   repairCount    "replica_repaired" and "object_repaired" events so far
 *   events         the last 300 of {number, timeMs, kind, topic, partition, message}; the topic is empty
 *                  and the partition is -1 if an event concerns no partition
 *
 * Owned by the reactor; the directory's flusher writes the file. */
#ifndef KLAMM_BROKER_RUNTIME_REPLICA_STATUS_H
#define KLAMM_BROKER_RUNTIME_REPLICA_STATUS_H

struct broker;
struct metrics;
struct replica_status;

struct replica_status *replica_status_new(struct broker *b);
/* After the flushers have stopped. NULL is fine; returns NULL. */
struct replica_status *replica_status_free(struct replica_status *s);

void replica_status_metrics(const struct broker *b, struct metrics *m);

#endif
