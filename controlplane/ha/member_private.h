/* member_private - what the main thread (member.c) and the member's thread (follower.c) share. */
#ifndef KLAMM_CONTROLPLANE_HA_MEMBER_PRIVATE_H
#define KLAMM_CONTROLPLANE_HA_MEMBER_PRIVATE_H

#include <pthread.h>

#include "controlplane/ha/journal.h"
#include "controlplane/ha/lease.h"
#include "controlplane/ha/member.h"
#include "controlplane/ha/survey.h"

struct member {
    const struct config *config;
    struct control_member registration; /* identity_describe */
    struct lease *lease;
    int event_fd;
    atomic_bool stop;
    pthread_t follower, monitor;
    bool has_follower, has_monitor;

    /* For the lease's thread, which must not wait for the lock. Times are monotonic. */
    _Atomic int64_t main_progress_ms, follower_progress_ms;
    atomic_bool has_ready_standby;
    _Atomic int64_t agents; /* member_note_progress */

    /* The main thread's. */
    struct journal commits;
    struct store *store; /* NULL until it leads */
    struct control_names stored_removals;

    /* The follower's. */
    struct journal journal;
    struct replica *replica; /* NULL once elected */
    struct control_member self;
    struct journal_checkpoint checkpoint;
    int64_t announced_ms, checkpoint_failed_ms, verify_due_ms;
    int64_t contact_ms; /* since when every read of etcd has succeeded; 0: the last one failed */
    int64_t call_ms;    /* the duration of the last read */
    int64_t reached_ms; /* when the others last did not show a leader as unreachable */
    int64_t leading_ms; /* since when it has been serving; 0: it is not */

    pthread_mutex_t lock; /* guards the rest */
    _Atomic enum member_role role; /* can also be read without the lock */
    struct control control;
    struct control_head head; /* the leader's; the main thread's after the election */
    int64_t term_id;
    int64_t held_lease;       /* with which it was elected */
    int64_t read_ms, led_ms;
    struct why etcd_failure; /* of the last read; empty if it succeeded */
    struct why problem;      /* why it cannot lead; empty if it can */
    bool has_data, is_removed;
    struct replica_point point; /* of a standby's database */
    char *authority;
    bool is_authority_new;
    char successor[ETCD_NAME_MAX + 1];
    struct survey survey;
    struct control_names stored_members; /* SHARED_MEMBERS; the main thread's after the election */
};

void *follower_run(void *member);
/* One round of follower_run. Returns the time until the next. */
int follower_step(struct member *m);
/* Takes over the survey, and selects the etcd cluster that it suggests. */
void member_take_survey(struct member *m, const struct survey *survey);
/* The lock is held. Whether the last read of etcd is recent. */
bool member_has_etcd(struct member *m);
/* Copies the point and SHARED_AUTHORITY from the replica for the main thread. */
void follower_note_data(struct member *m);

#endif
