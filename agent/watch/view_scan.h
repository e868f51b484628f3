/* view_scan - derives a cluster view (api/agent/cluster_view.h) from a broker's responses. No I/O.
 *
 * A scan has two steps, because only a topic with an under-replicated partition needs its minimum ISR. Time
 * and memory are linear in the number of partitions. */
#ifndef KLAMM_AGENT_WATCH_VIEW_SCAN_H
#define KLAMM_AGENT_WATCH_VIEW_SCAN_H

#include "api/agent/cluster_view.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/msg/describe_quorum.h"
#include "api/kafka/msg/list_partition_reassignments.h"
#include "api/kafka/msg/metadata.h"
#include "common/arena.h"

struct scan_topic;

/* The under-replicated partitions between the two steps. A zeroed struct is empty. */
struct view_scan {
    struct arena arena;
    struct scan_topic *topics;
    struct kf_describe_configs_request request; /* for their minimum ISR; may have no resources */
};

void view_scan_done(struct view_scan *s);

void view_scan_brokers(const struct kf_metadata_response *m, struct view_ids *ret);
/* Step 1: sets the partition members of `v` as broker `node_id` sees them, and empties `under_min_isr`. */
void view_scan_partitions(struct view_scan *s, const struct kf_metadata_response *m, int32_t node_id,
                          struct cluster_view *v);
/* Optional, between the steps: replicas that are being added do not count towards the minimum ISR. */
void view_scan_reassignments(struct view_scan *s, const struct kf_list_partition_reassignments_response *m);
/* Step 2: fills `under_min_isr` from the response to `s->request`. Returns false if a value is missing for a
 * topic that still exists. */
bool view_scan_min_isr(const struct view_scan *s, const struct kf_describe_configs_response *m,
                       struct cluster_view *v);
/* Sets `ret` to the controllers in contact. Returns false unless the response is the active controller's. */
bool view_scan_voters(const struct kf_describe_quorum_response *m, struct view_ids *ret);

#endif
