/* ruleset - turns a firewall policy (api/agent/firewall.h) into a script for nft. Pure.
 *
 * The rules drop only the first packet of a TCP connection. They need no connection tracking, which would
 * affect all traffic of the machine, and established connections continue after a change. */
#ifndef KLAMM_AGENT_NETWORK_RULESET_H
#define KLAMM_AGENT_NETWORK_RULESET_H

#include "api/agent/firewall.h"
#include "common/buf.h"

/* Whether the policy, which may be NULL, filters any traffic. */
bool ruleset_is_needed(const json_t *policy);

/* Appends one transaction that replaces the rules of the inet table `table`, or that deletes the table if it
 * is not needed. No string of the policy is copied: addresses and ports are printed from parsed values. */
void ruleset_write(const char *table, const json_t *policy, struct buf *ret);

/* Returns a new policy: `next`, plus the processes of `previous` (may be NULL) that `next` omits and for
 * which `is_active` returns true. A klammd that was restored from a backup omits clusters that still run. */
json_t *ruleset_merge(const json_t *previous, const json_t *next,
                      bool (*is_active)(void *ctx, const char *id), void *ctx);

#endif
