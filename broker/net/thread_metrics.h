/* thread_metrics - the load of a broker's thread pools, and of whichever part of it is closest to saturation.
 *
 * That part is the reactor, a pool relative to its limit, or all of them relative to the processors. Owned by
 * the reactor. */
#ifndef KLAMM_BROKER_NET_THREAD_METRICS_H
#define KLAMM_BROKER_NET_THREAD_METRICS_H

#include "common/metrics/metrics.h"
#include "common/threads/streams.h"

enum thread_pool { POOL_NETWORK, POOL_IO, POOL_CHECK, THREAD_POOLS };

struct pool_load {
    unsigned threads_n, limit;
    int64_t busy_ns;
};

/* The zero struct describes a node without pools. */
struct thread_metrics {
    const struct streams *streams; /* the three are set together, and kept */
    const struct jobs *io, *checks;
    unsigned cpus;
    int64_t counted_ns[THREAD_POOLS]; /* pool_load.busy_ns at the last update */
    int64_t excess_ns;                /* the sum of the bottleneck's busy time beyond the reactor's */
};

/* The busy time of the bottleneck in an interval. The times in `pools` are those of that interval. Pure. */
int64_t thread_metrics_find_bottleneck(const struct pool_load pools[THREAD_POOLS], unsigned cpus,
                                       int64_t reactor_ns, int64_t elapsed_ns);
/* Ends an interval in which the reactor was busy for `reactor_ns`. Returns the bottleneck's busy time. */
int64_t thread_metrics_update(struct thread_metrics *t, int64_t reactor_ns, int64_t elapsed_ns);
void thread_metrics_put(struct metrics *m, const struct thread_metrics *t);

#endif
