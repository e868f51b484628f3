/* topology - the replicated partitions at one moment, with their leaders and log offsets on both sides. */
#ifndef KLAMM_REPLICATOR_GROUPS_TOPOLOGY_H
#define KLAMM_REPLICATOR_GROUPS_TOPOLOGY_H

#include "replicator/groups/partition_io.h"
#include "replicator/shared/settings.h"

enum log_offset { OFFSET_START, OFFSET_STABLE, OFFSET_END, LOG_OFFSETS };

struct partition_side {
    int32_t leader;               /* -1: none */
    int64_t offsets[LOG_OFFSETS]; /* -1: unknown */
};

struct replicated_partition {
    const struct replicated_topic *topic;
    int32_t index;
    struct partition_side sides[REPLICATOR_SIDES];
};

struct log_settings {
    bool is_known, is_compacted;
    int64_t retention_ms; /* -1: no limit, or unknown */
};

struct replicated_topic {
    struct str names[REPLICATOR_SIDES];
    struct uuid ids[REPLICATOR_SIDES]; /* zero: unknown */
    struct log_settings logs[REPLICATOR_SIDES];
    struct replicated_partition *partitions; /* all that the source has */
    int32_t partitions_n;
};

struct topology {
    struct arena arena;
    struct kf_cluster *sessions[REPLICATOR_SIDES];
    const struct kf_metadata_response *metadata[REPLICATOR_SIDES]; /* of all topics */
    struct map described[REPLICATOR_SIDES];
    struct replicated_topic *topics; /* those of the copier that exist at the source */
    size_t topics_n;
    struct map by_name[REPLICATOR_SIDES];
};

/* `copied` is `topics` of BOARD_COPY, and `limits` is that of BOARD_TOPICS. Lists the start offsets. */
err_t topology_new(struct kf_cluster *const sessions[REPLICATOR_SIDES], const json_t *copied,
                   const json_t *limits, struct topology **ret, struct why *reterr);
/* NULL is fine; returns NULL. */
struct topology *topology_free(struct topology *t);
/* Offsets that cannot be listed stay unknown. */
void topology_list_offsets(struct topology *t, enum replicator_side side, enum log_offset which);

/* These return NULL if there is none. */
const struct kf_metadata_response_metadata_response_topic *
topology_describe(const struct topology *t, enum replicator_side side, struct str topic);
const struct replicated_partition *topology_find(const struct topology *t, struct str source_topic,
                                                 int32_t partition);
const struct replicated_partition *topology_find_by_target(const struct topology *t, struct str target_topic,
                                                           int32_t partition);
/* Returns the first partition after NULL. */
const struct replicated_partition *topology_next(const struct topology *t,
                                                 const struct replicated_partition *previous);

struct partition_address topology_get_address(const struct topology *t, const struct replicated_partition *p,
                                              enum replicator_side side);

/* For the format "%.*s-%d": the partition's name at the source. */
#define PARTITION_ARG(p) STR_ARG((p)->topic->names[REPLICATOR_SOURCE]), (p)->index

#endif
