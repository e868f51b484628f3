/* threads - the network and I/O threads of a broker, and their limits.
 *
 * Each kind is limited by its property (num.network.threads, num.io.threads) and by the processors that the
 * broker may use. With one processor, everything runs on the reactor.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_THREADS_H
#define KLAMM_BROKER_SERVER_THREADS_H

#include "broker/config/topic_config.h"
#include "common/threads/streams.h"

/* For tests and benchmarks: "random", "always" or "never". */
#define THREADS_TEST_VARIABLE "KLAMM_TEST_THREADS"

/* The zero struct has no threads. */
struct broker_threads {
    struct streams *streams;
    struct jobs *jobs;
    unsigned cpus;
    unsigned network_limit, io_limit;
    unsigned fetchers_limit; /* connections to each leader (num.replica.fetchers) */
    bool are_forced;         /* a test wants them used for everything, and eight of each */
    bool is_test;
};

/* Returns ERR_INVALID if THREADS_TEST_VARIABLE has an unknown value. */
err_t threads_start(struct broker_threads *t, struct loop *loop, struct why *reterr);
/* Applies the current properties. No thread starts before the first call. */
void threads_configure(struct broker_threads *t, const struct config_levels *l);
/* After all connections and requests have ended. */
void threads_stop(struct broker_threads *t);

#endif
