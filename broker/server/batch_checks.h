/* batch_checks - runs client_batch_check on other threads for batches that would occupy the reactor too long.
 *
 * Checks start in the order of arrival, a limited number at a time, which bounds the memory for decompressed
 * records. Batches that decompress to more than 64 MiB take turns.
 * Checks have threads of their own, so that they do not delay writes.
 * A check works on its own copies, so its request and its topic may go away meanwhile.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_SERVER_BATCH_CHECKS_H
#define KLAMM_BROKER_SERVER_BATCH_CHECKS_H

#include "broker/replica/client_batch.h"
#include "common/loop.h"

struct batch_checks;
struct batch_check;
struct jobs;

/* One check runs at a time until batch_checks_set_limit. */
struct batch_checks *batch_checks_new(struct loop *loop);
void batch_checks_set_limit(struct batch_checks *all, unsigned n);
const struct jobs *batch_checks_get_jobs(const struct batch_checks *all);
/* After every check has been freed. Waits for those that still run. NULL is fine; returns NULL. */
struct batch_checks *batch_checks_free(struct batch_checks *all);

/* Calls `done(arg)` in a later turn, unless the check has been freed. `at->inline_bytes` does not apply. */
struct batch_check *batch_check_begin(struct batch_checks *all, struct slice records,
                                      const struct client_batch_place *at, void (*done)(void *arg),
                                      void *arg);
/* After `done`. Everything it points to belongs to the check. */
const struct client_batch *batch_check_result(const struct batch_check *c);
/* After `done`: how long it occupied its thread. */
int64_t batch_check_duration_ns(const struct batch_check *c);
/* At any time. NULL is fine; returns NULL. */
struct batch_check *batch_check_free(struct batch_check *c);

#endif
