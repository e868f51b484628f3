/* replica_events - records what agents report about replicas and disk space (api/agent/replicas.h) as events
 * of the cluster.
 *
 * Duplicates are recognized in the cluster's history, so nothing else has to be stored. An event is dropped
 * if it is there already, if it repeats the last problem of the same replica (a restarted broker finds it
 * again), or if the broker has had too many of its group within an hour. Each group has its own limit, so
 * that a flood of repairs cannot hide a loss of records. */
#ifndef KLAMM_CONTROLPLANE_FLEET_REPLICAS_REPLICA_EVENTS_H
#define KLAMM_CONTROLPLANE_FLEET_REPLICAS_REPLICA_EVENTS_H

#include "controlplane/store/store.h"

enum { REPLICA_EVENTS_PER_HOUR = 30, PARTITION_EVENTS_PER_HOUR = 150 };

/* `events` is the `replicaEvents` of a report, and may be NULL. */
bool replica_events_are_new(const struct process *p, const json_t *events);
/* These two run inside a transaction. */
void replica_events_record(struct store *s, struct process *p, const json_t *events, int64_t now_ms);
void replica_events_note_writes(struct store *s, struct process *p, bool are_stopped);

/* The `lastEvent` for the process's agent: a new object, or NULL. */
json_t *replica_events_acknowledge(const struct process *p);

#endif
