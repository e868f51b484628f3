/* new_policy - the check that every policy passes before klammd stores it or puts it in a session token. */
#ifndef KLAMM_CONTROLPLANE_CALL_NEW_POLICY_H
#define KLAMM_CONTROLPLANE_CALL_NEW_POLICY_H

#include "api/iam/policy.h"
#include "controlplane/call/call.h"

/* Returns the text to store, or NULL with the reason in `reterr`. It does not refuse the call, because each
 * service has its own error type. A policy is rejected if it is malformed, depends on a condition key that
 * klamm cannot evaluate (iam_policy_check_keys), or has an invalid principal.
 *
 * The result is `text` itself, unless a principal is the unique ID of an existing user or role. Then it is a
 * copy in the call's arena that has the ARN instead; see controlplane/store/trust/access_binding.h. */
const char *new_policy_accept(struct call *c, const char *text, enum iam_policy_kind kind,
                              struct why *reterr);

/* Whether an "AWS" entry of a Principal element is "*", an account, or the ARN of a user, role or session.
 * A user or role in this account must exist. Those of other accounts cannot be verified. */
bool new_policy_principal_is_valid(struct store *s, const struct config *config, const char *principal);

#endif
