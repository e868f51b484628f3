/* view_watch - keeps a broker's view of its cluster (api/agent/cluster_view.h) current.
 *
 * Each round sends the broker these requests, which brokers of every release support:
 *
 *   Metadata         for the unfenced brokers
 *   Metadata         for all partitions; in a large cluster less often, or when the brokers have changed
 *   DescribeConfigs  for the minimum ISR of topics with under-replicated partitions
 *   DescribeQuorum   which the broker forwards to the active controller
 *
 * A broker that is cut off from the controllers still answers with outdated metadata. The last request shows
 * whether the view can be trusted. Owned by one loop; never blocks. */
#ifndef KLAMM_AGENT_WATCH_VIEW_WATCH_H
#define KLAMM_AGENT_WATCH_VIEW_WATCH_H

#include <jansson.h>
#include <stdint.h>

#include "common/loop.h"

struct kf_security;
struct view_watch;

struct view_watch_options {
    struct loop *loop;
    const char *host; /* copied */
    uint16_t port;
    int32_t node_id;
    const struct kf_security *security; /* kept; NULL: plaintext */
    void (*changed)(void *ctx);         /* the view should be reported without delay */
    void *ctx;
};

struct view_watch *view_watch_new(const struct view_watch_options *o);
/* Accepts NULL, and returns NULL. */
struct view_watch *view_watch_free(struct view_watch *w);

/* Adds `view` to the broker's report, unless `w` is NULL or has not completed a round. */
void view_watch_report(const struct view_watch *w, json_t *seen);

#endif
