/* inspection - reads which topics the target has, and the limits within which the copier may write to them.
 * Each function returns false if the target did not answer. */
#ifndef KLAMM_REPLICATOR_TOPICS_INSPECTION_H
#define KLAMM_REPLICATOR_TOPICS_INSPECTION_H

#include "replicator/topics/topic_table.h"

bool inspect_presence(struct topic_table *t);
/* Sets `t->context.reference`, which lives in `a`, if the state topic is usable. */
bool inspect_state_topic(struct topic_table *t, struct arena *a);
/* A topic gets its first limits only after the first attempt to copy its configuration and its ACLs. */
bool inspect_limits(struct topic_table *t);

#endif
