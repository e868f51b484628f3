/* cgroup_process - keeps the I/O limit of a supervised broker equal to its provisioned throughput. */
#ifndef KLAMM_AGENT_SUPERVISE_CGROUP_PROCESS_H
#define KLAMM_AGENT_SUPERVISE_CGROUP_PROCESS_H

struct process;
struct wanted_process;

/* Applies the wanted limit to the process p->pid, which must be running, and stores the result in
 * p->throughput. A broker keeps running if this fails; klammd then reports the problem. */
void process_limit_throughput(struct process *p);
/* The same, if the process is running and does not have the wanted limit. */
void process_update_throughput(struct process *p);
/* Takes the limit of `w` if it has the current revision. The two differ after a cancelled update, or if an
 * agent of an earlier release has stored the revision. */
void process_want_throughput(struct process *p, const struct wanted_process *w);

#endif
