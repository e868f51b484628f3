/* allow_kafka - IAM actions and resources of the MSK API and of klamm's own API. */
#ifndef KLAMM_CONTROLPLANE_MSK_ALLOW_KAFKA_H
#define KLAMM_CONTROLPLANE_MSK_ALLOW_KAFKA_H

#include "controlplane/call/call.h"

/* Checks the caller's permissions for c->route (allow.h). Returns false if the call was refused. */
bool allow_kafka(struct call *c);

#endif
