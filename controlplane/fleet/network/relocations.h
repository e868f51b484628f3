/* relocations - when the processes of a node follow a change of its address or advertised name (host mode).
 *
 * Routes, certificates, firewall rules, DNS records, bootstrap strings and listeners all derive from a
 * process's seat (seats.h), so they change together. The quorum's voters use addresses that never change.
 *
 * - A process that cannot serve at the previous address follows at once. Its revision stays the same, so a
 *   running operation is not affected; the agent restarts it (agent/supervise/relocation.h).
 * - A process that still serves there is pinned to its previous seat. The reconciler treats it as `ahead`,
 *   and restarts such processes one at a time, while the cluster is ACTIVE and all others are running. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NETWORK_RELOCATIONS_H
#define KLAMM_CONTROLPLANE_FLEET_NETWORK_RELOCATIONS_H

#include "controlplane/fleet/network/seats.h"

/* Whether a process stays at `now` until its turn, although its node is at `next`. `serves_at` is from its
 * agent's report, and may be NULL. `advertises` says whether its properties contain the advertised name.
 * Pure. */
bool relocation_must_wait(const struct seat *now, const struct seat *next, const char *serves_at,
                          bool advertises);

/* Pins and releases the node's processes. Call it before seats_take gets the same facts. `processes` is the
 * list of the report. An error means that the store is broken. */
err_t relocations_take_report(struct store *s, const struct config *config, struct node *n,
                              const struct node_facts *facts, const json_t *processes, struct why *reterr);

#endif
