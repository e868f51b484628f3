/* coordinator - blocking requests to the group coordinators of one cluster. */
#ifndef KLAMM_REPLICATOR_GROUPS_COORDINATOR_H
#define KLAMM_REPLICATOR_GROUPS_COORDINATOR_H

#include "api/kafka/cluster.h"

enum { FIRST_VERSION_WITH_STABLE_OFFSETS = 7 }; /* of OffsetFetch, since Apache Kafka 2.5 */

enum group_kind {
    GROUP_CONSUMER, /* classic, KIP-848 or Kafka Streams */
    GROUP_SIMPLE,   /* its consumers assign their own partitions, and are not members */
    GROUP_SHARE,
    GROUP_OTHER, /* such as Kafka Connect's workers, which commit no offsets */
};

struct listed_group {
    struct str name;
    int32_t coordinator;
    enum group_kind kind;
    bool has_members;
};

struct group_list {
    struct listed_group *items; /* sorted by name */
    size_t n;
    err_t error; /* of a broker whose groups are missing */
    struct why reason;
};

struct committed_offset {
    struct str topic, metadata;
    int32_t partition, leader_epoch;
    int64_t offset;
    int16_t error_code;
};

struct group_offsets {
    struct str group;
    int32_t coordinator; /* -1: leave this group out */
    err_t error;         /* as in partition_io.h */
    const char *reason;
    struct committed_offset *items;
    size_t n;
};

/* Asks each broker of `m`. The list lives in `a`. */
void coordinator_list_groups(struct kf_cluster *s, const struct kf_metadata_response *m, struct arena *a,
                             struct group_list *ret);
/* NULL if there is none. */
const struct listed_group *group_list_find(const struct group_list *l, struct str name);

/* Fills in all offsets of each group, or its error. If `requires_stable`, an offset that an open transaction
 * is changing has the error code UNSTABLE_OFFSET_COMMIT. */
void coordinator_fetch_offsets(struct kf_cluster *s, struct group_offsets *groups, size_t n,
                               bool requires_stable, struct arena *a);
/* NULL if there is none. */
const struct committed_offset *group_offsets_find(const struct group_offsets *g, struct str topic,
                                                  int32_t partition);
/* Commits as a non-member, without leader epochs. Sorts the items, and sets their error codes. */
err_t coordinator_commit_offsets(struct kf_cluster *s, struct group_offsets *g, struct why *reterr);

#endif
