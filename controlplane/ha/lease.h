/* lease - keeps one etcd lease alive, on a thread of its own.
 *
 * The lease counts as held until one lease period after the last successful renewal was sent. etcd starts
 * counting later, so the holder always gives up first. */
#ifndef KLAMM_CONTROLPLANE_HA_LEASE_H
#define KLAMM_CONTROLPLANE_HA_LEASE_H

#include "controlplane/etcd/kv.h"

struct lease;

/* Runs on the lease's thread before each renewal, which its error prevents. It must not block. */
typedef err_t (*lease_check_fn)(void *ctx, struct why *reterr);

/* `config` is kept. A lease that is lost is replaced, unless it has been pinned. */
err_t lease_start(const struct etcd_config *config, lease_check_fn check, void *ctx, struct lease **ret,
                  struct why *reterr);
/* Revokes the lease. NULL is accepted. */
struct lease *lease_stop(struct lease *l);

/* The rest is safe from any thread. Returns the lease's ID, or 0 if none is held. */
int64_t lease_get(struct lease *l);
/* Why none is held. */
struct why lease_explain(struct lease *l);
/* Restarts klammd as soon as lease `id` is not held, even if the other threads are blocked. 0 ends that. */
void lease_pin(struct lease *l, int64_t id);

#endif
