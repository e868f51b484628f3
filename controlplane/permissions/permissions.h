/* permissions - decides whether the caller may run an operation, by the rows of table.h.
 *
 * A check reads only the sources that its row names. Members that the operation does not have are removed
 * first (models.h), so the check and the handler see the same request. */
#ifndef KLAMM_CONTROLPLANE_PERMISSIONS_PERMISSIONS_H
#define KLAMM_CONTROLPLANE_PERMISSIONS_PERMISSIONS_H

#include "controlplane/call/call.h"

/* Checks an operation of c->service. Returns false if the call was refused. An operation without a row is
 * refused for every caller, including administrators. */
bool permissions_check(struct call *c, const char *operation);

#endif
