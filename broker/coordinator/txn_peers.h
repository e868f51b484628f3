/* txn_peers - this broker's connections to other brokers for transactions: markers to the leaders
 * of partitions, questions to coordinators.
 *
 * One connection a broker, dialled when there is something to say and kept. A call that cannot be
 * made or whose answer does not come ends with an error: who asks tries again, perhaps elsewhere.
 *
 * A timeout resets the connection and ends all of its calls. Requests whose late copy could do harm therefore
 * have connections of their own (txn_peers_new_ordered), and wait for TXN_PEERS_TIMEOUT_MS unless their
 * partition's leader changes.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_COORDINATOR_TXN_PEERS_H
#define KLAMM_BROKER_COORDINATOR_TXN_PEERS_H

#include <stdint.h>

#include "common/err.h"
#include "common/list.h"

struct broker;
struct txn_peers;

enum { TXN_PEERS_TIMEOUT_MS = 30000 }; /* Apache Kafka's default request.timeout.ms */

struct txn_peer_call {
    int16_t api_key;
    const void *message;  /* kept until `done` */
    int64_t timeout_ms;   /* once it is sent */
    int16_t version_min;  /* a node that knows only older ones: ERR_UNSUPPORTED */
    /* Once, never from within txn_peers_send. `answer` is borrowed for the call, NULL with an
     * error. */
    void (*done)(struct txn_peer_call *c, err_t e, const void *answer);
    /* NULL, or whether the metadata now directs the request elsewhere. If so, the call soon times out. */
    bool (*is_misdirected)(struct txn_peer_call *c);
    /* The peer's own: */
    struct list node;
    struct txn_peer *peer;
    int64_t sent_ms;      /* 0: not sent yet */
};

/* `client_id` is copied. */
struct txn_peers *txn_peers_new(struct broker *b, const char *client_id);
/* For requests that must not take effect after their successors. The receiver drops the requests of a
 * replaced connection, and a cancelled call soon resets its connection unless it is answered. */
struct txn_peers *txn_peers_new_ordered(struct broker *b, const char *purpose);
/* Open calls end without `done`. NULL is fine; returns NULL. */
struct txn_peers *txn_peers_free(struct txn_peers *p);

/* `broker` must not be this one. */
void txn_peers_send(struct txn_peers *p, int32_t broker, struct txn_peer_call *c);
/* Call after the metadata has changed. Never calls `done`. */
void txn_peers_review(struct txn_peers *p);
/* `done` is not called any more. */
void txn_peers_cancel(struct txn_peer_call *c);

#endif
