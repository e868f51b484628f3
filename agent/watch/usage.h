/* usage - how full a broker is, asked of the broker itself: its volume every USAGE_EVERY_MS, how many
 * replicas it holds every USAGE_COUNTS times that, since that answer names each of them.
 *
 * DescribeLogDirs tells bytes in all and usable ones of every log directory (KIP-827): klamm-broker counts
 * its volume's limit there, and the disk where that ends first. Every report carries the latest usage, but
 * only a large change, or another number of replicas, causes a report. With the replicas it is asked for its
 * figures, which the next report takes along, whenever that is. Owned by one loop; never blocks. */
#ifndef KLAMM_AGENT_WATCH_USAGE_H
#define KLAMM_AGENT_WATCH_USAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "api/agent/figures.h"
#include "api/kafka/link.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/msg/describe_log_dirs.h"

enum { USAGE_EVERY_MS = 1000, USAGE_COUNTS = 10, USAGE_STEPS = 200 /* half a percent */ };

struct usage {
    struct kf_link link; /* the owner sets the loop, address, security and client id */
    int32_t node_id;
    void (*changed)(struct usage *u);
    int64_t used_bytes, total_bytes; /* the latest; total 0: not known */
    int64_t replicas;                /* the same; 0 until total is known */
    struct figures figures;          /* as told last; at_ms 0: none */
    /* private */
    int64_t announced_bytes; /* used_bytes when `changed` was last called */
    unsigned until_count; /* answers until replicas are counted again */
};

/* The public members are set; begins anew when it was under way. */
void usage_begin(struct usage *u);
/* At rest is fine. What was known last stays. */
void usage_end(struct usage *u);

/* The sum over all log directories that answer; false when none does. Pure. */
bool usage_sum(const struct kf_describe_log_dirs_response *m, int64_t *ret_used, int64_t *ret_total);
/* Replicas in all log directories, without copies that are under way to another directory. Pure. */
int64_t usage_replicas(const struct kf_describe_log_dirs_response *m);
/* False: the broker has none. Pure. */
bool usage_figures(const struct kf_describe_configs_response *m, struct figures *ret);
/* Whether `used` of `total` justifies an immediate report. Pure. */
bool usage_differs(const struct usage *u, int64_t used, int64_t total);

#endif
