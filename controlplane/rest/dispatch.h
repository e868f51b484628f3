/* dispatch - runs the operation of a decoded call, in the same way for every service. */
#ifndef KLAMM_CONTROLPLANE_REST_DISPATCH_H
#define KLAMM_CONTROLPLANE_REST_DISPATCH_H

#include "controlplane/call/service.h"

/* Filters the request, checks permissions, and runs c->operation or its dry run (dry.h). Sets c->answer or
 * c->finish, or refuses the call. */
void dispatch_operation(struct call *c);

/* For the protocols. Parses a JSON body into c->body, or refuses the call. */
void dispatch_body(struct call *c, struct slice body);
/* Refuses an operation that klamm does not have, with the error `type`. */
void dispatch_refuse_operation(struct call *c, const char *type, const char *name);

#endif
