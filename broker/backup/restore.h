/* restore - fills a node's unformatted directories from a restore point, for `klamm-broker format`.
 *
 * It only reads from the object store, and can be repeated after a crash. Every function blocks. */
#ifndef KLAMM_BROKER_BACKUP_RESTORE_H
#define KLAMM_BROKER_BACKUP_RESTORE_H

#include "broker/config/config.h"
#include "common/buf.h"

struct restore;

/* The strings must outlast the restore. */
struct restore_request {
    const char *point;            /* STORE_ID/NAME as in point_list, or STORE_ID for the newest point */
    const char *brokers, *topics; /* as in restore_source */
    const char *cluster_id;       /* of the new cluster */
    bool is_partial;              /* as for restore_logs; the new cluster then keeps the point */
};

/* `config` is kept. ERR_EXISTS: the other nodes have completed the restore, and the new cluster has taken the
 * folder over. */
err_t restore_open(const struct config *config, const struct restore_request *q, struct restore **ret,
                   struct why *reterr);
/* Accepts NULL, and returns NULL. */
struct restore *restore_free(struct restore *r);

/* Prints the point and its time to standard output. */
void restore_print_point(const struct restore *r);
int16_t restore_get_metadata_version(const struct restore *r);
/* The new cluster's first metadata records, each preceded by its length in four bytes. */
struct slice restore_get_records(const struct restore *r);

/* Downloads this broker's partitions, and makes them durable. Refuses directories that hold other logs.
 * With `is_partial`, it prints the records that cannot be read instead of failing. */
err_t restore_logs(struct restore *r, bool is_partial, struct why *reterr);
/* After the directories are formatted. */
void restore_finish(const struct restore *r);

#endif
