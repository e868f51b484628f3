/* allow - may who calls do what he asks for? Every call asks, with the action and the resource that
 * AWS's service authorization reference names for it.
 *
 *   the keys of klammd.yaml        everything
 *   users and sessions             what their policies say, and the policy of a cluster, a secret
 * or a key (api/iam/policy.h). A KMS key's policy must allow in any case.
 *
 * What AWS has not is `klamm:` and the operation's name: klamm:ListNodes, klamm:Rebalance.
 *
 * Keys of a request's context: aws:CurrentTime, aws:EpochTime, aws:PrincipalAccount,
 * aws:PrincipalArn, aws:PrincipalTag/..., aws:PrincipalType, aws:RequestTag/...,
 * aws:RequestedRegion, aws:ResourceTag/..., aws:SecureTransport, aws:SourceIp, aws:TagKeys,
 * aws:userid, aws:username. */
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
};

/* False: refused, in AWS's words. */
bool allow(struct call *c, const struct deed *d);

/* Helpers for the services, which each derive their actions and resources from the request. */

/* Returns the action "service:operation" on the resource "*". */
struct deed allow_operation(struct call *c, const char *service, const char *operation);
/* Returns "arn:aws:service:region:account:resource", in the arena. */
const char *allow_arn(struct call *c, const char *service, const char *resource);
/* Returns a string member of the request body, or NULL. Never refuses the call. */
const char *allow_member(const struct call *c, const char *name);
bool allow_has_prefix(const char *text, const char *prefix);

#endif
