/* leadership - whether this broker still leads a partition while it cannot reach the controllers.
 *
 * While its session is valid, no controller can have elected another leader. Afterwards the followers are the
 * evidence: only they can be elected, and a follower that has been elected, or that knows of a newer leader,
 * stops fetching here. docs/decisions/0013-deposed-leaders.md lists what each API answers in each state.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_LEADERSHIP_H
#define KLAMM_BROKER_SERVER_LEADERSHIP_H

#include "broker/replica/replicas.h"

struct broker;

/* In order of decreasing confidence. */
enum leadership {
    /* The session is valid, or every replica that could be elected has kept fetching since it ended. */
    LEADERSHIP_CONFIRMED,
    /* All of them have fetched recently, but possibly before an election. */
    LEADERSHIP_UNCONFIRMED,
    /* One of them has stopped fetching. */
    LEADERSHIP_DOUBTED,
};

/* Once, after fetch_sessions_init. */
void leadership_configure(struct broker *b);
/* `p` has a leader on this broker. Takes constant time while the session is valid. */
enum leadership leadership_of(const struct broker *b, const struct partition *p);
/* partition_error, or NOT_LEADER_OR_FOLLOWER for LEADERSHIP_DOUBTED. */
int16_t leadership_error(const struct broker *b, const struct partition *p);
/* Whether every committed record of `p` is in this broker's log, as leader or as follower. */
bool leadership_has_committed(const struct broker *b, const struct partition *p);
/* Whether the high watermark of `p`, which has a leader on this broker, is the latest that any client saw. */
bool leadership_knows_end(const struct broker *b, const struct partition *p);

#endif
