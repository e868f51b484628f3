/* firewalls - delivers firewall policies (policy.h) to the agents, and records what they report.
 *
 * The digest of each node's policy is stored. When it changes, the node gets a new revision, so that its
 * agent's poll is answered at once, even after a lost answer or a restart of klammd. */
#ifndef KLAMM_CONTROLPLANE_FLEET_FIREWALL_FIREWALLS_H
#define KLAMM_CONTROLPLANE_FLEET_FIREWALL_FIREWALLS_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

/* A cache of the policies. The zero struct is empty. */
struct firewalls {
    json_t *policies;
    int64_t inputs[4];  /* counters of the store from which `policies` was resolved */
    bool is_published;  /* the stored digests match `policies` */
    bool has_started;   /* firewalls_publish has run */
};

void firewalls_done(struct firewalls *f);

/* Stores the digests that have changed. With enforcement on, the first call gives every node a new revision,
 * so that its agent reports at once. An error means that the store is broken. */
err_t firewalls_publish(struct firewalls *f, struct store *s, const struct config *config,
                        struct why *reterr);

/* Returns the node's policy, whether or not enforcement is on. It is borrowed until the store changes. */
json_t *firewalls_find_policy(struct firewalls *f, struct store *s, const struct config *config,
                              const struct node *n);

/* Records the member `firewall` and the addresses of a report. `peer`, the address that the report came from,
 * is used for an agent that reports none. Sets `ret_changed` if the policies may have changed. An error means
 * that the store is broken. */
err_t firewalls_take_report(struct store *s, struct node *n, const json_t *report, const char *peer,
                            bool *ret_changed, struct why *reterr);

enum firewall_state { /* best first */
    FIREWALL_OFF,
    FIREWALL_ENFORCED,
    FIREWALL_PENDING,      /* the agent has not confirmed the current policy yet */
    FIREWALL_UNKNOWN,      /* the agent is disconnected, or has not reported yet */
    FIREWALL_NOT_ENFORCED,
};

/* `ret_reason` is "" for FIREWALL_ENFORCED; it is static or borrowed from `n`. */
enum firewall_state firewalls_judge_node(struct store *s, const struct config *config, const struct node *n,
                                         bool is_connected, const char **ret_reason);
const char *firewalls_name_state(enum firewall_state state);

#endif
