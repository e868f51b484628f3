/* firewall - enforces the node's policy (api/agent/firewall.h) in an nftables table of this agent.
 *
 * The policy is stored in <data directory>/firewall.json, so it applies again after a reboot, without klammd.
 * The table's name is derived from the node's name and the path of the data directory, because containers can
 * share both a network namespace and that path. The table stays when the agent exits, and is restored when
 * something else changes it. An agent that has never had a policy with a process in it does not run nft.
 *
 * Owned by the agent's loop, which waits while nft runs. */
#ifndef KLAMM_AGENT_NETWORK_FIREWALL_H
#define KLAMM_AGENT_NETWORK_FIREWALL_H

#include <jansson.h>

#include "common/loop.h"

struct firewall;

struct firewall_options {
    struct loop *loop;
    const char *data_dir, *node_name;
    bool (*is_active)(void *ctx, const char *id); /* whether the agent runs, or will restart, the process */
    void (*changed)(void *ctx);                   /* the result of firewall_report has changed */
    void *ctx;
};

/* Applies the stored policy. A failure is reported and retried. */
struct firewall *firewall_new(const struct firewall_options *o);
/* With `remove_table`, for when no process runs any more, deletes the table and keeps the stored policy. */
void firewall_free(struct firewall *f, bool remove_table);

/* Stores and applies `firewall` of the answer to a poll. NULL removes the policy and the table. */
void firewall_want(struct firewall *f, const json_t *policy);

/* Fails if the process must not start because its rules are not in force. */
err_t firewall_check_launch(struct firewall *f, const char *id, struct why *reterr);

/* Returns a new object, the member `firewall` of a report. */
json_t *firewall_report(const struct firewall *f);

#endif
