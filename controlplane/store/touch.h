/* touch - gives desired state a new revision, so that the node's agent receives it. Call these functions in
 * an open transaction. */
#ifndef KLAMM_CONTROLPLANE_STORE_TOUCH_H
#define KLAMM_CONTROLPLANE_STORE_TOUCH_H

#include "controlplane/store/store.h"

/* Stores the node with a new revision, and returns that revision. `n` may be NULL. */
int64_t store_touch_node(struct store *s, struct node *n);
/* Stores the process and its node with the same new revision. */
void store_touch_process(struct store *s, struct process *p);

#endif
