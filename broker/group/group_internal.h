/* group_internal - what the files of broker/group share. Not for others.
 *
 *   groups.c        the shard: steps, apply, load; calls all that follow, and none calls it
 *   group.c         one group: found, made, dropped, turned into one of another protocol
 *   call.c          a call: parked, answered, refused
 *   classic*.c      the classic protocol: JoinGroup, SyncGroup, Heartbeat, LeaveGroup
 *   consumer*.c     the consumer protocol (KIP-848)
 *   offset*.c       commit, fetch, delete, expiry
 *   share_*.c       share groups: heartbeat, assignor, describe, offsets
 *   streams_*.c     streams groups: topology, heartbeat, assignor, describe
 *   admin.c         describe, delete, list */
#ifndef KLAMM_BROKER_GROUP_GROUP_INTERNAL_H
#define KLAMM_BROKER_GROUP_GROUP_INTERNAL_H

#include "api/kafka/errors.h"
#include "broker/group/assignor.h"
#include "broker/group/classic/classic.h"
#include "broker/group/consumer/consumer.h"
#include "broker/group/group.h"
#include "broker/group/group_record.h"
#include "broker/group/offsets/offsets.h"
#include "broker/group/offsets/txn_offsets.h"
#include "broker/group/share/share_group.h"
#include "broker/group/streams/streams_group.h"
#include "broker/group/timers.h"
#include "common/mem.h"
#include "common/sampled.h"

struct group {
    struct str id;           /* owned */
    struct classic *classic; /* one of the two is NULL */
    struct consumer *consumer;
    struct share_group *share; /* it is a share group; `classic` is idle then */
    struct streams_group *streams; /* the same: a streams group */
    struct offsets offsets;
    struct list pending;       /* txn_offset.by_group */
    struct map pending_by_partition; /* -> struct list of txn_offset.by_partition, never empty */
    struct map pending_by_topic;     /* -> size_t, the number of pending offsets */
    int64_t written; /* the offset behind its last record; answers wait for it */
};

struct groups {
    const struct group_config *config;
    struct map by_id;
    struct group_timers timers;
    struct map by_topic;  /* name -> list of consumer_topic.by_topic */
    struct list by_regex; /* consumer.by_regex */
    struct map producers; /* producer id -> txn_producer (txn_offsets.c) */
    struct group_timer expire, forget;
    size_t expire_at; /* in by_id */
    struct list gone_topics;
    bool loaded;
    struct sampled check;
    size_t check_at; /* in by_id: the next group to be checked */
};

/* One step. */
struct step {
    struct groups *groups;
    const struct group_context *c;
    struct group_out *out;
};

/* group.c */
struct group *group_find(const struct groups *g, struct str id);
/* One that is not there yet, with nothing in the log. */
struct group *group_add(struct groups *g, struct str id);
void group_drop(struct groups *g, struct group *group);
/* For group_drop and the end of all: `group` is not found any more. */
void group_free(struct groups *g, struct group *group);
/* No members, no offsets, no record of its own. */
bool group_has_nothing(const struct group *group);
/* A record of it ends at `end`: what is told of it from now on waits for that. */
void group_set_written(struct group *group, int64_t end);
/* Becomes an empty group of the other kind; offsets stay. Nothing is parked in it. */
void group_make_classic(struct groups *g, struct group *group);
void group_make_consumer(struct groups *g, struct group *group);

/* dump.c: asserts what no record can break (counts, maps, lists, order) of the next group. A few at
 * a time, so that a shard that serves looks at all of its groups. */
void groups_check_next(struct groups *g);

/* call.c */
/* The call leaves with its response. What it waits for: records of this step, or those its
 * group has in the log already (`group` NULL: nothing). */
void step_answer(struct step *s, const struct group *group, struct group_call *call);
void step_error(struct step *s, const struct group *group, struct group_call *call, int16_t error);
void call_park(struct group_call *call, struct group_call **place);
/* The parked call, which is parked no more; NULL when its peer is gone. */
struct group_call *call_take(struct group_call **place);
/* READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS as bits: all that there are for groups.
 */
enum { GROUP_OPERATIONS = 1 << 3 | 1 << 6 | 1 << 8 | 1 << 10 | 1 << 11 };

/* classic_join.c and so on: one function per call */
void classic_join_call(struct step *s, struct group_call *call);
void classic_sync_call(struct step *s, struct group_call *call);
void classic_heartbeat_call(struct step *s, struct group_call *call);
void classic_leave_call(struct step *s, struct group_call *call);

/* offset_*.c */
void offset_commit_call(struct step *s, struct group_call *call);
void offset_fetch_call(struct step *s, struct group_call *call);
void offset_delete_call(struct step *s, struct group_call *call);
void txn_offset_commit_call(struct step *s, struct group_call *call);
/* `producer_id` -1: of no transaction. */
void offset_apply(struct groups *g, const struct group_record_view *r, int64_t producer_id, int64_t end);
struct kf_offset_commit_request;
struct kf_offset_commit_response;
int16_t offset_commit_validate(const struct step *s, const struct group *group,
                               const struct group_call *call,
                               const struct kf_offset_commit_request *q, bool transactional);
/* The topic of a commit, by name or by id; NULL: there is none. */
struct kf_offset_commit_request_offset_commit_request_topic;
const struct topic_state *
offset_commit_topic(const struct step *s, const struct group_call *call,
                    const struct kf_offset_commit_request_offset_commit_request_topic *in);
/* Records and results of all partitions; `refused`: what the whole request is told. */
void offset_commit_topics(struct step *s, const struct group_call *call,
                          const struct kf_offset_commit_request *q, int16_t refused,
                          struct kf_offset_commit_response *r);

void offset_tombstone(struct step *s, const struct group *group, struct str topic,
                      int32_t partition);

