/* stale - what a klammd answers from a copy of the store that it cannot confirm to be current.
 *
 * The copy may lack resources and credentials that exist, and have credentials that were deleted. A refusal
 * that depends on it therefore becomes status 503, after which clients retry; so does a call that would give
 * a secret to a caller who may have lost access. Every response has the header STALE_HEADER. */
#ifndef KLAMM_CONTROLPLANE_REST_STALE_H
#define KLAMM_CONTROLPLANE_REST_STALE_H

#include "controlplane/call/service.h"

/* Before the handler: refuses the call if it would disclose a secret. */
void stale_check_call(struct call *c);
/* After the handler: replaces a refusal that a current copy might not give. */
void stale_revise_refusal(struct call *c);

#endif
