/* request_memory - queued.max.request.bytes: a budget for the input buffers of a node's connections.
 *
 * A connection reserves a whole frame before it reads more than its first small buffer, and is not read while
 * it waits for the reservation. The brokers' own listener is exempt where there is another.
 *
 * Invariants:
 *   M1  reservations exceed the budget by at most one frame: when only waiting connections hold memory, the
 *       first of them is served, so that they cannot wait for each other
 *   M2  frames above REQUEST_LARGE_BYTES leave a quarter of the budget to smaller ones, unless alone
 *   M3  while a connection waits, connections whose frame has stalled are closed, and so are those whose
 *       request has been parked for REQUEST_SILENT_MS, as far as they hold over a quarter of the budget
 *   M4  while a connection waits, connections on network threads return to the loop and stop reading ahead
 *
 * Private to broker/net; on the loop of its listeners. */
#ifndef KLAMM_BROKER_NET_REQUEST_MEMORY_H
#define KLAMM_BROKER_NET_REQUEST_MEMORY_H

#include "common/list.h"
#include "common/loop.h"

enum {
    REQUEST_LARGE_BYTES = 2 * 1024 * 1024,
    REQUEST_SILENT_MS = 2000, /* a frame has stalled when no byte has arrived for this long, */
    REQUEST_SLOW_MS = 30000,  /* or when it is incomplete after this long */
};

struct conn;

struct request_memory {
    struct loop *loop;
    size_t budget;                       /* 0: no limit */
    size_t used, by_large, by_waiting;   /* the latter two are parts of the first */
    struct list holders, waiting;        /* of struct reservation; waiting in order of arrival */
    struct loop_task grant;
    struct loop_timer evict;
    int64_t logged_ms;
};

/* A member of its connection. */
struct reservation {
    struct list holder, waiter;
    size_t bytes, wanted;
    int64_t begun_ms, read_ms; /* when its frame could first be read, and last was */
    int64_t started_ms;        /* when the request in that frame was started */
};

void request_memory_init(struct request_memory *m, struct loop *loop);
/* After all connections have ended. */
void request_memory_done(struct request_memory *m);

void reservation_init(struct reservation *r);
/* Whether `c` may have a buffer of `n` bytes, now or already. `m` NULL: always. */
bool reservation_try(struct request_memory *m, struct conn *c, size_t n);
/* The same for a network thread's read-ahead, which must leave half of the budget free. */
bool reservation_try_optional(struct request_memory *m, struct conn *c, size_t n);
/* After reservation_try has failed: `c` is woken (conn_wake) once it has the reservation. */
void reservation_await(struct request_memory *m, struct conn *c, size_t n);
/* `c` has no buffer any more. */
void reservation_release(struct request_memory *m, struct conn *c);

static inline bool reservation_waits(const struct reservation *r)
{
    return !list_empty(&r->waiter);
}

#endif
