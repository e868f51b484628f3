/* heartbeats - klammd's side of api/agent/heartbeat.h.
 *
 * A tag is valid until the node is next marked (store/marks.h), and for about HEARTBEATS_FULL_MS at most, so
 * that a missed mark only delays what the agent should receive. */
#ifndef KLAMM_CONTROLPLANE_FLEET_HEARTBEATS_H
#define KLAMM_CONTROLPLANE_FLEET_HEARTBEATS_H

#include "controlplane/store/store.h"

enum { HEARTBEATS_FULL_MS = 300000 };

/* Adds a new tag to the complete answer to a poll. `revocations` is the sequence that the agent will hold. */
void heartbeats_offer(struct node *n, json_t *answer, int64_t revocations);
/* The next response to a heartbeat will ask for a poll. */
void heartbeats_end(struct node *n);
bool heartbeats_have_ended(const struct node *n);

/* Records a heartbeat as a report. Returns false, and records nothing, if its tag is unknown. */
bool heartbeats_take(struct store *s, struct node *n, const json_t *heartbeat);

#endif
