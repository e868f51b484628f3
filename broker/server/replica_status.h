/* replica_status - reports damaged replicas, repairs and the scrub's progress in the log and in a file.
 *
 * replica-status.json, in the first online log directory, is replaced shortly after startup and after each
 * change, and every second during a pass or while there are problems:
 *
 *   version        1
 *   pid, incarnation   of the process that wrote it; the counters and event numbers restart with it
 *   timeMs         when it was written
 *   scrub          the members of scrub_progress (scrubbing.h), in camel case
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
#ifndef KLAMM_BROKER_SERVER_REPLICA_STATUS_H
#define KLAMM_BROKER_SERVER_REPLICA_STATUS_H

struct broker;
struct metrics;
struct partition;
struct replica_status;

/* The message of the first three kinds follows "Replica t-0 on broker 1 is damaged: " or the like. That of
 * the others follows "Partition t-0 on broker 1: " or "Broker 1: ". None has a final period. */
enum replica_event {
    REPLICA_DAMAGED,
    REPLICA_DIFFERS,
    REPLICA_REPAIRED,
    REPLICA_RECOVERED,       /* the partition lost all replicas, and was recovered from the store */
    REPLICA_RESTORED,        /* a partition of a topic that is being restored is complete */
    REPLICA_RECOVERY_FAILED, /* either of those has failed, and is retried */
    REPLICA_VOLUME_EMPTY,
    REPLICA_POINT_REGRESSED,
    REPLICA_OBJECT_LOST,     /* an object is missing or damaged, and this broker cannot replace it */
    REPLICA_OBJECT_REPAIRED,
};

struct replica_status *replica_status_new(struct broker *b);
/* After the flushers have stopped. NULL is fine; returns NULL. */
struct replica_status *replica_status_free(struct replica_status *s);

void replica_status_changed(struct broker *b);
/* Logs the event and adds it to the file. `p` may be NULL. */
void replica_status_event(struct broker *b, const struct partition *p, enum replica_event kind,
                          const char *format, ...) __attribute__((format(printf, 4, 5)));
void replica_status_metrics(const struct broker *b, struct metrics *m);

#endif
