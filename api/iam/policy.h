/* policy - AWS policy documents: read once, then asked often. Pure; asking allocates nothing.
 *
 * Rules: AWS IAM User Guide, "Policy evaluation logic", "IAM JSON policy elements reference".
 *
 *   a Deny of any policy fits                                              explicit deny
 *   the resource policy allows everybody, or this very user or session     allow
 *   an identity policy allows, or the resource policy allows the role,
 *     and boundary and session policy (those that there are) allow, too    allow
 *   anything else                                                          implicit deny
 *
 * A resource policy that names the account alone lets the account's own policies decide. For a
 * principal of another account both sides must allow. A role's trust policy, as the resource policy,
 * must allow in any case.
 *
 * Where AWS's text leaves it open, the stricter reading holds:
 *   NotPrincipal with Deny   spares who is listed with his account (and a session with its role)
 *   NotResource with a variable that has no value   a Deny fits, an Allow does not */
#ifndef KLAMM_API_IAM_POLICY_H
#define KLAMM_API_IAM_POLICY_H

#include <jansson.h>

#include "common/err.h"
#include "common/mem.h"
#include "common/slice.h"

enum { IAM_POLICY_BYTES_MAX = 131072 };

enum iam_policy_kind {
    IAM_IDENTITY_POLICY, /* also boundaries and session policies: no principal */
    IAM_RESOURCE_POLICY, /* with principals */
    IAM_TRUST_POLICY,    /* of a role: principals, and no resource */
};

struct iam_policy;

/* ERR_MALFORMED, ERR_TOO_LARGE: `reterr` has the words of IAM's MalformedPolicyDocument. A document
 * without a version is of 2008-10-17, in which variables are plain text. */
err_t iam_policy_parse(struct str text, enum iam_policy_kind kind, struct iam_policy **ret,
                       struct why *reterr);
/* The same of JSON that was read already. */
err_t iam_policy_read(const json_t *document, enum iam_policy_kind kind, struct iam_policy **ret,
                      struct why *reterr);
/* NULL is fine. Always returns NULL. */
struct iam_policy *iam_policy_free(struct iam_policy *p);
DEFINE_OWNED(iam_policy)

/* Whether its version is 2012-10-17: IAM's own calls take no other. */
bool iam_policy_is_current(const struct iam_policy *p);

/* Checks that the policy restricts what it appears to restrict. Returns ERR_UNSUPPORTED, and names the
 * statement and the key, if a key that klamm cannot evaluate (condition_keys.h) is used
 *
 *   in a Deny     anywhere: as a condition key or as a policy variable
 *   in an Allow   so that the statement applies when the key is missing: with a negated operator, IfExists,
 *                 ForAllValues or Null, or as a variable with a default
 *
 * A variable before the last part of a resource ARN is never replaced, and is refused likewise. Statements
 * that can match no request to klamm are exempt: those for other AWS services, and those whose principals
 * are all services or federated. Only new policies must pass; stored ones are evaluated without the key. */
err_t iam_policy_check_keys(const struct iam_policy *p, struct why *reterr);

/* A key of the request's context, such as aws:SourceIp. Its name counts in any case. A key that is
 * not there is left out; more than one value is for ForAnyValue and ForAllValues alone. */
struct iam_key {
    struct str name;
    const struct str *values;
    unsigned n;
};

struct iam_request {
    struct str action;    /* "kafka-cluster:Connect", in any case */
    struct str resource;  /* an ARN; "*" for an action that has none */
    struct str principal; /* ARN of the user or the session; of a service its name */
    struct str role;      /* ARN of a session's role; else null */
    const struct iam_key *keys;
    unsigned keys_n;
};

/* What there is for a request. NULL: none. */
struct iam_policies {
    const struct iam_policy *const *identity; /* of the user and his groups, or of the role */
    unsigned identity_n;
    const struct iam_policy *resource, *boundary, *session;
};

enum iam_verdict { IAM_IMPLICIT_DENY, IAM_ALLOW, IAM_EXPLICIT_DENY };

struct iam_decision {
    enum iam_verdict verdict;
    const struct iam_policy *policy; /* whose statement decided; NULL: none did */
    unsigned statement;              /* its number, from 0 */
    struct str sid;                  /* null: it has none. As long as the policy */
};

struct iam_decision iam_decide(const struct iam_request *r, const struct iam_policies *p);

#endif
