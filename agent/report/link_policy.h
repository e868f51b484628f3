/* link_policy - keeps the address lists of the last firewall policy, so that klammd need not send them again
 * (`firewallSources` in api/agent/heartbeat.h). For the polling thread only. */
#ifndef KLAMM_AGENT_REPORT_LINK_POLICY_H
#define KLAMM_AGENT_REPORT_LINK_POLICY_H

#include <jansson.h>

/* Returns the names of `lists`, which may be NULL, as a new array. */
json_t *link_policy_list_names(json_t *lists);
/* Fills in the lists that the answer has left out, and replaces `*lists` with those of its policy. */
void link_policy_complete(json_t *answer, json_t **lists);

#endif
