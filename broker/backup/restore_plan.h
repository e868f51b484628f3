/* restore_plan - places the partitions of a restore point on the brokers of a new cluster, and builds that
 * cluster's first metadata records. Pure, so that every node arrives at the same result.
 *
 * Each partition is downloaded by its first replica, which is alone in the ISR until the others have
 * replicated it. The records register each broker as fenced, with RESTORE_BROKER_EPOCH. The controller then
 * elects it only if its directories show a clean shutdown in that epoch, as restored ones do. */
#ifndef KLAMM_BROKER_BACKUP_RESTORE_PLAN_H
#define KLAMM_BROKER_BACKUP_RESTORE_PLAN_H

#include "broker/config/express_config.h"
#include "broker/metadata/image.h"
#include "broker/tier/tier_core.h"
#include "common/arena.h"

enum {
    /* The old cluster may have elected leaders after the point, and they may have stored objects. */
    RESTORE_EPOCH_MARGIN = TIER_RESTORE_EPOCHS,
    RESTORE_BROKER_EPOCH = 0,
    RESTORE_BROKERS_MAX = 1000,
};

struct restore_partition {
    const struct topic_state *topic;
    int32_t index;
    int32_t replicas[EXPRESS_REPLICAS];
    int32_t epoch; /* above all epochs of the earlier clusters */
};

struct restore_broker {
    int32_t id;
    struct str rack; /* empty: none */
    size_t rank;     /* within its rack */
};

struct restore_source {
    const struct image *image;
    int64_t number, metadata_offset; /* of the restore point */
    int64_t era;                     /* of the new cluster; above all that the folder has had */
    const char *brokers;             /* ID[:RACK],... */
    const char *topics;              /* NAME,... besides the internal ones; NULL: all */
};

struct restore_plan {
    struct restore_source source;
    bool is_partial; /* some of the point's records are left out */
    struct restore_broker *brokers;
    size_t brokers_n;
    struct restore_partition *partitions; /* in the image's order */
    size_t partitions_n;
};

/* ERR_INVALID explains what is wrong with the brokers or the topics. The plan lies in `a`, and refers to the
 * image and the strings. */
err_t restore_make_plan(const struct restore_source *source, struct arena *a, struct restore_plan *ret,
                        struct why *reterr);
/* Raises the planned epoch well above one of a later point. The steps are so large that nodes agree although
 * they have seen different later points. */
err_t restore_exceed_epoch(struct restore_partition *p, int32_t epoch, struct why *reterr);

/* Calls `emit` for each record. */
err_t restore_emit_records(const struct restore_plan *plan, err_t (*emit)(void *ctx, struct slice record),
                           void *ctx);

#endif
