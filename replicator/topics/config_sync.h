/* config_sync - copies topic configurations to the existing target topics, as config_rules.h decides. */
#ifndef KLAMM_REPLICATOR_TOPICS_CONFIG_SYNC_H
#define KLAMM_REPLICATOR_TOPICS_CONFIG_SYNC_H

#include "replicator/topics/topic_table.h"

/* Examines all topics if `is_due`, and otherwise only those that are new or whose change may now be
 * permitted. It surveys them (finish.h) even if nothing is copied. Needs `t->context.reference`. */
void sync_configs(struct topic_table *t, bool is_due);
/* Makes all of the changes or none, and returns Kafka's error code. */
int16_t alter_topic(struct topic_table *t, enum replicator_side side, const char *name,
                    struct topic_config changes, struct arena *a, struct str *ret_message);

#endif
