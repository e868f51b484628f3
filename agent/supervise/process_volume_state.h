/* Helpers that the files process_volume*.c share. */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_STATE_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_STATE_H

#include "agent/supervise/process_internal.h"

struct volume_owner process_volume_get_owner(const struct process *p);
/* Refreshes `exists` and `marker`; call it after anything that may have changed the marker. */
err_t process_volume_read_marker(struct process *p, struct why *reterr);
/* The driver for new encrypted storage. ERR_UNSUPPORTED: this node cannot encrypt. ERR_NO_SPACE: not now. */
err_t process_volume_choose_driver(const struct process *p, enum volume_driver *ret, struct why *reterr);
/* Counts a failure and sets `retry_ms`. */
void process_volume_back_off(struct process *p);
/* Whether a conversion is wanted that has neither switched volumes nor failed. */
bool process_volume_is_converting(const struct process *p);

#endif
