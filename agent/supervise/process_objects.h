/* process_objects - keeps a supervised process's access to the object store up to date. */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_OBJECTS_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_OBJECTS_H

#include "agent/supervise/store_access.h"

struct process;

struct process_objects {
    char key[STORE_KEY_DIGITS + 1];
    bool has_key;
    bool is_waiting; /* a launch is blocked until the key arrives, or the hold of a restore ends */
};

/* For each desired state that klammd sends. Completes `w` with the files that klammd could not read, and
 * applies it if its revision is the current one. */
void process_objects_want(struct process *p, struct wanted_process *w);
/* `keys` is the member objectKeys of a poll response. Returns true if a blocked launch can be repeated. */
bool process_objects_take_key(struct process *p, const json_t *keys);
/* Before a launch. ERR_AGAIN: the key is missing, or a restore holds the process. */
err_t process_objects_prepare(struct process *p, struct why *reterr);
void process_objects_adopt(struct process *p);
/* Explains a wait for the key, or a restore in progress. */
void process_objects_report(const struct process *p, struct seen_process *seen);

#endif
