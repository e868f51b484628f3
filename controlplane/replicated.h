/* replicated - a klammd with an etcd section: connects its role (ha/member.h) to the services.
 *
 * A standby runs no services. The winner of an election loads the store and starts them. A klammd without a
 * leader in sight starts them on a copy of the store that refuses changes, and restarts once there is one. */
#ifndef KLAMM_CONTROLPLANE_REPLICATED_H
#define KLAMM_CONTROLPLANE_REPLICATED_H

#include "controlplane/ha/gate.h"
#include "controlplane/services.h"

struct replicated;

/* Also opens the CA, which the caller frees after replicated_free. The other arguments are kept. The URLs of
 * the members are added to `config`, for the agents. */
err_t replicated_new(struct event_base *base, struct config *config, struct services *services,
                     struct replicated **ret, struct ca **ret_ca, struct why *reterr);
/* Call it once the listeners are open. */
err_t replicated_start(struct replicated *r, struct why *reterr);
struct gate *replicated_get_gate(struct replicated *r);
/* Call it after the listeners and the services have stopped. NULL is accepted. */
struct replicated *replicated_free(struct replicated *r);

#endif
