/* throughput - the storage throughput that nodes offer, and whether brokers are limited to theirs.
 *
 * A node offers what its agent declares, provided that the agent can enforce limits. Otherwise it offers
 * none. The declaration is stored as the resource "node-throughput/NAME". */
#ifndef KLAMM_CONTROLPLANE_FLEET_CAPACITY_THROUGHPUT_H
#define KLAMM_CONTROLPLANE_FLEET_CAPACITY_THROUGHPUT_H

#include "api/agent/throughput.h"
#include "controlplane/store/store.h"

/* Stores what a node's agent has reported, if it differs; `ret_changed` is then set. An error means that the
 * store is broken. */
err_t capacity_store_throughput(struct store *s, const struct node *n, const struct throughput *t,
                                bool *ret_changed, struct why *reterr);
/* The MiB/s that a node offers. If that is 0, `ret_reason` explains why, until the store changes. */
int64_t capacity_offered_throughput(struct store *s, const struct node *n, const char **ret_reason);

/* Fails if the agent of one of the cluster's brokers has reported that it cannot limit that broker. */
err_t capacity_can_limit_brokers(const struct cluster *c, struct why *reterr);

enum throughput_state {
    THROUGHPUT_OFF, /* nothing is provisioned, and no limit is known to be in force */
    THROUGHPUT_UNKNOWN,
    THROUGHPUT_ENFORCED,
    THROUGHPUT_PARTIAL,
    THROUGHPUT_NOT_ENFORCED,
};
/* Compares a broker's last report with its cluster's setting. `ret_reason` is NULL for OFF and ENFORCED. */
enum throughput_state capacity_throughput_state(const struct process *p, bool connected,
                                                const char **ret_reason);

#endif
