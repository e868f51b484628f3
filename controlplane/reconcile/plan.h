/* plan - an update of a running cluster: which of its processes it touches, and how far it is. Pure.
 *
 * What an operation still has to do is not written down: it is what the cluster's processes are not yet.
 * A process is touched by giving it a newer revision (and, when it is to be restarted, a newer restart),
 * so a klammd that dies anywhere goes on with the first process that is older than the operation.
 *
 *   R1  one process at a time: the next one only when all others are seen running
 *   R2  brokers first, by id; then controllers; but before all others the one that is away
 *   R3  seen running means caught up: an agent says so when its broker is in sync with every partition
 *       that it has a replica of, and it stops a broker only while that leaves every partition with all
 *       its other replicas in sync (agent/watch/sync.h). So R1 waits for full ISR between any two.
 *   R4  a broker's volume goes only when nothing can be on it any more: an agent has seen that it holds
 *       nothing (rebalance DONE); then its process is stopped, else it would register again; then the
 *       cluster forgets it, after which nothing is placed on it; and an agent has looked once more since.
 *       What has come to be there in between brings it back, with its volume, and it is drained again
 *   R5  what was restarted for something new must take requests as its neighbours send them before the next
 *       one goes: one that runs and is in sync as a follower may still be of no use as a leader
 *   R6  what is undone shall end: what has failed, or has not come up with the update, is restarted
 *       without waiting for others, and what cannot be stopped in order because others wait for it
 *       is stopped all the same, once (plan_to_force). What has come up waits as in R1, also while
 *       it is not seen running: its agent may only have begun anew
 *   R7  what an update brings is told of a process from when it is touched. An agent that asks late
 *       for an older revision is told what was before: an undo would not put it back there
 *
 * operation->plan:
 *   steps       [names]  of all steps, in order; operation->step is the one under way
 *   how         "restart": by a restart; "apply": by telling the agent; absent: no process is touched
 *   since       a process whose restart (how apply: revision) is not older is touched already
 *   brokers     [ids] that are touched; absent: all
 *   controllers true: they are touched as well; [ids]: these of them
 *   count       how many brokers the cluster shall have; absent: those that it has. When one that was added
 *               does not start, all that were added are removed again
 *   fill        true: brokers that were added get their share of what there is before the end
 *   remove      [ids] of brokers that go: they are drained, then stopped, then the cluster forgets them,
 *               then their volumes go, then klammd forgets them
 *   mustBeEmpty true: they are not drained, and the operation fails if they hold a replica
 *   rate        bytes a second that each broker may copy for that; absent: by headroom
 *   wish        the rebalance that was asked for to fill or drain; absent: not yet
 *   farewell    the one that makes the cluster forget the removed; absent: not yet
 *   returns     how often they came back because something was on them; `returned`: what, the last time.
 *               After PLAN_RETURNS_MAX times they stay
 *   release     of Apache Kafka: when all processes are touched, the cluster's features become its
 *   raise       the wish for that; absent: not yet
 *   encrypt     true: the volume of each process is converted when it is touched, and must then be reported
 *               as encrypted (api/agent/encryption.h)
 *   undo        members of the cluster's spec as they were: put back when a process does not come up
 *   oneWay      true: no rollback once every broker has the update. Clients can then enable tiered storage on
 *               a topic, and a broker without the object store could no longer register
 *   undoing     {code, message}: that has happened, and is why the operation fails in the end
 *   hurt        [ids] of what had not come up with the update by then; absent (an older klammd's):
 *               any may be
 *   forced      [ids] of what was stopped out of order for that
 *   drainNode   the state of a node drain, which takes its own steps (controlplane/fleet/drain/move.h)
 *   cancel      true: somebody wants the operation to end */
#ifndef KLAMM_CONTROLPLANE_RECONCILE_PLAN_H
#define KLAMM_CONTROLPLANE_RECONCILE_PLAN_H

#include "controlplane/store/store.h"

