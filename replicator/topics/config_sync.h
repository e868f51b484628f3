/* config_sync - copies topic configurations to the existing target topics, as config_rules.h decides. */
#ifndef KLAMM_REPLICATOR_TOPICS_CONFIG_SYNC_H
#define KLAMM_REPLICATOR_TOPICS_CONFIG_SYNC_H

#include "replicator/topics/topic_table.h"

/* Examines all topics if `is_due`, and otherwise only new ones. Needs `t->context.reference`. */
void sync_configs(struct topic_table *t, bool is_due);

#endif