/* classic_topics.c: whether its members are consumers; whether one subscribes to the topic. */
bool classic_is_consumer(const struct classic *c);
/* The topics that a group reads, collected on first use. Starts zeroed except for `group`; lasts one step. */
struct group_topics {
    const struct group *group;
    struct map names;
    bool collected, all;
};
bool group_subscribes(struct group_topics *t, struct str topic);
void group_topics_done(struct group_topics *t);

/* expire.c */
void expire_begin(struct step *s);
void expire_due(struct step *s);
/* The topic is not in the image: what was committed to it is deleted, slice by slice. */
void topic_gone(struct step *s, struct str name);
void topics_gone_done(struct groups *g);
void forget_due(struct step *s);

/* consumer.c: the writers, for consumer_apply.c alone. */
struct consumer_member *consumer_member_make(struct group *group, struct str id);
/* Frees it when no record of it is left. */
void consumer_member_tidy(struct groups *g, struct group *group, struct consumer_member *m);
void consumer_set_info(struct groups *g, struct group *group, struct consumer_member *m,
                       const struct consumer_info *i);
void consumer_set_regex(struct groups *g, struct group *group, struct str text,
                        const struct kf_consumer_group_regular_expression_value *v);
/* `p`'s sets are moved. */
void consumer_set_progress(struct group *group, struct consumer_member *m,
                           struct consumer_progress *p);
const struct assignor *consumer_vote(const struct groups *g, const struct consumer *c);

/* consumer_*.c */
void consumer_heartbeat_call(struct step *s, struct group_call *call);
void consumer_describe_call(struct step *s, struct group_call *call);
/* Members go: they are fenced, or the group becomes classic with them. */
void consumer_out(struct step *s, struct group *group, const struct consumer_member *const *gone,
                  int32_t n);
/* A classic group is to become a consumer group for `call`'s sake. */
enum consumer_takeover {
    TAKEOVER_REFUSED,
    TAKEOVER_NOW,   /* it is empty: its tombstone is put, go on as if there were no group */
    TAKEOVER_LATER, /* records are put; the call is decided again when they are in the log */
};
enum consumer_takeover consumer_takes_over(struct step *s, struct group *group,
                                           struct group_call *call);
void consumer_upgraded(struct groups *g, const struct group_context *c,
                       const struct group_out *out);
bool consumer_members_have(const struct consumer_member *const *v, int32_t n,
                           const struct consumer_member *m);
/* Whether the group is to be classic once `gone` are out; its records; what follows them. */
bool consumer_may_downgrade(const struct step *s, const struct consumer *c,
                            const struct consumer_member *const *gone, int32_t n);
void consumer_downgrade(struct step *s, struct group *group,
                        const struct consumer_member *const *gone, int32_t n);
void consumer_downgraded(struct groups *g, const struct group_context *c, struct group_out *out);
/* A classic member out of one of a consumer group that speaks the classic protocol. */
void classic_adopt(struct step *s, struct group *to, const struct consumer_member *m);
void consumer_session_over(struct step *s, struct group *group, struct consumer_member *m);
void consumer_revoke_over(struct step *s, struct group *group, struct consumer_member *m);
void consumer_assign_due(struct step *s, struct group *group);
void consumer_resolve_due(struct step *s, struct group *group);
void consumer_arm_resolve(struct groups *g, const struct group_context *c, struct group *group);
void consumer_loaded(struct step *s, struct group *group);

/* share_*.c */
/* True: the call is about a share group and of another kind, and was answered. */
bool share_gate(struct step *s, struct group_call *call);
void share_heartbeat_call(struct step *s, struct group_call *call);
void share_describe_call(struct step *s, struct group_call *call);
void share_offsets_call(struct step *s, struct group_call *call);
void share_alter_call(struct step *s, struct group_call *call);
void share_forget_call(struct step *s, struct group_call *call);
void share_initialized(struct step *s, const struct group_event *ev);
void share_deleted(struct step *s, const struct group_event *ev);
void share_session_over(struct step *s, struct group *group, struct share_member *m);
void share_beat_applied(struct groups *g, const struct group_context *c,
                        const struct group_out *out);
void share_loaded(struct step *s, struct group *group);
void share_committed(struct step *s, const struct group *group, int32_t epoch);

/* streams_*.c */
/* True: the call is about a streams group and of another kind, and was answered. */
bool streams_gate(struct step *s, struct group_call *call);
void streams_heartbeat_call(struct step *s, struct group_call *call);
void streams_describe_call(struct step *s, struct group_call *call);
int16_t streams_commit_error(const struct step *s, const struct streams_group *k,
                             const struct group_call *call,
                             const struct kf_offset_commit_request *q, bool transactional);
int16_t streams_fetch_error(const struct streams_group *k, struct str member_id, int32_t epoch);
void streams_session_over(struct step *s, struct group *group, struct streams_member *m);
void streams_revoke_over(struct step *s, struct group *group, struct streams_member *m);
void streams_delay_over(struct step *s, struct group *group);
void streams_beat_applied(struct groups *g, const struct group_context *c,
                          const struct group_out *out);
void streams_loaded(struct step *s, struct group *group);

/* admin.c */
void describe_call(struct step *s, struct group_call *call);
void delete_call(struct step *s, struct group_call *call);
/* The tombstones of a group, not of its offsets. */
void group_put_gone(struct step *s, const struct group *group);
/* Members of the classic protocol in a consumer group. */
void consumer_join_call(struct step *s, struct group *group, struct group_call *call);
void consumer_sync_call(struct step *s, struct group *group, struct group_call *call);
void consumer_classic_heartbeat_call(struct step *s, struct group *group, struct group_call *call);
void consumer_classic_leave_call(struct step *s, struct group *group, struct group_call *call);

#endif
