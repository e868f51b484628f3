/* iam_members - reads those members of IAM requests that need more than a length check. */
#ifndef KLAMM_CONTROLPLANE_AWS_IAM_IAM_MEMBERS_H
#define KLAMM_CONTROLPLANE_AWS_IAM_IAM_MEMBERS_H

#include "controlplane/aws/iam/iam.h"

/* Returns an optional member whose value must be in `choices`, which ends with NULL. Returns "" if the member
 * is absent or the call is refused for it. */
const char *iam_member_choice(struct call *c, const char *member, const char *const *choices);
/* Returns an optional Boolean member, or false if it is absent or the call is refused for it. */
bool iam_member_flag(struct call *c, const char *member);
/* Returns PolicyUsageFilter: "PermissionsPolicy", "PermissionsBoundary" or "". */
const char *iam_member_usage(struct call *c);

#endif
