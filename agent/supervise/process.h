/* process - the shell around supervise: one wanted process, its directory, pidfd, timer and probe.
 *
 *   <agent's data>/processes/<cluster uuid>/<broker-1>/
 *     wanted.json         what klammd wanted last; written before anything is done about it
 *     server.properties   rendered at every launch
 *     volume.json         whose volume it is (agent/volume/marker.h)
 *     lock, pid           spawn.h
 *     cgroup              cgroup.h
 *     address             agent/network/addresses.h
 *     files/, applied     handed.h, access.h
 *     log.txt, log.1.txt  journal.h
 *     data/               log.dirs: formatted when it holds meta.properties
 *   <agent's data>/trash/ what a tombstone has removed, until it is deleted
 *
 * isolation.h says which of these files the process can read and write.
 *
 * Owned by the agent's loop. */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_H

#include "agent/network/firewall.h"
#include "agent/supervise/cgroup.h"
#include "agent/supervise/isolation.h"
#include "agent/volume/space_guard.h"
#include "agent/volume/volume.h"
#include "api/agent/messages.h"
#include "api/kafka/security.h"
#include "common/list.h"
#include "common/loop.h"

struct process;

struct process_options {
    struct loop *loop;
    const struct volumes *volumes;
    struct space_guard *space_guard; /* may be NULL */
    const struct cgroups *cgroups;
    struct firewall *firewall; /* may be NULL */
    const char *broker_program;
    struct isolation isolation; /* zero: off */
    const char *interface; /* for addresses of their own (agent/network/addresses.h); NULL: found */
    const char *node_address; /* the node's current one, "" or NULL if unknown; changes in place */
    bool is_node_address_superseded; /* agent/network/address_choice.h */
    void (*changed)(void *ctx); /* what is seen of some process changed */
    void *ctx;
};

/* `w` is moved. Takes up what is there (adopts, formats, launches) on the loop's next turn. `o` is
 * kept. */
err_t process_new(const struct process_options *o, struct wanted_process *w, struct process **ret,
                  struct why *reterr);
/* Forgets it: a running process runs on. NULL is fine. */
struct process *process_free(struct process *p);

/* A newer wish, moved when it is newer than the one held; older or equal ones are dropped. */
void process_want(struct process *p, struct wanted_process *w);
/* Uses the key that its volume is waiting for, if it is among the `keys` of a poll response. */
void process_take_key(struct process *p, const json_t *keys);
/* Checks the node's addresses: adds the process's own again if it is gone, or acts as relocation.h says. */
void process_follow_address(struct process *p);
void process_shutdown(struct process *p);
/* Right after process_new: postpones the launch of a process that has access files, which may be outdated,
 * until this is called with false or klammd sends its desired state. A running process is adopted at once. */
void process_hold(struct process *p, bool hold);

/* Opens the data directory of a controller that is stopped at `revision`, after creating or mounting its
 * volume. The caller closes the descriptor before it returns to the loop. */
err_t process_open_data(struct process *p, int64_t revision, int *ret_dir, struct why *reterr);

const char *process_id(const struct process *p);
/* Where it listens, and how it is spoken to; the text lives until the next process_want. */
const char *process_address(const struct process *p, uint16_t *ret_port,
                            const struct kf_security **ret_security);
/* How the nodes of its cluster are spoken to by somebody who outlives it: the caller's. NULL: it is of
 * another cluster than `cluster_id`, which may be NULL for its own. */
struct kf_security *process_cluster_security(const struct process *p, const char *cluster_id);
/* Whether the agent adds this address to the node for it. */
bool process_owns_address(const struct process *p, const char *address);
bool process_is_controller(const struct process *p);
/* The caller owns `ret` (seen_done). */
void process_seen(const struct process *p, struct seen_process *ret);
/* Adds to that, as it is reported, what a klammd needs that does not know the process, and the process's
 * isolation (api/agent/isolation.h). */
void process_tell_place(const struct process *p, json_t *seen);
/* Adds the members of api/agent/replicas.h. Each event added is subtracted from `event_budget`. */
void process_report_replicas(const struct process *p, json_t *seen, size_t *event_budget);
/* Takes `replicas` of the answer to a poll, which may be NULL. */
void process_want_replicas(struct process *p, const json_t *replicas);
/* Whether it reads the node's journal of IAM identities. */
bool process_shares_identities(const struct process *p);
bool process_is_gone(const struct process *p);
/* It is gone, and `w`, newer than its tombstone, wants it to be: with a new volume, as a new process. */
bool process_is_wanted_anew(const struct process *p, const struct wanted_process *w);
/* Nothing of it runs: after a shutdown. */
bool process_is_down(const struct process *p);

/* Applies `objectKeys` and `superseded` of a poll response (api/agent/objects.h). */
void process_take_objects(struct process *p, const json_t *response);

#endif
