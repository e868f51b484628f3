/* member_private - what the main thread (member.c) and the member's thread (follower.c) share. */
#ifndef KLAMM_CONTROLPLANE_HA_MEMBER_PRIVATE_H
#define KLAMM_CONTROLPLANE_HA_MEMBER_PRIVATE_H

#include <pthread.h>

#include "controlplane/ha/journal.h"
#include "controlplane/ha/lease.h"
#include "controlplane/ha/member.h"

struct member {
    const struct config *config;
    struct lease *lease;
    int event_fd;
    atomic_bool stop;
    pthread_t follower, monitor;
    bool has_follower, has_monitor;

    /* The main thread's. */
    struct journal commits;

    /* The follower's. */
    struct journal journal;
    struct replica *replica; /* NULL once elected */
    struct control_member self;
    struct journal_checkpoint checkpoint;
    int64_t announced_ms, checkpoint_failed_ms;

    pthread_mutex_t lock; /* guards the rest */
    enum member_role role;
    struct control control;
    struct control_head head; /* the leader's; the main thread's after the election */
    int64_t held_lease;       /* with which it was elected */
    int64_t read_ms, led_ms;
    struct why etcd_failure; /* of the last read; empty if it succeeded */
    struct why problem;      /* why it cannot lead; empty if it can */
    bool has_data;
    char *authority;
    bool is_authority_new;
    char successor[ETCD_NAME_MAX + 1];
    json_t *endpoints; /* etcd_describe_endpoints; NULL: not known yet */
};

void *follower_run(void *member);
/* Copies SHARED_AUTHORITY from the replica for the main thread. */
void follower_note_data(struct member *m);

#endif
