/* acl_sync - copies the ACLs of the replicated topics, as acl_rules.h decides. */
#ifndef KLAMM_REPLICATOR_TOPICS_ACL_SYNC_H
#define KLAMM_REPLICATOR_TOPICS_ACL_SYNC_H

#include "replicator/topics/topic_table.h"

/* Does nothing unless `is_due`, a topic is new, or withheld ACLs may now be permitted. */
void sync_acls(struct topic_table *t, bool is_due);

#endif
