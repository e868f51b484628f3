/* process_volume_convert - drives the conversion of a process's volume to an encrypted one.
 *
 *   idle --key--> copying --> ready --the process has stopped--> finishing --switch--> deleting --> idle
 *
 * The process runs on the old volume in the first three phases, and is launched there again if it ends before
 * the copy is ready. It cannot be launched while the copy is being finished. Only the marker survives the
 * agent: before the switch, the next agent starts at `idle` and finds most of the copy done. A failure before
 * the switch deletes the copy. Private to process_volume.c. */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_CONVERT_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_CONVERT_H

#include "agent/supervise/process_internal.h"

/* Takes the next step, if one is due. */
void convert_advance(struct process *p);
/* Opens the target with this key and starts copying. ERR_FORBIDDEN: the key is wrong. */
err_t convert_take_key(struct process *p, const uint8_t *key, struct why *reterr);
/* Call it with the old volume mounted. Returns true if the launch must wait for the final copy. */
bool convert_delays_launch(struct process *p);
/* Stops the thread and returns to `idle`. The copy stays. */
void convert_pause(struct process *p);
/* Whether the old data of a finished conversion is still on the disk. */
bool convert_has_old_data(const struct process *p);

#endif