#define PLAN_DRAIN "drainNode"
#define PLAN_ONE_WAY "oneWay"
#define PLAN_EMPTY "mustBeEmpty"

enum plan_action {
    PLAN_WAIT,
    PLAN_ADD,    /* brokers are missing that the cluster shall have */
    PLAN_TOUCH,  /* `process` is next */
    PLAN_FAILED, /* `process` was touched and does not come up */
    PLAN_PROVE,  /* `process` was touched and runs: see whether it takes requests */
    PLAN_MOVE,   /* ask for the rebalance that fills or drains */
    PLAN_STOP,   /* those of `remove` hold nothing: want them stopped */
    PLAN_FORGET, /* they are: ask for the cluster to forget them */
    PLAN_RETURN, /* something is on them after all: want them to run again, and drained again */
    PLAN_REMOVE, /* they are forgotten: want them gone */
    PLAN_RAISE,  /* ask for the features of `release` */
    PLAN_CANNOT, /* brokers cannot be drained, or features not be raised: the wish says why */
    PLAN_DONE,
};

struct plan_next {
    enum plan_action action;
    const struct process *process;
};

struct plan_next plan_next(const struct cluster *c, const struct operation *o);

/* The operation touches processes, by `how`, with revisions from `since` on. */
void plan_touch(struct operation *o, const char *how, int64_t since);
bool plan_restarts(const struct operation *o);
bool plan_encrypts(const struct operation *o);
/* Whether the id is in a list of ids; one that is NULL has none. */
bool plan_names(const json_t *ids, int32_t node_id);
/* How a process that shall not run is seen in the end. */
enum process_seen plan_rests_as(const struct process *p);
/* Whether `p` is one of those that the operation removes. */
bool plan_removes(const struct operation *o, const struct process *p);
/* Whether the operation touches `p`, and whether it has. */
bool plan_covers(const struct operation *o, const struct process *p);
bool plan_has_touched(const struct operation *o, const struct process *p);

/* The spec as `p` has it by its revision (R7). `o`: what is under way, or NULL. The result borrows from the
 * cluster's spec and from the plan. */
struct cluster_spec plan_get_spec(const struct operation *o, const struct process *p);
/* Whether a `oneWay` update has reached every broker. */
bool plan_is_irreversible(const struct cluster *c, const struct operation *o);
/* Whether it was begun to put back what the operation did. */
bool plan_is_undone(const struct operation *o);
/* Of an operation that is undone and does not get on: what is to be stopped out of order; NULL: nothing. */
const struct process *plan_to_force(const struct cluster *c, const struct operation *o);
/* As many requests in vain, and it is of no use. */
enum { PLAN_PROOFS_MAX = 3 };

/* The name of the step that touches `p`; the caller frees. */
char *plan_step(const struct operation *o, const struct process *p);
/* Whether they have come back so often that they are to stay. */
enum { PLAN_RETURNS_MAX = 5 };
bool plan_gives_up(const struct operation *o);

/* Steps of brokers that come and go. */
#define PLAN_STEP_LAUNCH "LAUNCH_BROKERS"
#define PLAN_STEP_FILL "REBALANCE_PARTITIONS"
#define PLAN_STEP_DRAIN "DRAIN_BROKERS"
#define PLAN_STEP_REMOVE "REMOVE_BROKERS"
/* Steps of a newer version: all that touch processes, and the one that raises the features. */
#define PLAN_STEP_BINARIES "UPDATE_APACHE_KAFKA_BINARIES"
#define PLAN_STEP_FINALIZE "FINALIZE_UPDATE"
/* All steps of an operation on `c`, a new list: INITIALIZE_UPDATE, one a process, FINALIZE_UPDATE. */
json_t *plan_steps(const struct cluster *c, const struct operation *o);

/* The rest of the plan puts back what it has done so far, by newer revisions than `since`. `failed`: why. */
void plan_undo(const struct cluster *c, struct operation *o, int64_t since, const char *code,
               const char *message);

#endif
