/* heartbeat - what an agent and klammd exchange while nothing changes on a node.
 *
 *   answer to a poll   heartbeat: TAG
 *   POST HEARTBEAT_PATH {tag, processes: {ID: {ageMs, usedBytes, figures}}} -> {} or {poll: true}
 *
 * A heartbeat stands for a report and a poll (messages.h) that are the same as the last ones. An agent can
 * send heartbeats once it has received a tag, and the report that followed was the same as the one before.
 * It polls again as soon as its report or its poll would differ, or klammd responds with anything but {}.
 * klammd holds a heartbeat as it holds a poll.
 *
 * Three members of a process change even at rest, and do not count as differences. A heartbeat has those that
 * have changed since the last message; `ageMs` is that of `view`.
 *
 * A klammd that sends tags also accepts shorter polls:
 *
 *   revocations       without `sealed`. klammd refuses the poll with HEARTBEAT_STATUS_NEEDS_SEALED if it
 *                     needs that member
 *   firewallSources   the names of the lists of the agent's last policy (firewall.h). In the answer, the
 *                     value of each of those lists is null */
#ifndef KLAMM_API_AGENT_HEARTBEAT_H
#define KLAMM_API_AGENT_HEARTBEAT_H

#include <jansson.h>
#include <stdbool.h>

#define HEARTBEAT_PATH "/agent/v1/heartbeat"

enum { HEARTBEAT_STATUS_NEEDS_SEALED = 428 };

/* Whether a heartbeat can stand for `report`. Either argument may be NULL, and is then not the same. */
bool heartbeat_is_same_report(const json_t *before, const json_t *report);
/* The same for a poll. `identities` and `firewallSources` only shape an answer, and do not count. */
bool heartbeat_is_same_poll(const json_t *before, const json_t *poll);

/* Returns a new heartbeat. The two reports must be the same. */
json_t *heartbeat_encode(json_int_t tag, const json_t *before, const json_t *report);

#endif
