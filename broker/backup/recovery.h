/* recovery - fills the logs of partitions that may not be served yet (broker/runtime/holding.h) from the
 * object store. broker/backup/README.md describes the design.
 *
 *   held --plan: compare with the store--> released
 *                       `--close the log, download, open it--> released
 *
 * One task at a time recovers lost partitions, and one more restores a topic. Owned by the reactor. */
#ifndef KLAMM_BROKER_BACKUP_RECOVERY_H
#define KLAMM_BROKER_BACKUP_RECOVERY_H

struct broker;
struct recovery;

/* After tiering_start. NULL without an object store. */
struct recovery *recovery_new(struct broker *b);
/* Before tiering_stop. Abandons all requests to the store. Accepts NULL, and returns NULL. */
struct recovery *recovery_free(struct recovery *v);

#endif
