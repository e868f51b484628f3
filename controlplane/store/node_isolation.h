/* node_isolation - the isolation that agents report for their nodes and processes (api/agent/isolation.h).
 * It is kept in memory only. */
#ifndef KLAMM_CONTROLPLANE_STORE_NODE_ISOLATION_H
#define KLAMM_CONTROLPLANE_STORE_NODE_ISOLATION_H

#include "controlplane/store/store.h"

/* `report` is the body of a report from the agent of `n`. */
void node_isolation_take_report(struct store *s, struct node *n, const json_t *report);

/* Returns the member `isolation` of a node or process in the API, as a new object. Its state is unknown
 * unless the report `is_current`. */
json_t *node_isolation_describe(const struct isolation_report *r, bool is_current);

#endif
