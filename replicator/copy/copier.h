/* copier - copies committed records exactly once (replicator/README.md).
 *
 * It performs no I/O and reads no clock: it sends requests through a transport, and acts only in copier_step.
 *
 *   C1  The target's committed records are the source's committed records before the committed position,
 *       in order and once each, except for records that came from the target and for reported losses.
 *   C2  A transaction commits only if no other process has written to the state topic since this process
 *       last read it.
 *   C3  A process never commits after one with a higher generation has committed. */
#ifndef KLAMM_REPLICATOR_COPY_COPIER_H
#define KLAMM_REPLICATOR_COPY_COPIER_H

#include "replicator/copy/transport.h"
#include "replicator/shared/settings.h"

struct copier;

struct copier_options {
    struct transport *transport; /* kept */
    struct settings *settings;   /* counted */
    void (*wake)(void *ctx);     /* a response has arrived: call copier_step soon */
    void *ctx;
};

struct copier *copier_new(const struct copier_options *o);
/* The transport must not complete any call afterwards. NULL is fine; returns NULL. */
struct copier *copier_free(struct copier *c);

/* `settings` is counted, and has the same id and generation as before. */
void copier_set_settings(struct copier *c, struct settings *settings);
/* Takes `limits` of BOARD_TOPICS (replicator/shared/board.h), which is counted and may be NULL. */
void copier_set_limits(struct copier *c, json_t *limits);

/* Takes `origins` of BOARD_GROUPS, which may be NULL. */
void copier_set_origins(struct copier *c, const json_t *answers);
/* The same for `switchedTopics`. */
void copier_set_switched(struct copier *c, const json_t *topics);
/* Does all that is possible now. Returns the monotonic time at which to call it again at the latest. */
int64_t copier_step(struct copier *c, int64_t now_ms, int64_t wall_ms);

/* Returns a new BOARD_COPY document. */
json_t *copier_report(const struct copier *c);
/* Changes when the report's `verified`, `state` or set of partitions does, or it has a new question. */
uint64_t copier_edition(const struct copier *c);

/* Commits the open transaction and begins no other. */
void copier_stop(struct copier *c);
bool copier_has_stopped(const struct copier *c);

#endif
