/* facts - the observations of a check. survey.h gathers them, and rules.h turns them into findings. */
#ifndef KLAMM_REPLICATOR_CHECK_FACTS_H
#define KLAMM_REPLICATOR_CHECK_FACTS_H

#include "api/kafka/msg/describe_acls.h"
#include "api/replicator/spec.h"
#include "replicator/groups/coordinator.h"
#include "replicator/topics/config_rules.h"

enum { OPERATIONS_UNKNOWN = INT32_MIN };

enum access { ACCESS_UNKNOWN, ACCESS_ALLOWED, ACCESS_DENIED };

struct cluster_facts {
    err_t error; /* of the connection, as in api/kafka/cluster.h */
    struct why reason;
    const struct kf_metadata_response *metadata; /* of all topics */
    int16_t metadata_version, offset_fetch_version;
    int32_t operations;                           /* on the cluster (api/kafka/operations.h) */
    const struct kf_describe_acls_response *acls; /* NULL: no response */
    bool has_listed_logs;                         /* every broker has described its log directories */
    json_t *hidden_topics;                        /* the keys have logs, but are not in `metadata` */
    int64_t free_bytes;                           /* of all brokers; -1: unknown */
};

struct topic_side {
    const char *name;
    int32_t partitions;         /* 0: the topic is missing or hidden */
    int32_t operations;         /* also of a missing topic */
    struct topic_config config; /* empty: unknown */
    int64_t offsets;            /* from start to end, in all partitions; -1: unknown */
};

struct seen_topic {
    const char *subject;
    struct topic_side sides[REPLICATOR_SIDES];
    const char *earlier_state; /* the state topic of another replicator that has a position in this topic */
    bool was_copied;           /* by that replicator, with records that the target still has */
    bool has_opposite;         /* a replicator has copied it in the other direction */
    bool was_copied_back;      /* with at least one record */
    bool has_old_format, has_keyless_record; /* among the oldest records */
    int64_t bytes, largest_partition_bytes; /* of one replica at the source; 0: unknown */
    int64_t sample_bytes, rebuilt_bytes;    /* 0: there is no sample */
    size_t oversize;                        /* of a sampled record that the target would reject, or 0 */
};

struct group_facts {
    const char *subject;
    struct listed_group listed;
    bool has_streams_member;
    enum access access[REPLICATOR_SIDES];
};

struct facts {
    const json_t *request; /* the spec of the check */
    const struct replicator_spec *spec;
    struct cluster_facts clusters[REPLICATOR_SIDES];
    struct seen_topic *topics; /* the selected ones, up to a replicator's limits */
    size_t topics_n, excess_topics;
    struct group_list source_groups;
    struct group_facts *groups; /* the selected ones */
    size_t groups_n;
    json_t *unread_states; /* the reason by the name of a state topic */
    int32_t state_operations;
    enum access transactions;
};

#define facts_each_topic(t, f) \
    for (struct seen_topic *(t) = (f)->topics; (t) < (f)->topics + (f)->topics_n; (t)++)

#endif
