/* link_unlock - the agent's side of api/agent/unlock.h. */
#ifndef KLAMM_AGENT_REPORT_LINK_UNLOCK_H
#define KLAMM_AGENT_REPORT_LINK_UNLOCK_H

#include <jansson.h>

/* Returns a request for the keys that the processes of `report` may be waiting for, or NULL if none is
 * waiting. `report` may be NULL. */
json_t *link_unlock_make_request(const json_t *report);

#endif
