/* intake - receives the agents' samples (api/agent/metrics.h), and adds them to the metric history.
 *
 * An agent may report only on the processes of its own node. Near the end of each minute, the intake fills
 * in for the pages that no agent has delivered (fallback.h), and adds the metrics of tiered storage that
 * describe a whole cluster. It also records the metrics of tasks (fleet/tasks/driver.h). */
#ifndef KLAMM_CONTROLPLANE_COLLECT_INTAKE_H
#define KLAMM_CONTROLPLANE_COLLECT_INTAKE_H

#include "controlplane/fleet/agents.h"
#include "controlplane/metrics/history.h"

struct metric_intake;

/* All arguments must outlive the event loop's last turn. Adds the route to `fleet`. */
struct metric_intake *metric_intake_new(struct event_base *base, struct store *s, struct fleet *fleet,
                                        const struct config *config, struct metric_history *history);
/* Accepts NULL, and returns NULL. */
struct metric_intake *metric_intake_free(struct metric_intake *in);

#endif
