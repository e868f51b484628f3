/* context - builds the request context of a permission check: the principal and the condition keys. */
#ifndef KLAMM_CONTROLPLANE_CALL_CONTEXT_H
#define KLAMM_CONTROLPLANE_CALL_CONTEXT_H

#include "api/iam/policy.h"
#include "controlplane/call/allow.h"

/* Fills `r` in the call's arena. `given` holds the tags of the request as {"key": "value"}, or is NULL.
 * The keys in d->more override the global keys (api/iam/condition_keys.h). */
void context_read(struct call *c, const struct deed *d, const json_t *given, struct iam_request *r);

#endif
