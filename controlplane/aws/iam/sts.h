/* sts - who am I, and temporary keys, as AWS STS (2011-06-15) has them. */
#ifndef KLAMM_CONTROLPLANE_AWS_IAM_STS_H
#define KLAMM_CONTROLPLANE_AWS_IAM_STS_H

#include "api/iam/token.h"
#include "controlplane/call/service.h"

extern const struct aws_operation sts_operations[];

/* For a request without a signature: refuses it by name if `form` asks for one of the federation actions,
 * which SDKs do not sign. Returns whether it was refused. */
bool sts_refuse_unsigned(struct call *c, struct str form);

/* --- for the sts*.c files --- */

/* Returns a list of the request, borrowed; NULL if it is absent, empty or refused. */
const json_t *sts_read_list(struct call *c, const char *member, unsigned most);
/* Reads the members that all actions that issue credentials have. */
void sts_read_common(struct call *c, struct iam_token *t);
/* Starts the session and sets c->answer, unless the call is refused. */
void sts_issue(struct call *c, struct iam_token *t);
/* sts_tags.c: fills the empty object `tags` and the empty list `transitive` for the new session. */
void sts_read_tags(struct call *c, json_t *tags, json_t *transitive);
/* sts_role.c */
void sts_assume_role(struct call *c);

#endif
