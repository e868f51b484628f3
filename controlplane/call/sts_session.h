/* sts_session - temporary keys, of which klammd keeps no list: all that holds of one stands in its
 * session token (api/iam/token.h), and its secret follows from that and from a key that klammd
 * alone has. A broker can open tokens, but it can neither sign one nor compute a secret. */
#ifndef KLAMM_CONTROLPLANE_CALL_STS_SESSION_H
#define KLAMM_CONTROLPLANE_CALL_STS_SESSION_H

#include "api/iam/token.h"
#include "controlplane/call/caller.h"

#define SESSION_PREFIX "ASIA"

/* Credentials as answers tell them, of a session with `t`'s principal, role, policy, tags and end.
 * Without an owner ID in `t`, the session belongs to the caller. NULL: refused. */
json_t *session_new(struct call *c, struct iam_token *t);

/* The session of a key with the prefix above: completes `who`. As caller_find. */
bool session_find(struct call *c, const struct sigv4_claim *claim, struct caller *who,
                  const char **ret_secret);

#endif
