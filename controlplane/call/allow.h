/* allow - evaluates the caller's policies for one action on one resource.
 *
 * The access keys of klammd.yaml may do everything, except assume a role that does not trust them. Users and
 * sessions are subject to their own policies and to the resource's policy (api/iam/policy.h).
 *
 * controlplane/permissions/table.h lists the actions of each operation, and context.h supplies the global
 * condition keys. Nothing here reads the request's members. */
#ifndef KLAMM_CONTROLPLANE_CALL_ALLOW_H
#define KLAMM_CONTROLPLANE_CALL_ALLOW_H

#include "controlplane/call/caller.h"

struct deed {
    const char *action;   /* "kafka:DeleteCluster" */
    const char *resource; /* its ARN; "*": there is none */
    const char *spoken;   /* how a refusal names the resource; NULL: by its ARN */
    const json_t *tags;   /* of the resource, or NULL */
    const char *policy;   /* the text of the resource's own policy, or NULL */
    bool strict;          /* which must allow in any case */
    bool trust;           /* it is a role's, which administrators are asked for, too */
    struct iam_key *more; /* keys of the context that only this action has, or NULL */
    unsigned more_n;
    const json_t *request_tags; /* {"key": "value"}, where a null value sets only aws:TagKeys; or NULL */
    bool deny_only;             /* only an explicit Deny refuses the call */
};

/* False: refused, in AWS's words. */
bool allow(struct call *c, const struct deed *d);

/* Returns "arn:aws:service:region:account:resource", in the arena. */
const char *allow_arn(struct call *c, const char *service, const char *resource);
/* Returns a string member of the request body, or NULL. Never refuses the call. */
const char *allow_member(const struct call *c, const char *name);

#endif
