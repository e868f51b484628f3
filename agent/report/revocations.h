/* revocations - the agent's copy of what klammd has revoked, in <identity>/revocations.json.
 *
 * The copy is opaque to the agent. It is returned with every poll, so that a klammd that was
 * restored from a backup learns what was revoked after that backup. */
#ifndef KLAMM_AGENT_REPORT_REVOCATIONS_H
#define KLAMM_AGENT_REPORT_REVOCATIONS_H

#include <jansson.h>

/* Returns the stored copy, or an empty object if there is none or it is damaged. The caller owns
 * it. */
json_t *revocations_load(const char *identity_dir);

/* If `response` has a new copy, replaces `*copy` with it and stores it. A failure to store it is
 * logged. */
void revocations_take(const char *identity_dir, const json_t *response, json_t **copy);

#endif
