/* firewalls - delivers firewall policies (policy.h) to the agents, and records what they report.
 *
 * The digest of each node's policy is stored, as `digest` of its DOCUMENT_FIREWALL. When it changes, the node
 * gets a new revision, so that its agent's poll is answered at once, even after a lost answer or a restart of
 * klammd. A policy is resolved only when it is sent, or when one of its inputs has changed. */
#ifndef KLAMM_CONTROLPLANE_FLEET_FIREWALL_FIREWALLS_H
#define KLAMM_CONTROLPLANE_FLEET_FIREWALL_FIREWALLS_H

#include "controlplane/config/config.h"
#include "controlplane/store/store.h"

struct firewalls {
    struct store *store;
    const struct config *config;
    struct policy_resolver *resolver;
    bool has_new_rules, has_new_members; /* since `resolver` was made */
    int64_t task_changes;
    uint64_t epoch; /* counts the changes that can affect any node */
};

/* The arguments are borrowed. */
void firewalls_init(struct firewalls *f, struct store *s, const struct config *config);
void firewalls_done(struct firewalls *f);

/* For each step of a cluster, and after a cluster has been removed. */
void firewalls_look_at_cluster(struct firewalls *f, struct cluster *c);
void firewalls_note_removal(struct firewalls *f);
/* Marks every node after a change of the rules, or of the members of a group that a rule refers to. */
void firewalls_refresh(struct firewalls *f);

/* Stores the digests of these nodes that have changed. An error means that the store is broken. */
err_t firewalls_publish(struct firewalls *f, struct node *const *nodes, size_t n, struct why *reterr);

/* Returns the node's policy as a new object, whether or not enforcement is on. The lists whose names are in
 * `known`, which may be NULL, are null. */
json_t *firewalls_resolve(struct firewalls *f, const struct node *n, const json_t *known);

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
