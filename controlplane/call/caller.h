/* caller - who signed a call: an administrator of klammd.yaml, a user, or a session.
 *
 *   klammd.yaml   its keys may do everything. They are told as users of the key's own name.
 *   AKIA...       a user's key (iam_keys.c)
 *   ASIA...       temporary, with a session token (sts_session.h): of a user, or of a role */
#ifndef KLAMM_CONTROLPLANE_CALL_CALLER_H
#define KLAMM_CONTROLPLANE_CALL_CALLER_H

#include "api/aws/sigv4.h"
#include "controlplane/call/call.h"
#include "controlplane/store/seal.h"

struct caller {
    bool administrator;
    const json_t *user,
        *role;            /* the document that his policies hang on; both NULL: administrator */
    const char *arn;      /* of the user or the session */
    const char *role_arn; /* of the role, or NULL */
    const char *id;       /* as UserId has it: "AIDA...", "AROA...:session" */
    bool session;         /* a temporary key */
    const char *session_policy; /* of it, or NULL */
    json_t *session_tags;       /* {"name": "value"}, or NULL */
    json_t *transitive_keys;    /* list of the session tags that pass to chained sessions, or NULL */
    const char *owner_id;       /* unique ID of the user or role */
    const char *source_identity; /* of the session, or NULL */
    int64_t issued_ms;          /* when the session began; 0 for a long-term key */
};

/* Sets c->caller and `ret_secret`, in the arena. False: nobody has such a key, or it does not hold
 * any more; a reason of its own is refused here. */
bool caller_find(struct call *c, const struct sigv4_claim *claim, const char **ret_secret);

/* The signature was good: a user's key was used. Kept once an hour for each key. */
void caller_seen(struct call *c, const struct sigv4_claim *claim);
/* What was kept: {at (ms), service, region}, borrowed; NULL: the key was never used. */
const json_t *caller_last_seen(struct call *c, const char *key_id);
void caller_forget(struct call *c, const char *key_id);

/* NULL is fine. */
void caller_done(const struct caller *who);

/* The key that seals secrets; false: refused. */
bool caller_sealing_key(struct call *c, uint8_t ret[SEAL_KEY_BYTES]);

#endif
