/* process_host - the address at which a process listens: its own, or its node's (relocation.h). */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_HOST_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_HOST_H

#include "agent/supervise/engine.h"
#include "agent/supervise/relocation.h"

struct process;

struct process_host {
    char launched[ENGINE_HOST_BYTES]; /* of the last launch; "": there was none */
    bool is_waiting;                  /* the launch is waiting for the node to have the wanted address */
};

/* Adds the process's own address to the node. If it uses the node's address, removes what an earlier release
 * has added for it. */
err_t process_host_hold(struct process *p, struct why *reterr);
/* The same before a launch. ERR_AGAIN: the node does not have the address. */
err_t process_host_prepare(struct process *p, struct why *reterr);
/* Adds a running process's own address again if it was removed, as by a restart of the network.
 * A failure is not logged, because the periodic process_host_hold reports it. */
void process_host_restore(const struct process *p);

/* Takes the node's new address, with the properties that contain it, from a desired state of the same
 * revision. Returns whether it did. */
bool process_host_take(struct process *p, struct wanted_process *w);
enum relocation_action process_host_decide(const struct process *p);
/* Whether the process was launched at an address that the node does not have now. */
bool process_host_is_missing(const struct process *p);

/* Adds `servesAt` (api/agent/messages.h). */
void process_host_report(const struct process *p, json_t *seen);

#endif
