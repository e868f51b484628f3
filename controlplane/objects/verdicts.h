/* verdicts - runs checks of restore points (points.h) in the background, and remembers their results.
 *
 * A verdict stays fresh for ten times as long as its check took, between one second and ten minutes. Checks
 * that are quick are thus repeated for each call, and polling cannot keep the store busy. A verdict on a
 * transient point lasts at most five seconds. A failed check has the verdict {error}. A query with a
 * RESTORE_CHECK_TOKEN is a check of its own, whose verdict also replaces that of the query without it.
 *
 * Owned by klammd's event loop. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_VERDICTS_H
#define KLAMM_CONTROLPLANE_OBJECTS_VERDICTS_H

#include <jansson.h>

#include "controlplane/config/config.h"

struct event_base;
struct verdict_wait;
struct verdicts;

/* `config` is borrowed. Returns NULL if the threads cannot be started. */
struct verdicts *verdicts_new(struct event_base *base, const struct config *config);
/* Ends all checks and waits. Later calls find no verdict. Accepts NULL. */
void verdicts_close(struct verdicts *all);
/* Accepts NULL, and returns NULL. */
struct verdicts *verdicts_free(struct verdicts *all);

/* Returns a verdict that is borrowed until the next turn of the loop, or NULL. */
const json_t *verdicts_find(const struct verdicts *all, const json_t *query, bool must_be_fresh);
bool verdicts_is_checking(const struct verdicts *all, const json_t *query);
/* Does nothing if that check is running, or if too many are. `key` is the data key, or NULL. */
void verdicts_start(struct verdicts *all, const json_t *query, const uint8_t *key);

/* Calls `done` once, from the loop, when none of the `queries` is being checked, or after ten seconds. */
struct verdict_wait *verdicts_wait(struct verdicts *all, const json_t *queries, void (*done)(void *ctx),
                                   void *ctx);
/* `done` will not be called. */
void verdicts_cancel_wait(struct verdict_wait *w);

#endif
