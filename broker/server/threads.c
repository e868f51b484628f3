#include "broker/server/threads.h"

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/threads/cpu_limit.h"

enum { FORCED_THREADS = 8 };

err_t threads_start(struct broker_threads *t, struct loop *loop, struct why *reterr)
{
    const char *test = getenv(THREADS_TEST_VARIABLE);
    enum streams_mode mode = STREAMS_ON_DEMAND;

    t->is_test = test && *test;
    t->cpus = cpu_limit_read();
    if (t->is_test) {
        if (strcmp(test, "random") == 0)
            mode = STREAMS_RANDOM;
        else if (strcmp(test, "always") == 0)
            mode = STREAMS_ALWAYS;
        else if (strcmp(test, "never") == 0)
            t->cpus = 1;
        else
            return why(reterr, ERR_INVALID, "%s must be random, always or never", THREADS_TEST_VARIABLE);
        log_event(LOG_WARN, "test_threads", "mode=%s", test);
    }
    t->are_forced = mode == STREAMS_RANDOM;
    t->jobs = jobs_new(loop, "klamm-io");
    t->streams = streams_new(loop, t->jobs, mode);
    if (t->are_forced)
        jobs_enable_delays(t->jobs);
    return ERR_OK;
}

static unsigned read_limit(const struct broker_threads *t, const struct config_levels *l, const char *name)
{
    int64_t n = broker_config_int(l, name);

    return n < t->cpus ? (unsigned)n : t->cpus;
}

void threads_configure(struct broker_threads *t, const struct config_levels *l)
{
    unsigned network, io, fetchers;

    if (!t->jobs)
        return;
    network = t->cpus > 1 ? read_limit(t, l, "num.network.threads") : 0;
    io = read_limit(t, l, "num.io.threads");
    fetchers = read_limit(t, l, "num.replica.fetchers");
    if (t->are_forced) {
        network = io = FORCED_THREADS;
        fetchers = 2;
    }
    if (network != t->network_limit || io != t->io_limit || fetchers != t->fetchers_limit)
        log_event(LOG_INFO, "thread_limits", "cpus=%u network=%u io=%u fetchers=%u", t->cpus, network,
                  network ? io : 0, fetchers);
    t->network_limit = network;
    t->io_limit = io;
    t->fetchers_limit = fetchers;
    streams_set_limit(t->streams, network);
    jobs_set_limit(t->jobs, io);
}

void threads_stop(struct broker_threads *t)
{
    if (t->is_test && t->jobs)
        log_event(LOG_INFO, "threads_stopped", "streams_lent=%llu jobs=%llu",
                  (unsigned long long)streams_get_stats(t->streams).loans_n,
                  (unsigned long long)jobs_get_stats(t->jobs).ended_n);
    t->jobs = jobs_free(t->jobs); /* first, because jobs hold the inputs of streams */
    t->streams = streams_free(t->streams);
}
