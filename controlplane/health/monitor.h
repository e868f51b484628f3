/* monitor - watches nodes and clusters once a second, and stores the events of history.h.
 *
 * If a node with processes has not reported for LIVENESS_PROBE_MS, the monitor answers its poll. An agent of
 * any release then reports and polls again, while a frozen or cut-off node is left without an open poll.
 * Time during which klammd could not receive reports does not count against a node. While tasks exist,
 * nodes without processes are watched too.
 *
 * A healthy cluster is assessed every ten seconds, and within a second of a mark, a report or a missing
 * heartbeat. After klammd has started, a node does not become unreachable while others are still returning.
 *
 * A large installation is visited in slices that are spread over the second. Otherwise the assessments and
 * the burst of reports would delay API calls.
 *
 * The recorded causes of a cluster are its DOCUMENT_HEALTH. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_MONITOR_H
#define KLAMM_CONTROLPLANE_HEALTH_MONITOR_H

#include <event2/event.h>

#include "controlplane/fleet/agents.h"

struct health_monitor;

/* All arguments must outlive the monitor. */
struct health_monitor *health_monitor_new(struct event_base *base, struct store *s, struct fleet *f,
                                          const struct config *config);
/* Accepts NULL, and returns NULL. */
struct health_monitor *health_monitor_free(struct health_monitor *m);

#endif
