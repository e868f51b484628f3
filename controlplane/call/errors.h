/* errors - how an operation says no: with errors that MSK's service model lists for it, and no
 * others.
 *
 * Handlers refuse by the general names. Clients know an error by its type and look only for those
 * of the model: GetBootstrapBrokers, for one, has no NotFoundException. Terraform waits for a
 * configuration to be gone by a BadRequestException with the words "Configuration ARN does not
 * exist". */
#ifndef KLAMM_CONTROLPLANE_CALL_ERRORS_H
#define KLAMM_CONTROLPLANE_CALL_ERRORS_H

#include "controlplane/call/call.h"

/* Of a refused call of MSK's API: its error becomes one of its operation. */
void errors_fit(struct call *c);

#endif
