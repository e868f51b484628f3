/* streams_group - the members of a Kafka Streams application (KIP-1071), and the tasks they have.
 *
 *   topology, its topics, members, standbys wanted --change--> group epoch
 *   group epoch > assignment epoch --sticky assignor--> target of each member, assignment epoch
 *   heartbeat: the member goes its way to its target (record 22)
 *
 * A member's way. An active task has one owner, and no process two copies of a task:
 *
 *   STABLE --has more than its target--> UNREVOKED --says that it has less--> one of the others
 *   STABLE --wants what others have--> UNRELEASED --they have given it up--> STABLE
 *
 * The first members of an empty group wait for others (streams.initial.rebalance.delay.ms): they
 * are in, without tasks. While a topic is missing or wrong nobody has a task, and all are told.
 *
 * A streams group keeps the `classic` of the group that it was made from, empty and idle, as a
 * share group does; streams_gate keeps the other kinds' requests away from it.
 *
 * Invariants (streams_group_check):
 *   M1  a member's epoch is at most the assignment epoch, that at most the group's
 *   M2  only an UNREVOKED member has tasks to give up
 *
 * All of it is in the log, but what stands under "soft". */
#ifndef KLAMM_BROKER_GROUP_STREAMS_STREAMS_GROUP_H
#define KLAMM_BROKER_GROUP_STREAMS_STREAMS_GROUP_H

#include "api/kafka/msg/streams_group_member_metadata.h"
#include "api/kafka/msg/streams_group_metadata.h"
#include "broker/group/budget.h"
#include "broker/group/group_record.h"
#include "broker/group/streams/streams_tasks.h"
#include "broker/group/streams/streams_topology.h"
#include "broker/group/timers.h"
#include "common/map.h"

/* As record 22 has it. */
enum streams_member_state {
    STREAMS_STABLE = 1,
    STREAMS_UNREVOKED = 2,
    STREAMS_UNRELEASED = 3,
    STREAMS_UNKNOWN = 127, /* of a later version of Kafka */
};

typedef struct kf_streams_group_member_metadata_value streams_info;
typedef struct kf_streams_group_metadata_value_last_assignment_config streams_assignment_config;

/* How far a member is on its way. */
struct streams_progress {
    enum streams_member_state state;
    int32_t epoch, previous_epoch;
    struct task_sets assigned, revoking;
};

struct streams_member {
    struct str id;
    bool described;              /* its record 19 is there: it is a member */
    streams_info info;           /* owned */
    struct streams_progress now; /* record 22 */
    bool has_target;             /* record 21 */
    struct task_sets target;
    struct group_timer session, revoke;
};

struct streams_group {
    int32_t epoch, assignment_epoch;
    int32_t validated_epoch;            /* of the topology whose topics were all right; -1 */
    int64_t hash;                       /* of the topology's topics, 0 without any */
    int64_t assignment_ms;              /* wall clock */
    streams_assignment_config *configs; /* of the last assignment; owned */
    int32_t configs_n;
    struct map members;         /* streams_member by id, also not described ones */
    int32_t members_n;          /* described */
    streams_topology *topology; /* in topology_memory; NULL: none yet */
    struct arena topology_memory;
    /* Soft: */
    struct streams_configured configured; /* in configured_memory */
    struct arena configured_memory;
    bool is_configured;
    int64_t configured_hash; /* of the topics it was made for */
    int64_t seen_image;      /* image_offset when the topics last had `hash` */
    struct str shutdown_by;  /* the member that wants all to end; owned */
    int32_t endpoint_epoch;  /* changes when members with endpoints get other tasks */
    struct budget budget;
    int64_t changed_ms;       /* monotonic: when the group epoch last went on */
    struct group_timer delay; /* armed: the first members wait for others */
};

/* What a group that does not exist yet is like. */
extern const struct streams_group streams_nobody;

struct group;
struct groups;
struct streams_group *streams_group_new(struct group *group);
struct streams_group *streams_group_free(struct group_timers *ts, struct streams_group *k);
const struct streams_member *streams_member(const struct streams_group *k,
                                            struct str id); /* described */
/* Described ones in turn; `at` starts at 0. */
struct streams_member *streams_member_next(const struct streams_group *k, size_t *at);
const char *streams_group_state_name(const struct streams_group *k);

/* streams_apply.c */
void streams_group_apply(struct groups *g, const struct group_record_view *r, int64_t end);
void streams_group_check(const struct group *group); /* M1, M2: what correct records keep */
void streams_group_check_books(const struct streams_group *k); /* what no record can break */
void streams_group_dump(const struct group *group, struct buf *ret);

/* streams_put.c: the records; `group_id` is borrowed. */
void streams_put_member(struct group_out *out, struct str group_id, struct str id,
                        const streams_info *i);
void streams_put_topology(struct group_out *out, struct str group_id, const streams_topology *t);
void streams_put_epoch(struct group_out *out, struct str group_id, int32_t epoch, int64_t hash,
                       int32_t validated_epoch, const streams_assignment_config *configs,
                       int32_t configs_n);
void streams_put_target_member(struct group_out *out, struct str group_id, struct str id,
                               const struct task_sets *t);
void streams_put_target(struct group_out *out, struct str group_id, int32_t epoch, int64_t wall_ms);
void streams_put_progress(struct group_out *out, struct str group_id, struct str id,
                          const struct streams_progress *p);
void streams_put_member_gone(struct group_out *out, struct str group_id, struct str id);
void streams_put_group_gone(struct group_out *out, const struct group *group);

#endif
