/* process_volume - the steps of a process's life cycle that concern its volume. Private to process*.c. */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_H

#include <stdbool.h>

#include "common/err.h"

struct process;

/* Part of struct process; initially zero. */
struct process_volume {
    bool limited; /* the volume has the desired size limit */
};

bool process_volume_is_formatted(const struct process *p);
/* Creates or mounts the volume before a launch. */
err_t process_volume_up(struct process *p, struct why *reterr);
/* A running process was found on the volume. */
void process_volume_adopt(struct process *p);
/* Applies the desired size and sets `limited`. Called again periodically after a failure. */
void process_volume_limit(struct process *p);
/* Waits until no other thread of the agent uses the volume, as an unmount requires. */
void process_volume_leave(struct process *p);
/* Unmounts the volume of a stopped process and keeps its data. */
void process_volume_release(struct process *p);
/* Deletes the volume and the process's directory. Call process_volume_leave first. */
err_t process_volume_remove(struct process *p, struct why *reterr);

#endif
