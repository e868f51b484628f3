/* heartbeats - klammd's side of api/agent/heartbeat.h.
 *
 * A tag is valid until the node is next marked (store/marks.h), and for about HEARTBEATS_FULL_MS at most, so
 * that a missed mark only delays what the agent should receive. The polls that follow rarely carry news, so
 * they are paced: after a failover they must not hold up the agents that have yet to connect. */
#ifndef KLAMM_CONTROLPLANE_FLEET_HEARTBEATS_H
#define KLAMM_CONTROLPLANE_FLEET_HEARTBEATS_H

#include "controlplane/store/store.h"

enum { HEARTBEATS_FULL_MS = 600000, HEARTBEATS_POLLS_PER_S = 40, HEARTBEATS_POLLS_BURST = 120 };

/* Adds a new tag to the complete answer to a poll. `revocations` is the sequence that the agent will hold. */
void heartbeats_offer(struct node *n, json_t *answer, int64_t revocations);
void heartbeats_end(struct node *n);
/* Whether the tag has ended and the pace allows a poll, which it then counts in `*paced_ms`. */
bool heartbeats_claim_poll(const struct node *n, int64_t *paced_ms);
/* Counts an agent's first poll. While agents arrive at a quarter of the pace or more, they use all of it. */
void heartbeats_note_arrival(int64_t *paced_ms);

/* Records a heartbeat as a report. Returns false, and records nothing, if its tag is unknown. */
bool heartbeats_take(struct store *s, struct node *n, const json_t *heartbeat);

#endif
