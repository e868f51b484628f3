/* public - decides whether a resource policy grants public access, as BlockPublicPolicy requires. Pure.
 *
 * The rule is that of Amazon S3's Block Public Access, to which the Secrets Manager guide refers. An Allow
 * statement is public if it has NotPrincipal or a wildcard principal, unless one of its conditions limits a
 * key that identifies the caller or its network to fixed values. A value is fixed if it has no wildcard and
 * no policy variable; an address range must be no wider than /8 for IPv4 and /32 for IPv6.
 *
 * Deny statements are not considered, so a policy that allows everyone and then denies most is public. */
#ifndef KLAMM_API_IAM_PUBLIC_H
#define KLAMM_API_IAM_PUBLIC_H

#include <jansson.h>
#include <stdbool.h>

/* `document` must be a valid resource policy (policy.h). Sets `ret_statement` to the index of the first
 * public statement. */
bool iam_policy_is_public(const json_t *document, size_t *ret_statement);

#endif
