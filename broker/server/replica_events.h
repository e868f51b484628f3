/* replica_events - logs damage to replicas and its repair, and keeps the latest events for the status file
 * (broker/runtime/replica_status.h). Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_REPLICA_EVENTS_H
#define KLAMM_BROKER_SERVER_REPLICA_EVENTS_H

#include <stdint.h>

struct broker;
struct json_t;
struct partition;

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

/* The status file owns this structure. While broker.replica_events is NULL, events are only logged. */
struct replica_events {
    struct json_t *latest; /* an array */
    int64_t count, repair_count;
    void (*note_change)(struct replica_events *events);
};

/* Schedules an update of the status file. */
void replica_status_changed(struct broker *b);
/* Logs the event and adds it to the file. `p` may be NULL. */
void replica_status_event(struct broker *b, const struct partition *p, enum replica_event kind,
                          const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
