/* recovery_plan - compares the logs of held partitions with the object store. It blocks, and only reads. */
#ifndef KLAMM_BROKER_BACKUP_RECOVERY_PLAN_H
#define KLAMM_BROKER_BACKUP_RECOVERY_PLAN_H

#include "broker/backup/download.h"
#include "broker/backup/recovery_core.h"
#include "broker/config/topic_source.h"

enum recovery_verdict {
    RECOVERY_FAILED, /* log.result says why */
    RECOVERY_KEEP,
    RECOVERY_DOWNLOAD,
    RECOVERY_USE_SOURCE, /* the newest point predates the end of the topic's restore */
};

struct recovery_item {
    struct download_log log; /* in: the log to write; out: its source */
    const char *path;
    struct recovery_replica replica;
    bool is_restoring, has_source, allows_unclean; /* by its metadata */
    enum recovery_verdict verdict;
    struct recovery_reach stored;
};

struct recovery_plan {
    struct point_place place;
    const char *location; /* of the store, for messages */
    bool is_express;
    int64_t restored_number, point_base; /* TIERING_RESTORED_POINT and TIERING_POINT_BASE */
    /* The items belong to one topic with `partitions_n` partitions, which is restored from `source`. */
    bool uses_source;
    struct topic_source source;
    int32_t partitions_n;
    struct buf metadata; /* the current records, for partitions without a restore point; may be empty */
    struct recovery_item *items;
    size_t items_n;
    struct point_reader *reader; /* out; its number is 0 if it has only `metadata` */
};

void recovery_make_plan(struct recovery_plan *plan);

#endif
