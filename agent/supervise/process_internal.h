/* The state that the files process*.c share. */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_INTERNAL_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_INTERNAL_H

#include "agent/supervise/access.h"
#include "agent/supervise/cgroup_process.h"
#include "agent/supervise/exporters.h"
#include "agent/supervise/process.h"
#include "agent/supervise/process_host.h"
#include "agent/supervise/process_objects.h"
#include "agent/supervise/process_volume.h"
#include "agent/supervise/supervise.h"
#include "agent/watch/notice.h"
#include "agent/watch/probe.h"
#include "agent/watch/pulse.h"
#include "agent/watch/replica_watch.h"
#include "agent/watch/sync.h"
#include "agent/watch/usage.h"
#include "agent/watch/view_watch.h"

enum { PROCESS_REASON_BYTES = 400 };

struct process {
    const struct process_options *o;
    struct wanted_process wanted;
    char *dir;
    struct supervise core;
    struct loop_task start;
    struct loop_timer timer, journal;
    struct loop_watch pidfd; /* fd -1: nothing runs */
    pid_t pid;
    int64_t launched; /* what runs was launched for this restart */
    bool addressed;   /* the node has its address */
    bool monitored;   /* it has been told what is wanted of open monitoring */
    bool handed;      /* it has the files that are wanted */
    bool held;        /* process_hold */
    struct process_host host;
    struct process_volume volume;
    struct process_objects objects;
    struct isolation_report isolation; /* of the running process */
    struct throughput throughput; /* of the running process (cgroup_process.h) */
    struct access access;
    struct kf_security *security; /* of what this agent dials */
    char *routes;     /* where that is, if nodes share addresses */
    bool adopted;     /* it was there before this agent: it may serve already */
    struct sync sync; /* under way: it runs, and is to be restarted or catches up */
    struct probe probe;
    struct pulse pulse;
    struct usage usage;
    struct view_watch *view; /* NULL unless it is a broker that is ready */
    struct exporters exporters;
    struct notice notice;
    struct replica_watch *replicas; /* NULL for a controller */
    char reason[PROCESS_REASON_BYTES];
};

/* Its own address, or its node's. */
static inline const char *process_listens_at(const struct process *p)
{
    return p->wanted.host ? p->wanted.host : p->wanted.address;
}

static inline bool process_was_told(const struct process *p)
{
    return p->addressed && p->volume.limited && p->monitored && p->handed;
}

/* What runs was launched for an older restart than is wanted, or its volume is ready to be converted. */
static inline bool process_is_to_restart(const struct process *p)
{
    return p->pidfd.fd >= 0 && process_volume_needs_restart(p) && !p->wanted.gone && !p->wanted.stopped &&
           (p->core.state == SUPERVISE_STARTING || p->core.state == SUPERVISE_RUNNING);
}

/* Prepares the directory, then starts the broker program to format the volume or to serve. Sets p->pid.
 * ERR_BUSY: a process is already running in the directory. */
err_t process_launch(struct process *p, bool format, int *ret_pidfd, struct why *reterr);
/* Takes over the running process p->pid. */
void process_adopt(struct process *p);

#endif
