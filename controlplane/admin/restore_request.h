/* restore_request - turns the description of a cluster (controlplane/objects/folder.h) into the CreateCluster
 * request of its restored successor, so that a restore is validated like any other new cluster. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_RESTORE_REQUEST_H
#define KLAMM_CONTROLPLANE_ADMIN_RESTORE_REQUEST_H

#include "controlplane/call/call.h"

struct restore_request {
    json_t *body;
    struct configuration *created; /* because klammd did not have the source's configuration; or NULL */
};

/* The members of c->body replace those of `source`. Appends to `warnings` what cannot be restored. May refuse
 * the call. */
void restore_request_build(struct call *c, const json_t *source, json_t *warnings,
                           struct restore_request *ret);
/* Deletes a configuration that was created for a refused call. */
void restore_request_done(struct call *c, struct restore_request *r);

#endif
