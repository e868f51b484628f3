#include "broker/runtime/figures.h"

#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "broker/net/request_counters.h"
#include "broker/replica/leader.h"
#include "broker/server/broker.h"
#include "broker/tiering/tiering_figures.h"
#include "common/clock.h"
#include "common/fs.h"

enum { STATM_BYTES_MAX = 256 };

static int64_t milliseconds(struct timeval t)
{
    return (int64_t)t.tv_sec * 1000 + t.tv_usec / 1000;
}

static int64_t resident_bytes(void)
{
    OWNED_BUF text = { 0 };
    long long all, resident;

    if (fs_read_proc("/proc/self/statm", STATM_BYTES_MAX, &text) ||
        sscanf(buf_text(&text), "%lld %lld", &all, &resident) != 2)
        return 0;
    return resident * sysconf(_SC_PAGESIZE);
}

static void count_partitions(const struct broker *b, struct figures *ret)
{
    struct replicas_walk at = { 0 };
    const struct partition *p;

    while ((p = replicas_next(&b->replicas, &at))) {
        bool leads = p->leads && p->leader;

        ret->offline += !p->log && partition_is_hosted(p);
        ret->leaders += leads;
        ret->under_replicated += leads && p->leader->committed_n < p->leader->replicas_n;
    }
}

void figures_of(const struct broker *b, struct figures *ret)
{
    struct rusage used;

    *ret = (struct figures){ .at_ms = clock_mono_ms(),
                             .bytes_in = (int64_t)b->traffic.count[TRAFFIC_BYTES_IN],
                             .bytes_out = (int64_t)b->traffic.count[TRAFFIC_BYTES_OUT],
                             .messages_in = (int64_t)b->traffic.count[TRAFFIC_MESSAGES_IN],
                             .loop_ms = request_counters_get_busy_ns(b->counters) / 1000000,
                             .memory_bytes = resident_bytes() };
    if (!getrusage(RUSAGE_SELF, &used))
        ret->cpu_ms = milliseconds(used.ru_utime) + milliseconds(used.ru_stime);
    for (unsigned i = 0; i < b->listeners_n; i++)
        ret->connections += listener_connections(b->listeners[i]);
    count_partitions(b, ret);
    ret->uploads = tiering_measure_uploads(b);
}
