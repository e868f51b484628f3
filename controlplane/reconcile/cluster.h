/* cluster - the reconciler of clusters: wanted against seen gives one next action. Pure.
 *
 *   CREATING --place--> processes wanted --all running--> ACTIVE
 *       |  `-- a process failed for good, no place or not running in time --> FAILED
 *   ACTIVE --a node was removed--> HEALING: its processes placed anew --all running--> ACTIVE
 *   ACTIVE --an update was asked for--> UPDATING, REBOOTING_BROKER: its plan (plan.h) --done--> ACTIVE
 *   ACTIVE --klammd's store is an old backup--> what runs with anything newer restarts, one by one
 *   ACTIVE --a node has a new address--> what still serves at the previous one restarts, one by one
 *   any --DeleteCluster--> DELETING --tombstones--> all gone --> forgotten
 *
 * Level-triggered: events only wake it, so a lost, late or doubled report changes nothing but when.
 * Nothing is destroyed but by reconcile's own tombstone of a DELETING cluster, and of a broker that holds
 * nothing and that an update removes. An agent that is away is waited for, and the cluster's state says so.
 *
 * Every step of an update has a bound, measured from the last progress (progress.h). Beyond it the update is
 * undone; where there is nothing to be put back, or that does not get on either, the operation ends as it is.
 * So it does when its user cancels it. A deletion and what heals wait for ever: there is no way back.
 *
 * A broker that is placed anew begins with an empty disk and catches up from its leaders. A controller
 * does so while all others of its cluster run: with one of them away as well, it could help to elect one
 * that has not seen everything. */
#ifndef KLAMM_CONTROLPLANE_RECONCILE_CLUSTER_H
#define KLAMM_CONTROLPLANE_RECONCILE_CLUSTER_H

#include "controlplane/store/store.h"

#define RECONCILE_WAITING "WaitingForAgent"

enum {
    RECONCILE_PLACE_MS_MAX = 120000,  /* from CreateCluster to a place for each process */
    /* Without progress, until a creation fails or an update is taken back. */
    RECONCILE_LAUNCH_MS_MAX = 600000, /* while a process starts without a word, or partitions move */
    RECONCILE_AWAY_MS_MAX = 1200000,  /* while an agent is away: its node may be given up before that */
    RECONCILE_QUIET_MS_MAX = 120000,  /* else */
    RECONCILE_UNDO_MS_MAX = 30000,    /* else, while something is undone that can be forced */
    RECONCILE_SILENT_MS = 10000,      /* an agent that long away is worth a word */
};

enum reconcile_action {
    RECONCILE_NOTHING,
    RECONCILE_PLACE,     /* place the processes and want them running */
    RECONCILE_ACTIVATE,  /* CREATING, HEALING -> ACTIVE */
    RECONCILE_FAIL,      /* CREATING -> FAILED, because of `process` */
    RECONCILE_TOMBSTONE, /* want every process gone */
    RECONCILE_FORGET,    /* all are gone: remove the cluster */
    RECONCILE_HEAL,      /* ACTIVE -> HEALING, because the node of `process` was removed */
    RECONCILE_REPLACE,   /* place `process`, whose node was removed, on another node */
    RECONCILE_WRITE_OFF, /* `process` shall not run and its node was removed: count it as gone, or stopped */
    RECONCILE_SAY,       /* state code RECONCILE_WAITING, for the agent of `process` */
    RECONCILE_UNSAY,     /* that is over */
    RECONCILE_ADD,       /* place the brokers that the cluster shall have and has not */
    RECONCILE_TOUCH,     /* the update's next process is `process` */
    RECONCILE_TELL,      /* the cluster's state says what the agent of `process` waits for */
    RECONCILE_PROVE,     /* see whether `process` takes requests; act_on alone takes it for granted */
    RECONCILE_UNDO,      /* the update failed (`cause`), at `process` if any: put back what it has changed */
    RECONCILE_ABORT,     /* it failed, and nothing is to be put back: -> ACTIVE */
    RECONCILE_FORCE,     /* `process` shall be stopped though others wait for it; it is launched again then */
    RECONCILE_UNWISH,    /* what moves for the update is cancelled */
    RECONCILE_STAY,      /* brokers that were to be removed stay: they run again, and are filled as before */
    RECONCILE_MOVE,      /* the update needs partitions moved: ask for it */
    RECONCILE_STOP,      /* the brokers that the update removes hold nothing: want them stopped */
    RECONCILE_DEREGISTER, /* they are: the cluster shall forget them */
    RECONCILE_RETURN,    /* something is on them after all: want them to run and drained again */
    RECONCILE_REMOVE,    /* they are forgotten, and nothing can be on them: want them gone */
    RECONCILE_RAISE,     /* all run the update's version: ask for its features */
    RECONCILE_GIVE_UP,   /* brokers cannot be drained, and stay, or features not be raised: -> ACTIVE */
    RECONCILE_FINISH,    /* the update is done, or undone: -> ACTIVE */
    RECONCILE_RESTART,   /* `process` is `ahead` of an old backup, or is to follow its node's address */
};

/* What the reconciler sees beside the cluster. All times are of the monotonic clock. */
struct reconcile_view {
    int64_t now_ms;
    int64_t since_ms; /* klammd's start: what was not heard while it was down counts against nobody */
    /* Since when the agent of a node has not been connected; 0: it is. */
    int64_t (*silent_since_ms)(void *ctx, const char *host);
    /* True of a node that was removed: of its processes nobody will ever report. */
    bool (*removed)(void *ctx, const char *host);
    void *ctx;
    const struct operation *operation; /* the one under way of a cluster that is updated */
};

enum reconcile_cause {
    CAUSE_FAILED,    /* the process does not run, or takes no requests */
    CAUSE_QUIET,     /* nothing has come further for `quiet_ms` */
    CAUSE_CANCELLED,
};

struct reconcile_next {
    enum reconcile_action action;
    const struct process *process; /* which; NULL: none, or of UNDO and ABORT: no single one */
    int64_t again_ms;              /* with NOTHING: look again after so long, 0 when an event will tell */
    enum reconcile_cause cause;    /* of FAIL, UNDO and ABORT */
    int64_t quiet_ms;              /* since the last progress */
};

/* After progress_look of the same moment. */
struct reconcile_next reconcile_cluster(const struct cluster *c, const struct reconcile_view *v);

/* Whether a report about a process may change what is stored of it: it must answer the newest
 * revision wanted, and nothing comes back from gone. */
bool reconcile_accepts(const struct process *p, int64_t revision, enum process_seen seen);

#endif
