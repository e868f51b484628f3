/* ledger - a reader's copy of one state topic: this replicator's, or an opposite one's. */
#ifndef KLAMM_REPLICATOR_GROUPS_LEDGER_H
#define KLAMM_REPLICATOR_GROUPS_LEDGER_H

#include <jansson.h>

#include "replicator/groups/chunk_cache.h"
#include "replicator/groups/partition_io.h"

/* Other modules only read the members, except that they may confirm a note. */
struct ledger {
    struct kf_cluster *session;
    char *topic, *cache_path;
    struct uuid topic_id;
    int32_t leaders[STATE_PARTITIONS];
    int64_t offsets[STATE_PARTITIONS]; /* the next to read */
    bool is_behind;                    /* the last refresh made progress, but ran out of time */
    json_t *owner;                     /* NULL before its record */
    struct map positions;
    struct notes notes;
    struct chunk_cache *cache;
};

/* `session` is borrowed. The cache is the file `<topic>.db` in `data_dir`. */
struct ledger *ledger_new(struct kf_cluster *session, struct str topic, const char *data_dir);
/* NULL is fine; returns NULL. */
struct ledger *ledger_free(struct ledger *l);
/* As ledger_free, and deletes the cache. */
struct ledger *ledger_discard(struct ledger *l);

/* Takes the leaders from the topic's metadata, which may be NULL. Starts over if the topic was recreated. */
err_t ledger_locate(struct ledger *l, const struct kf_metadata_response_metadata_response_topic *topic,
                    struct why *reterr);
/* Reads the first `partitions` partitions, including the transactions that are open now. The contents are
 * current only after ERR_OK. Returns ERR_AGAIN after about a second, and continues in the next call. */
err_t ledger_refresh(struct ledger *l, int32_t partitions, struct why *reterr);

/* Returns false if the partition has no position. `ret` is valid until the next locate or refresh. */
bool ledger_get_mapping(struct ledger *l, struct str topic, int32_t partition, struct mapping *ret);
/* The timestamp of the position's record. */
int64_t ledger_get_position_ms(const struct mapping *m);
/* Writes records to STATE_CHUNKS or STATE_GROUPS, and applies them. */
err_t ledger_append(struct ledger *l, int32_t partition, const struct record_list *records,
                    struct why *reterr);
/* Appends tombstones for the chunks of earlier lineages, and for those that end at or before `log_start`. */
void ledger_list_obsolete(struct ledger *l, const struct mapping *m, int64_t log_start,
                          struct record_list *out);

#endif
