/* parts - what there is to look at on a node, a function each: they block, and add what they find.
 *
 * Each has a thread of its own (examine.c) that nobody waits for when it hangs. */
#ifndef KLAMM_AGENT_DOCTOR_PARTS_H
#define KLAMM_AGENT_DOCTOR_PARTS_H

#include "agent/doctor/examine.h"
#include "api/agent/messages.h"

struct look {
    struct examined of;
    const char *subject; /* "node b" */
    json_t *findings;    /* of this part alone */
};

/* names.c: clients' names of brokers. */
void look_at_names(struct look *l);
/* reach.c: processes of other nodes. */
void look_at_others(struct look *l);
/* machine.c: limits, memory, networks, the agent's certificate and capabilities. */
void look_at_machine(struct look *l);
/* processes.c: ports that somebody else has, programs that were replaced, certificates. */
void look_at_processes(struct look *l);
/* replicas.c: damaged and offline replicas of the running process in `dir`. */
void look_at_replicas(struct look *l, const char *dir, pid_t pid, const char *subject);
/* volumes.c: whether the volume of a process that is not running is locked. */
void look_at_volume(struct look *l, const char *dir, const struct wanted_process *w, const char *subject);
/* partitions.c: those of the clusters that this node is asked for. */
void look_at_partitions(struct look *l);
/* overrides.c: security settings that clients have changed on the node's brokers. */
void look_at_overrides(struct look *l);
/* object_store.c: whether the object stores of the node's brokers work from here. */
void look_at_object_stores(struct look *l);
/* klammd.c: whether klammd is reached, by its certificate and its clock. */
void look_at_klammd(struct look *l);
/* answers.c: whether what runs here answers. */
void look_at_answers(struct look *l);

/* "broker 1 of orders on node b"; the caller frees. */
char *look_subject(const struct look *l, const struct wanted_process *w);
/* Where its files are; the caller frees. */
char *look_dir(const struct look *l, const struct wanted_process *w);

#endif
