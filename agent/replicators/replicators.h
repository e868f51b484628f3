/* replicators - the replicators of this node (api/agent/replicators.h). Owned by the agent's loop. */
#ifndef KLAMM_AGENT_REPLICATORS_REPLICATORS_H
#define KLAMM_AGENT_REPLICATORS_REPLICATORS_H

#include "agent/replicators/replicator.h"

struct replicators;

/* Returns the path of klamm-replicator, which is beside klamm-broker. The caller frees it. */
char *replicators_locate_program(const char *broker_program);

/* Adopts the replicators that are running. The others wait for replicators_start or replicators_want, because
 * they may have been deleted while the agent was down. `o` is copied; what it points to is kept. */
struct replicators *replicators_new(const struct replicator_options *o);
/* Running processes keep running. NULL is fine; returns NULL. */
struct replicators *replicators_free(struct replicators *all);

/* Launches the replicators that were wanted last. */
void replicators_start(struct replicators *all);
/* Applies the member of a poll's answer. NULL means that the answer has none. */
void replicators_want(struct replicators *all, const json_t *wanted);
/* Returns a new list, the member of a report. */
json_t *replicators_report(struct replicators *all);

void replicators_shutdown(struct replicators *all);
bool replicators_are_down(const struct replicators *all);

#endif
