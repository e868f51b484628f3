/* stop_requests - klammd's side of api/agent/stop_request.h. maintenance_loop.h starts the maintenance.
 *
 * Requests are kept in memory only. Each belongs to one run of an agent. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NODES_STOP_REQUESTS_H
#define KLAMM_CONTROLPLANE_FLEET_NODES_STOP_REQUESTS_H

#include "controlplane/store/store.h"

struct fleet;

/* Without a request, ends the maintenance that one has started. An error means that the store is broken. */
err_t stop_requests_take_report(struct fleet *f, struct node *n, const json_t *report, struct why *reterr);
bool stop_requests_is_pending(const struct fleet *f, const struct node *n);
/* Sends the verdict to the agent if it has a request, and the verdict is new. */
void stop_requests_set_verdict(struct fleet *f, const struct node *n, bool is_granted, const char *reason);
void stop_requests_answer_poll(const struct fleet *f, const struct node *n, json_t *answer);

#endif
