/* backlog - a limit on the memory that a node's connections hold after their requests have been read: unsent
 * responses, and the arenas of requests that wait.
 *
 * The size of a response is not known before it is built, so nobody can be made to wait for room. Instead,
 * while the total exceeds the limit, the connection with the largest product of bytes and time without
 * progress is closed. A client that does not read therefore goes first. The connection that has just grown is
 * spared, so one response of any size can be sent. The brokers' own listener is exempt where there is
 * another.
 *
 * Private to broker/net; on the loop of its listeners. */
#ifndef KLAMM_BROKER_NET_BACKLOG_H
#define KLAMM_BROKER_NET_BACKLOG_H

#include "common/list.h"
#include "common/loop.h"

enum {
    BACKLOG_FREE_BYTES = 16 * 1024, /* a connection or an arena up to this size is not counted */
    BACKLOG_LIMIT_MIN = 256 * 1024 * 1024,
};

struct conn;

struct backlog {
    struct loop *loop;
    size_t limit, used;
    struct list holders; /* of struct backlog_share */
    unsigned evicted_n;  /* closed, but their arenas live until the end of the turn: start no request */
    int64_t logged_ms;
};

/* A member of its connection. */
struct backlog_share {
    struct backlog *of; /* NULL: exempt */
    struct list node;
    size_t bytes;
    int64_t progress_ms; /* when it began to hold memory, or last sent something */
    bool evicted;
};

void backlog_init(struct backlog *b, struct loop *loop);
/* `queued_bytes` is queued.max.request.bytes; without it, the limit is an eighth of the machine's memory. */
void backlog_set_limit(struct backlog *b, int64_t queued_bytes);

/* Whether responses should avoid memory where they can, so that slow readers do not reach the limit. */
static inline bool backlog_is_tight(const struct backlog *b)
{
    return b && b->used > b->limit / 2;
}

/* Counts what `c` holds now. May close other connections. */
void backlog_update(struct conn *c);
/* `c` ends. */
void backlog_leave(struct conn *c);

#endif
