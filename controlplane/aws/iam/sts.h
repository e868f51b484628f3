/* sts - who am I, and temporary keys, as AWS STS (2011-06-15) has them. */
#ifndef KLAMM_CONTROLPLANE_AWS_IAM_STS_H
#define KLAMM_CONTROLPLANE_AWS_IAM_STS_H

#include "controlplane/call/call.h"

/* The action of c->body. Sets c->answer or refuses. */
void sts_dispatch(struct call *c);
/* sts_role.c */
void sts_assume_role(struct call *c);

#endif
