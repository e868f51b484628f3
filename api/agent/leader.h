/* leader - how agents find the leader among replicated klammds (controlplane/ha/gate.h).
 *
 * The leader adds its `term`, which increases with each change of leader, to the answer to a poll. An agent
 * ignores an answer with a lower term than it has seen within LEADER_TERM_MS. A single klammd sends no term.
 *
 * It also adds its `position`, a text that only a klammd can create. The agent stores the latest, and returns
 * it with each poll. That shows a later leader whether etcd has lost commits (controlplane/ha/lineage.h).
 *
 * A klammd that does not lead refuses an agent's request with LEADER_STATUS_ELSEWHERE, and with {leader,
 * term} if it knows them. `leader` is a URL.
 *
 *   POST LEADER_PATH {term}   a standby responds with {leader, term} once it knows of a higher term, or
 *                             after LEADER_WAIT_MS; with 503 if it has lost etcd. The leader responds at
 *                             once, with LEADER_STATUS_ELSEWHERE
 *
 * An agent keeps that request open at a standby, because a frozen leader does not end the agent's poll. */
#ifndef KLAMM_API_AGENT_LEADER_H
#define KLAMM_API_AGENT_LEADER_H

#define LEADER_PATH "/agent/v1/leader"

enum { LEADER_STATUS_ELSEWHERE = 421, LEADER_WAIT_MS = 45000, LEADER_POSITION_BYTES = 160 };
/* Longer than any lease or poll. A lower term that still answers after this time comes from a restored etcd.
 */
enum { LEADER_TERM_MS = 90000 };

#endif
