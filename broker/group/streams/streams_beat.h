/* streams_beat - one heartbeat of a streams group's member while it is decided: what the member and
 * the group are before, and what they will be once the step's records are applied.
 *
 *   subscribe    records 19, 23; a new group epoch (17) when anything changed that tasks depend on
 *   streams_beat_assign     targets (21, 20) when the group epoch is ahead of the assignment
 *   streams_beat_reconcile  the member's way to its target (22)
 *
 * Everything lives in the call's arena, or is the state's. */
#ifndef KLAMM_BROKER_GROUP_STREAMS_STREAMS_BEAT_H
#define KLAMM_BROKER_GROUP_STREAMS_STREAMS_BEAT_H

#include "broker/group/group_internal.h"

enum { STREAMS_STATUSES_MAX = 4 };

struct streams_beat {
    struct step *s;
    struct group_call *call;
    struct str group_id, member_id;
    struct streams_group *k;        /* before; a new group's: one that nobody has seen */
    const struct streams_member *m; /* before; NULL: new */
    streams_info info;              /* after */
    const streams_topology *topology;
    const struct streams_configured *configured;
    int32_t epoch, assignment_epoch; /* after; the latter is what the member goes to */
    int64_t hash;
    int64_t cost; /* of the assignment that was made */
    struct task_sets target;
    const struct task_sets *owned; /* what the member says it has; NULL: nothing said */
    struct streams_progress now;   /* before, then after */
    bool moved;                    /* `now` differs from what was */
    bool endpoint_changed;         /* others look elsewhere for what it has, or had */
    struct kf_streams_group_heartbeat_response_status statuses[STREAMS_STATUSES_MAX];
    int32_t statuses_n;
};

void streams_say(struct streams_beat *b, enum streams_status status, const char *detail);

/* ---- streams_target.c ---- */

/* The number of standbys that the group wants, as its record has it. */
streams_assignment_config streams_standbys(const struct step *s, struct str group_id,
                                           struct arena *a);
/* How long the first members wait, in ms. */
int32_t streams_delay_ms(const struct step *s, struct str group_id);
int32_t streams_assignment_ms(const struct groups *g, const struct group_context *c, struct str id);
void streams_beat_assign(struct streams_beat *b);

/* ---- streams_reconcile.c ---- */

/* Error when the member must begin anew. */
struct refusal streams_beat_reconcile(struct streams_beat *b);

/* ---- streams_endpoint.c ---- */

/* Whom to ask for which partitions: members that told where they answer queries. */
void streams_put_endpoints(const struct streams_beat *b,
                           struct kf_streams_group_heartbeat_response *r);

/* ---- streams_time.c ---- */

/* The member is alive: its timers begin anew once the step's records are applied. */
void streams_beat_ends(struct streams_beat *b);
int32_t streams_interval_ms(const struct streams_beat *b);
/* The records of a member that goes. */
void streams_put_out(struct step *s, struct group *group, const struct streams_member *m);

#endif
