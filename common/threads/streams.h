/* streams - the network threads of one event loop, and which connections they serve.
 *
 * A connection runs inline on the loop until the loop is busy (balance.h). Its owner reports its traffic,
 * lends it when asked to, and recalls it when its news says so (stream.h). An idle pool has no timer, and a
 * pool that has never been needed has no thread.
 *
 * All functions are for the loop's thread. */
#ifndef KLAMM_COMMON_THREADS_STREAMS_H
#define KLAMM_COMMON_THREADS_STREAMS_H

#include "common/loop.h"
#include "common/threads/jobs.h"
#include "common/threads/stream.h"

struct streams;

enum streams_mode {
    STREAMS_ON_DEMAND,
    STREAMS_ALWAYS, /* for tests: every connection moves to a thread and stays there */
    STREAMS_RANDOM, /* for tests: connections move between the loop and all threads at random */
};

struct streams_stats {
    unsigned threads_n, limit, lent_n;
    uint64_t loans_n;
    int64_t busy_ns; /* of all threads */
};

/* `jobs` (kept; may be NULL) does work that the loop would do if connections were inline. No thread is
 * allowed until streams_set_limit. */
struct streams *streams_new(struct loop *loop, const struct jobs *jobs, enum streams_mode mode);
/* After all streams have been recalled and their inputs released. Accepts NULL; returns NULL. */
struct streams *streams_free(struct streams *p);
/* At most `n` threads serve connections; with 0, all connections run inline. */
void streams_set_limit(struct streams *p, unsigned n);
struct streams_stats streams_get_stats(const struct streams *p);

/* Counts the traffic of an inline connection, and sets `is_heavy` if it should be lent. `p` may be NULL. */
void streams_note_traffic(struct streams *p, struct stream_usage *u, size_t bytes);
/* Lends a heavy connection that has nothing to send. The owner must stop watching the socket. Returns NULL,
 * and clears `is_heavy`, if no thread is available or needed any more. */
struct stream *stream_lend(struct streams *p, const struct stream_options *o);

#endif
