/* space_guard - stops the writes to sparse volumes before the node's disk is full (space.h), and resumes them
 * when there is room. It does so through each volume's limit file (limit.h).
 *
 * The checks run on a thread of their own, so neither a busy loop delays them nor a hanging disk the loop.
 * The functions are for the agent's loop. */
#ifndef KLAMM_AGENT_VOLUME_SPACE_GUARD_H
#define KLAMM_AGENT_VOLUME_SPACE_GUARD_H

#include <stdbool.h>

#include "common/loop.h"

struct space_guard;

/* `changed` runs on the loop after writes were stopped or resumed. The guard lives until the process ends. */
struct space_guard *space_guard_new(struct loop *loop, const char *data_dir, void (*changed)(void *ctx),
                                    void *ctx);

/* In these three, `g` may be NULL, and `dir` is a process's directory. */

/* Guards the mounted volume in `dir`. Does nothing if it is guarded already or has no file `image_name`. */
void space_guard_add(struct space_guard *g, const char *dir, const char *image_name);
/* Call it before unmounting: waits until the thread has left the volume. */
void space_guard_remove(struct space_guard *g, const char *dir);
bool space_guard_has_stopped(struct space_guard *g, const char *dir);

#endif
