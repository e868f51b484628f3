/* leadership - whether this broker still leads a partition while it cannot reach the controllers.
 *
 * While its session is valid, no controller can have elected another leader. Afterwards the followers are the
 * evidence: only they can be elected, and a follower that has been elected, or that knows of a newer leader,
 * stops fetching here. broker/server/README.md lists what each API answers in each state.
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
    /* One of them has not fetched recently. */
    LEADERSHIP_DOUBTED,
    /* One of them has not fetched for several seconds. */
    LEADERSHIP_ABANDONED,
};

/* False once the controllers may have fenced this broker and elected others without its knowing: no
 * heartbeat was answered, or no metadata fetched to its end, for a session (broker.session.timeout.ms). */
bool life_in_session(const struct broker *b);
/* The same of `ago_ms` ago, by what has been heard since as well. */
bool life_was_in_session(const struct broker *b, int64_t ago_ms);

/* Once, after fetch_sessions_init. */
void leadership_configure(struct broker *b);
/* `p` has a leader on this broker. Takes constant time while the session is valid. Also counts the replicas
 * that only an unclean election can choose, as a change to an object store requires. */
enum leadership leadership_of(const struct broker *b, const struct partition *p);
/* The same, but counts only the ISR and the ELR. A topic that enables unclean elections has chosen
 * availability, so a replica that is out of sync must not stop its clients. */
enum leadership leadership_for_clients(const struct broker *b, const struct partition *p);
/* partition_error, or NOT_LEADER_OR_FOLLOWER if leadership_for_clients is LEADERSHIP_DOUBTED or worse. */
int16_t leadership_error(const struct broker *b, const struct partition *p);
/* The same for a write that waits for the whole ISR, whose success is evidence of leadership. It is refused
 * only for LEADERSHIP_ABANDONED, so that its client looks for another leader instead of timing out. */
int16_t leadership_replicated_error(const struct broker *b, const struct partition *p);
/* Whether every committed record of `p` is in this broker's log, as leader or as follower. */
bool leadership_has_committed(const struct broker *b, const struct partition *p);
/* Whether the high watermark of `p`, which has a leader on this broker, is the latest that any client saw,
 * even after an unclean election. */
bool leadership_knows_end(const struct broker *b, const struct partition *p);

#endif
