/* creation - creates the missing topics and partitions at the target.
 *
 * A topic gets three replicas if the cluster can place them, also while a broker is down; else as many as
 * there are brokers; else the cluster's default. Settings that the cluster refuses are left out. Requests do
 * not change a topic's `presence`: the next metadata shows their result. guard.h can withhold them. */
#ifndef KLAMM_REPLICATOR_TOPICS_CREATION_H
#define KLAMM_REPLICATOR_TOPICS_CREATION_H

#include "replicator/topics/topic_table.h"

void create_state_topic(struct topic_table *t);
/* Needs `t->context.reference`. A topic that no longer exists at the source is not created. */
void create_missing_topics(struct topic_table *t);
void create_missing_partitions(struct topic_table *t);

#endif
