/* request_memory - queued.max.request.bytes: a budget for the input buffers of a node's connections.
 *
 * A connection reserves a whole frame before it reads more than its first small buffer, and is not read while
 * it waits for the reservation. The brokers' own listener is exempt where there is another.
 *
 * Frames fall into three size classes. A class cannot use the memory that is set aside for the smaller ones,
 * so slow uploads of large frames do not delay small requests. Within a class, frames are served in order.
 *
 * Invariants:
 *   M1  a class in which only waiting connections hold memory is served regardless of the budget, so partly
 *       received frames cannot wait for each other
 *   M2  large frames leave a quarter of the budget to smaller ones, and medium frames leave a sixteenth to
 *       small ones; an excess under M1 does not reduce these parts
 *   M3  while a connection waits, connections that make no progress are closed, and so are those whose
 *       request has been parked for REQUEST_PARKED_MS, as far as they hold over a quarter of the budget.
 *       A frame that keeps arriving has no deadline.
 *   M4  while a connection waits, connections on network threads return to the loop and stop reading ahead
 *
 * Private to broker/net; on the loop of its listeners. */
#ifndef KLAMM_BROKER_NET_REQUEST_MEMORY_H
#define KLAMM_BROKER_NET_REQUEST_MEMORY_H

#include "common/list.h"
#include "common/loop.h"

enum {
    REQUEST_MEDIUM_BYTES = 128 * 1024,
    REQUEST_LARGE_BYTES = 2 * 1024 * 1024,
    REQUEST_PARKED_MS = 2000,
    /* Longer than several TCP retransmissions in a row, and well below the clients' request timeout. */
    REQUEST_STALLED_MS = 10000,
    REQUEST_PROGRESS_BYTES = 1024, /* less than this in REQUEST_STALLED_MS is no progress */
};

enum frame_class { FRAME_LARGE, FRAME_MEDIUM, FRAME_SMALL, FRAME_CLASSES };

struct conn;

struct request_memory {
    struct loop *loop;
    size_t budget;                    /* 0: no limit */
    size_t used[FRAME_CLASSES];
    size_t by_waiting[FRAME_CLASSES]; /* the part of `used` that waiting connections hold */
    struct list holders, waiting;     /* of struct reservation; waiting in order of arrival */
    struct loop_task grant;
    struct loop_timer evict;
    int64_t logged_ms;
};

/* A member of its connection. */
struct reservation {
    struct list holder, waiter;
    size_t bytes, wanted;
    int64_t progress_ms; /* when the peer last made progress, or the broker last kept it from doing so */
    size_t received;     /* since `progress_ms` */
    int64_t started_ms;  /* when the request in its frame was started */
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

static inline void reservation_note_received(struct reservation *r, size_t n, int64_t now_ms)
{
    r->received += n;
    if (r->received < REQUEST_PROGRESS_BYTES)
        return;
    r->received = 0;
    r->progress_ms = now_ms;
}

static inline bool reservation_waits(const struct reservation *r)
{
    return !list_empty(&r->waiter);
}

#endif
